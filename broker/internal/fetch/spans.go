package fetch

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// piece is the part of a shard in which one read takes place: an earlier span, or the head.
type piece struct {
	spans.Span
	earlier bool       // otherwise Span is zero
	dropped spans.Span // the newest that has expired, without its group
}

// pieceAt returns the piece that has a position, or an error unless this replica can serve it. st is the
// shard's state in the replica.
//
// The replica and this node's metadata may each be behind the other, so the newer history decides. By an
// older one, a read could pass from one stay in this group to the next, and skip the records in between.
func pieceAt(r shardgroup.ShardRef, group uint32, st *shardlog.ShardState, from stream.Position) (piece, error) {
	h, behind := r.Shard.History, st.History().Count() < r.Shard.History.Count()
	if st.History().Count() > h.Count() {
		h = st.History().Without(h.Dropped())
	}
	if h == nil {
		return piece{}, nil
	}
	span, earlier := h.At(from)
	if earlier && span.Group == group && st.Total().LastPosition >= span.Last || !earlier && h.Head == group && !behind {
		return piece{span, earlier, spans.Span{Last: h.DroppedLast, LastMs: h.DroppedMs}}, nil
	}
	return piece{}, shardlog.Moving(st.ID)
}

// cut removes the blocks that are past the piece from the result of a read.
func (in piece) cut(blocks []stream.Block, next stream.Position) ([]stream.Block, stream.Position) {
	if !in.earlier || planted.On(planted.MoveSkipsSpan) {
		return blocks, next
	}
	if i := slices.IndexFunc(blocks, func(b stream.Block) bool { return b.Last() > in.Last }); i >= 0 {
		blocks = blocks[:i]
	}
	if len(blocks) == 0 {
		return nil, in.Last + 1
	}
	return blocks, min(next, in.Last+1)
}

// skipsSpan reports whether a read has only passed over an expired span, so that another must follow.
func (p *Part) skipsSpan(from stream.Position) bool {
	return !p.hasNews() && p.MillisBehind > 0 && p.Next > from
}

// chargeable reports whether a read counts for the quota. Attempts during a move and steps over expired
// spans do not, or one call could use up the quota.
func chargeable(r shardgroup.ShardRef, g *shardgroup.Group, from stream.Position) bool {
	st, _ := g.Machine.Shard(r.Shard.ID)
	in, err := pieceAt(r, g.ID, &st, from)
	return err == nil && (!in.earlier || in.LastMs >= st.HorizonMs(g.Coalescer.ExpiryMs()))
}

// seekCall asks a group for the first position of a shard whose record arrived at or after Ms.
type seekCall struct {
	Group uint32         `json:"Group"`
	Shard stream.ShardID `json:"Shard"`
	Ms    int64          `json:"Ms"`
}

var callSeek = cluster.Call[seekCall, stream.Position]{Name: "shard.seek", Idempotent: true}

// seekTime returns the first position, in any group, whose record arrived at or after ms. g is the head.
func (svc *Service) seekTime(ctx context.Context, g *shardgroup.Group, st shardlog.ShardState, ms int64) (stream.Position, error) {
	for _, span := range st.History().Earlier() {
		if span.LastMs < ms {
			continue
		}
		p, err := cluster.AtLeader(ctx, svc.cluster, span.Group, callSeek, seekCall{span.Group, st.ID, ms})
		if err != nil || p <= span.Last {
			return p, err
		}
	}
	view := svc.views.Of(g, &st)
	p, err := view.SeekTime(ctx, ms)
	return max(p, st.History().Last()+1), cmp.Or(err, checkUnmoved(g, &st))
}

func (svc *Service) handleSeek(ctx context.Context, c seekCall) (stream.Position, error) {
	g, err := svc.ledGroup(c.Group)
	if err == nil {
		err = cluster.VerifyLeader(ctx, g.Raft) // a deposed leader may lack the end of the span
	}
	if err != nil {
		return 0, err
	}
	st, _ := g.Machine.Shard(c.Shard)
	st.ID = c.Shard // for the error if it is gone
	view := svc.views.Of(g, &st)
	return view.SeekTime(ctx, c.Ms)
}

// checkUnmoved returns an error if a shard has moved since it had state st. It may have returned, too.
func checkUnmoved(g *shardgroup.Group, st *shardlog.ShardState) error {
	if now, _ := g.Machine.Shard(st.ID); now.History().Count() > st.History().Count() {
		return shardlog.Moving(st.ID)
	}
	return nil
}
