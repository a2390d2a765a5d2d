package fetch

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// ExtentsRequest asks where the records of a stream are in one group.
type ExtentsRequest struct {
	Group  uint32          `json:"Group"`
	Stream stream.StreamID `json:"Stream"`
	Shard  int64           `json:"Shard"` // the index of the only shard of interest, or -1 for all
	From   stream.Position `json:"From"`  // shards whose records all precede it are not listed
}

// Extents is the response to an ExtentsRequest.
type Extents struct {
	// Next is a position before which all records of the group are accounted for. Later ones may be.
	// It says nothing about copied records, whose positions are those of their source.
	Next    stream.Position `json:"Next"`
	Records uint64          `json:"Records"` // ever stored in the shards of interest, listed or not
	Shards  []Extent        `json:"Shards"`
}

// Extent describes a shard that has unexpired records.
type Extent struct {
	Index  uint32          `json:"Index"`
	First  stream.Position `json:"First"` // that record may have expired
	Last   stream.Position `json:"Last"`
	LastMs int64           `json:"LastMs"`
}

// PeekRequest asks for the first or last blocks of a shard that have records in [From, Before).
type PeekRequest struct {
	Shard    stream.ShardID  `json:"Shard"`
	From     stream.Position `json:"From"`
	Before   stream.Position `json:"Before"`
	SinceMs  int64           `json:"SinceMs"` // excludes blocks that arrived earlier
	Last     bool            `json:"Last"`
	MaxBytes int             `json:"MaxBytes"` // may be exceeded by one block
	// Group selects the records that one group has. 0 stands for the group that has From.
	Group uint32 `json:"Group,omitempty"`
}

// Peeked is the response to a PeekRequest.
type Peeked struct {
	CreatedSec int64    `json:"CreatedSec"` // as in the shard's sequence numbers
	Blocks     [][]byte `json:"Blocks"`     // encoded, oldest first; empty only if the range has none
}

var (
	callExtents = cluster.Call[ExtentsRequest, Extents]{Name: "group.extents", Idempotent: true}
	callPeek    = cluster.Call[PeekRequest, Peeked]{Name: "shard.peek", Idempotent: true}
)

// Extents implements broker.Broker.Extents, which documents it.
func (svc *Service) Extents(ctx context.Context, req ExtentsRequest) (Extents, error) {
	return cluster.AtLeader(ctx, svc.cluster, req.Group, callExtents, req)
}

func (svc *Service) handleExtents(_ context.Context, req ExtentsRequest) (Extents, error) {
	g, err := svc.ledGroup(req.Group)
	if err != nil {
		return Extents{}, err
	}
	e := Extents{Next: g.Machine.VisiblePosition()} // before the shards are examined
	nowMs := g.Coalescer.ExpiryMs()
	g.Machine.EachShardOf(req.Stream, func(st shardlog.ShardState) {
		if st.Phase == shardlog.Deleting || req.Shard >= 0 && req.Shard != int64(st.ID.Index) {
			return
		}
		e.Records += st.Records
		if st = shardstate.Visible(st); st.LastPosition >= max(req.From, 1) && st.LastArrivalMs >= st.HorizonMs(nowMs) {
			e.Shards = append(e.Shards, Extent{Index: st.ID.Index, First: st.FirstPosition, Last: st.LastPosition, LastMs: st.LastArrivalMs})
		}
	})
	return e, nil
}

func (svc *Service) ledGroup(id uint32) (*shardgroup.Group, error) {
	g := svc.groups.Get(id)
	if g == nil || !svc.canServe(g, ReadRequest{}) {
		return nil, cluster.ErrNoLeader
	}
	return g, nil
}

// Peek implements broker.Broker.Peek, which documents it.
func (svc *Service) Peek(ctx context.Context, req PeekRequest) (Peeked, error) {
	r, err := svc.groups.ShardByID(ctx, req.Shard)
	if err != nil {
		return Peeked{}, err
	}
	req.Group = cmp.Or(req.Group, r.Shard.GroupAt(req.From))
	return cluster.AtLeader(ctx, svc.cluster, req.Group, callPeek, req)
}

// smallBlockBytes is the size below which Peek copies a block. Such a block can be part of a pack,
// which a caller that holds blocks of thousands of shards must not keep in memory.
const smallBlockBytes = 16 << 10

func (svc *Service) handlePeek(ctx context.Context, req PeekRequest) (Peeked, error) {
	r, err := svc.groups.ShardByID(ctx, req.Shard)
	if err != nil {
		return Peeked{}, err
	}
	g, err := svc.ledGroup(cmp.Or(req.Group, r.Shard.Group)) // an older node names no group
	if err != nil {
		return Peeked{}, err
	}
	st, err := svc.state(r, g)
	if err != nil {
		return Peeked{}, err
	}
	span := shardSpan{
		view: svc.views.Of(g, &st), floorMs: max(req.SinceMs, st.HorizonMs(g.Coalescer.ExpiryMs())),
		from: max(req.From, st.FirstPosition), before: min(req.Before, st.LastPosition+1),
	}
	var blocks []stream.Block
	if req.Last {
		const maxWidth = 1 << 16 // a restore leaves a gap that inflates the estimate
		positionsPerByte := float64(st.LastPosition-st.FirstPosition) / float64(st.Bytes+1)
		blocks, err = span.readLast(ctx, req.MaxBytes, stream.Position(min(positionsPerByte*float64(req.MaxBytes)/2, maxWidth))+1)
	} else {
		blocks, err = span.read(ctx, span.from, req.MaxBytes)
	}
	if err == nil {
		blocks, err = svc.keys.OpenBlocks(ctx, r, g, blocks)
	}
	if err != nil {
		return Peeked{}, svc.readError(r, err)
	}
	p := Peeked{CreatedSec: r.Shard.CreatedSec, Blocks: make([][]byte, len(blocks))}
	for i, b := range blocks {
		if b, err = svc.keys.ExpandStored(r, g.ID, b); err != nil {
			return Peeked{}, err
		}
		if p.Blocks[i] = b.Encoded(); len(p.Blocks[i]) < smallBlockBytes {
			p.Blocks[i] = bytes.Clone(p.Blocks[i])
		}
	}
	return p, nil
}

// shardSpan is the positions [from, before) of a shard.
type shardSpan struct {
	view         shardview.View
	from, before stream.Position
	floorMs      int64
}

// read returns the first blocks of the span that have records at or after a position.
func (s shardSpan) read(ctx context.Context, at stream.Position, maxBytes int) ([]stream.Block, error) {
	if at >= s.before {
		return nil, nil
	}
	read, err := s.view.Read(ctx, at, s.floorMs, int(min(s.before-at, stream.MaxReadRecords)), max(maxBytes, 1))
	blocks := read.Blocks
	if i := slices.IndexFunc(blocks, func(b stream.Block) bool { return b.Header().First >= s.before }); i >= 0 {
		blocks = blocks[:i]
	}
	return blocks, err
}

// readLast returns the last blocks of the span. The store reads only forward and positions have gaps
// of any length, so it searches for a start from which one read reaches the end. It steps back by
// width, further after each miss, and bisects once it has stepped too far.
func (s shardSpan) readLast(ctx context.Context, maxBytes int, width stream.Position) ([]stream.Block, error) {
	for bisect := false; s.from < s.before; width *= 4 {
		if bisect {
			width = (s.before - s.from + 1) / 2
		}
		at := s.before - min(width, s.before-s.from)
		blocks, err := s.read(ctx, at, maxBytes)
		if err != nil {
			return nil, err
		}
		if len(blocks) == 0 {
			s.before = at
			continue
		}
		later, err := s.read(ctx, blocks[len(blocks)-1].Last()+1, 1)
		if len(later) == 0 || err != nil {
			return blocks, err
		}
		s.from, bisect = later[0].Header().First, true
	}
	return nil, nil
}
