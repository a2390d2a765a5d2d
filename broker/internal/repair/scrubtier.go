package repair

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// readsObject reports whether this node is the one replica of a group that checks an object's records. The
// choice ignores leadership, which may change during a pass.
func (s *Service) readsObject(group uint32, o tierstate.Object) bool {
	replicas := slices.Sorted(slices.Values(s.cluster.Topology().Replicas(group)))
	if len(replicas) == 0 { // a standalone node
		return true
	}
	return replicas[crc32.ChecksumIEEE([]byte(o.Name(group)))%uint32(len(replicas))] == s.cluster.NodeID()
}

// downloadTime returns how long a download and the pause after it take at a rate in bytes per second. The
// download itself runs at full speed, because an object store closes a connection that is read slowly. A small
// object counts as objectCost, which also limits the rate of requests.
func downloadTime(o tierstate.Object, rate int64) time.Duration {
	return time.Duration(float64(max(o.Bytes, objectCost)) / float64(rate) * float64(time.Second))
}

// ScrubTier reads the records of this node's share of the evicted objects, at most once per scrub period and
// at a rate in bytes per second, until ctx ends. A negative rate turns that off. It is apart from scrubLoop,
// because a large tier takes many periods and must not delay the checks of the disk.
func ScrubTier(ctx context.Context, s *Service, rate int64) {
	period := s.cfg.ScrubPeriod
	if period <= 0 || rate <= 0 || s.cfg.Tier == nil {
		return
	}
	failures := 0 // in a row, of one object
	for retry.Sleep(ctx, min(startDelay, period/10)) {
		at, now := s.ledger.TierProgress(), s.cluster.NowMs()
		if !at.Running {
			if age := time.Duration(now-at.BegunMs) * time.Millisecond; 0 <= age && age < period {
				continue
			}
			at = ledger.TierProgress{BegunMs: now, Running: true}
		}
		if err := s.scrubTier(ctx, at, rate, &failures); err != nil && ctx.Err() == nil {
			s.log.Warn("the scrubber cannot read a tiered object; will retry", "error", err)
		}
	}
}

// maxObjectFailures is how often the scrubber tries an object that the store does not serve at all, such as one
// whose key a policy denies. It then leaves that object to the next pass, so that the later ones are checked.
const maxObjectFailures = 10

func (s *Service) scrubTier(ctx context.Context, at ledger.TierProgress, rate int64, failures *int) error {
	for _, g := range s.cfg.Groups.All() {
		if g.ID < at.Group {
			continue
		}
		if g.ID > at.Group {
			at.Group, at.Key = g.ID, nil
		}
		err := s.eachObjectFrom(g.ID, at.Key, func(next []byte, o tierstate.Object) error {
			// An object whose records are still local is downloaded before they are evicted.
			if o.State != tierstate.Evicted || !s.readsObject(g.ID, o) {
				return nil
			}
			due := time.Now().Add(downloadTime(o, rate))
			err := s.scrubObject(ctx, g.ID, o)
			if *failures++; err == nil || ctx.Err() == nil && (*failures >= maxObjectFailures || s.answers(ctx, g.ID, o)) {
				at.Key, *failures = next, 0
				s.ledger.SetTierProgress(at)
			}
			return errors.Join(err, retry.Wait(ctx, time.Until(due)))
		})
		if err != nil && !damage.Physical(err) { // a damaged table is in the ledger
			return err
		}
	}
	s.ledger.SetTierProgress(ledger.TierProgress{BegunMs: at.BegunMs})
	return nil
}

// answers reports whether the object store serves an object's index. If the records then fail, the store is
// not down, and retrying that object would keep the pass from all later ones.
func (s *Service) answers(ctx context.Context, group uint32, o tierstate.Object) bool {
	return tier.Check(ctx, s.cfg.Tier, o.Ref(group)) == nil
}

func (s *Service) scrubObject(ctx context.Context, group uint32, o tierstate.Object) error {
	err := tier.Verify(ctx, s.cfg.Tier, o.Ref(group))
	if stream.CodeOf(err) == stream.CodeCorrupt {
		// The pass is slow, so the object may have expired since it was listed.
		if listed, findErr := s.findObject(group, o.Name(group)); listed != nil || findErr != nil {
			s.ledger.Note(ledger.Subject{Class: ledger.Object, Number: uint64(group), Name: o.Name(group)}, err)
		}
		return nil
	}
	if err == nil {
		s.scrubbedBytes.Add(o.Bytes)
	}
	return err
}
