package fetch

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// inFlightMs is how long a record may take from getting its arrival time to being readable.
const inFlightMs = 10_000

// findExpired sets p.Expired and p.UnreadSinceMs for a read that saw the shard in state st at nowMs.
// Almost every read skips positions, which belong to other shards. The store is searched only if
// the reader's next record can be older than the horizon.
func findExpired(ctx context.Context, view *shardview.View, skippedCopies bool, st shardlog.ShardState, in piece, nowMs int64, req ReadRequest, p *Part) (err error) {
	next := p.Next
	if len(p.Blocks) > 0 {
		next = p.Blocks[0].First
	}
	// A span ends with a record, so passing its end without records is a certain loss.
	passed := func(s spans.Span) bool {
		return max(req.From, 1) <= s.Last && s.Last < next && s.LastMs >= req.UnreadSinceMs
	}
	switch {
	case next <= req.From:
	case passed(in.dropped), passed(in.Span), skippedCopies && !view.OnlyLost(ctx, req.From, st.HorizonMs(nowMs)):
		p.Expired = stream.ExpiredRange{From: req.From, Next: next, Certain: true}
	case skippedCopies: // readers pass over an accepted loss, as in any stream
	case max(req.UnreadSinceMs, st.OpenedMs-inFlightMs) < max(st.HorizonMs(nowMs), view.StoredFloorMs()):
		p.Expired, err = view.ExpiredBetween(ctx, req.From, next)
	}
	p.UnreadSinceMs = max(req.UnreadSinceMs, p.ArrivedMs)
	if p.Next > st.LastPosition && !in.earlier && st.Mirror.Get().State == mirror.Writable { // a stopped shard may rejoin a mirror
		p.UnreadSinceMs = max(p.UnreadSinceMs, nowMs-inFlightMs)
	}
	return err
}

// hasNews reports whether a subscriber must be sent the part.
func (p *Part) hasNews() bool { return p.Records > 0 || p.Ended || p.Expired.Next != 0 }
