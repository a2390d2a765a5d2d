package fetch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// charge is what a subscription was charged for one block.
type charge struct {
	last  stream.Position
	bytes int
}

// Rest returns how long the subscription's rate limit, or the node's limit on scans, will delay Next.
// It may be positive again after that time, if another subscription has had its turn to scan.
func (s *Subscription) Rest() time.Duration { return max(s.pace.Wait(), s.scanWait()) }

// awaitPace waits until the rate limit allows a read.
func (s *Subscription) awaitPace(ctx context.Context) error {
	for wait := s.Rest(); wait > 0; wait = s.Rest() {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		case <-s.svc.cluster.Context().Done():
			return cluster.ErrStopping
		}
	}
	return nil
}

// chargePart charges a read, and remembers its blocks for refund.
func (s *Subscription) chargePart(p Part) {
	if s.pace == nil || len(p.Blocks) == 0 {
		return
	}
	s.pace.Charge(p.Bytes)
	charges := []charge{{p.Blocks[0].Last, p.Bytes}}
	for _, b := range p.Blocks[1:] { // only the first block can be partial
		bytes := int(b.Block.Header().Bytes)
		charges[0].bytes -= bytes
		charges = append(charges, charge{b.Last, bytes})
	}
	s.charges = &charges
}

// refund takes back the charges for the blocks of the last read that will be read again from a position.
func (s *Subscription) refund(from stream.Position) {
	if s.charges == nil {
		return
	}
	bytes, charges := 0, *s.charges
	for n := len(charges); n > 0 && charges[n-1].last >= from; n-- {
		bytes += charges[n-1].bytes
		*s.charges = charges[:n-1]
	}
	s.pace.Charge(-bytes)
}
