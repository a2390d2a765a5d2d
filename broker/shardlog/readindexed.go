package shardlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/internal/core/localread"
	"github.com/runnel-io/runnel/stream"
)

// readIndexed adds the blocks of a run that lists where each lies in its pack. full means that the
// read ends here.
func (m *Machine) readIndexed(ctx context.Context, call *replay.Call, id stream.ShardID, x run, l *limit, blocks []stream.Block) (_ []stream.Block, full bool, err error) {
	i, end := firstFrom(x.Packs, l.from), sort.Search(len(x.Packs), func(i int) bool { return runindex.BlockFirst(x.Packs, i) > l.last })
	if i >= end {
		return blocks, false, nil
	}
	info, _ := m.Segment(x.Segment)
	r, err := call.Open(m.store, replay.Region{Group: m.group, Class: x.Segment.Class, Segment: x.Segment.Segment, Stream: id.Stream}, info.Bytes)
	if err != nil {
		return nil, false, m.readError(id, x, err)
	}
	if x.FirstArrivalMs < l.floorMs {
		i, err = firstSince(r, x.Packs, i, end, l.floorMs)
	}
	if l.lookup {
		l.records = 1 // the list has all else that a lookup needs
	}
	for i < end && !full && err == nil {
		// One block more lets the call find out that it must stop.
		until := i + 1 + sort.Search(end-i-1, func(n int) bool { return x.Packs[i+n].At >= call.Until() })
		wanted, had := l.wanted(x.Packs, i, until), len(blocks)
		blocks, err = m.appendBlocks(ctx, r, id, wanted, blocks)
		short := len(blocks)-had < len(wanted)
		for n := had; n < len(blocks); n++ {
			if full = l.full(blocks[n]); full { // compressed blocks may hold more than was wanted
				clear(blocks[n+1:])
				blocks = blocks[:n+1]
			}
		}
		i, full = i+len(wanted), full || short
	}
	switch err = errors.Join(err, r.Close()); {
	case errors.Is(err, replay.ErrNoPack):
		return blocks, len(blocks) > 0, m.checkRemoved(id, x, err)
	case errors.Is(err, localread.ErrWindowFull):
		if len(blocks) > 0 {
			return blocks, true, nil
		}
		return nil, false, stream.Wrap(stream.CodeUnavailable, err, "the read must wait for the next sweep")
	case err != nil && errors.Is(err, ctx.Err()):
		return nil, false, interrupted(err)
	}
	return blocks, full, m.readError(id, x, err)
}

// appendBlocks takes the newest of the wanted blocks from the tail cache, and the others from r.
func (m *Machine) appendBlocks(ctx context.Context, r *replay.Reader, id stream.ShardID, wanted []replay.Location, blocks []stream.Block) ([]stream.Block, error) {
	var cached []stream.Block
	for _, at := range slices.Backward(wanted) {
		block, hit, err := m.cache.Block(m.group, at.Pack, id.Index)
		if !hit || err != nil { // the store has its own copy
			break
		}
		cached = append(cached, block)
	}
	slices.Reverse(cached)
	stored, had := wanted[:len(wanted)-len(cached)], len(blocks)
	blocks, err := r.Append(ctx, blocks, stored)
	if err != nil || len(blocks)-had < len(stored) {
		return blocks, err
	}
	return append(blocks, cached...), nil
}

// checkRemoved returns nil if a pack is missing because its run was removed during the read. A pack
// is deleted with the rows that name its shards, or after them.
func (m *Machine) checkRemoved(id stream.ShardID, x run, missing error) error {
	named, err := HasShard(m.store, m.group, x.Segment, id)
	if err != nil || !named {
		return m.readError(id, x, err)
	}
	return m.corrupt(fmt.Errorf("shard %s of stream %d in %s of group %d: %w", id.Name(), id.Stream, x.Segment, m.group, missing))
}

// firstFrom returns the index of the first block with a record at or after p. The run must be open or
// indexed.
func firstFrom(packs []inPack, p stream.Position) int {
	return sort.Search(len(packs), func(i int) bool { return packs[i].At+stream.Position(packs[i].End) > p })
}

// firstSince returns the index of the first block in [i, end) that arrived at or after ms, or end.
func firstSince(r *replay.Reader, packs []inPack, i, end int, ms int64) (int, error) {
	for probe := i; i < end; probe = i + (end-i)/2 { // usually it is the first
		block, err := r.Block(locate(packs, probe))
		if err != nil {
			return 0, err
		}
		if block.Header().ArrivedMs < ms {
			i = probe + 1
		} else {
			end = probe
		}
	}
	return i, nil
}

func locate(packs []inPack, i int) replay.Location {
	b := packs[i]
	return replay.Location{Pack: b.At, First: runindex.BlockFirst(packs, i), Last: b.At + stream.Position(b.End) - 1, Offset: b.Offset, Size: b.Size}
}

// wanted returns the first blocks of [i, end) that the read has room for, and at least one. The list
// has only stored sizes, so this is an estimate, and the read may have room for fewer or more.
func (l *limit) wanted(packs []inPack, i, end int) []replay.Location {
	all := make([]replay.Location, 0, max(1, min(end-i, l.records, l.bytes/int(packs[i].Size)+1)))
	for records, bytes := l.records, l.bytes; i < end && (len(all) == 0 || records > 0 && bytes > 0); i++ {
		at := locate(packs, i)
		all = append(all, at)
		records -= int(at.Last - max(at.First, l.from) + 1)
		count := int(at.Last - at.First + 1)
		bytes -= max(int(at.Size)-stream.BlockOverhead-count*stream.BlockRecordOverhead, count*l.recordBytes)
	}
	return all
}
