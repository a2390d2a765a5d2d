package salvage

import (
	"bytes"
	"context"
	"math"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

func (b Block) matches(encoded []byte) bool {
	block, err := stream.ParseStoredBlock(encoded)
	if first := block.Header().First; err != nil || first < b.First || block.Last() > b.Last {
		return false
	}
	return b.Size == 0 || len(encoded) == int(b.Size) && block.Header().First == b.First && block.Last() == b.Last
}

// TakeFrom finds the blocks that are intact in damaged copies of the row, or can be merged from them.
func (r *Row) TakeFrom(copies [][]byte) {
	for i, b := range r.Blocks {
		var parts [][]byte
		for _, c := range copies {
			if end := int(b.Offset) + int(b.Size); b.Size > 0 && end <= len(c) {
				parts = append(parts, c[b.Offset:end])
			} else if block := unpack(c, b.Shard.Index); block != nil {
				parts = [][]byte{block}
			}
		}
		if whole := slices.IndexFunc(parts, b.matches); whole >= 0 {
			r.Blocks[i].Found = parts[whole]
		} else {
			r.Blocks[i].Found = Merge(parts, b.matches)
		}
	}
	r.takeUnlisted(copies)
}

// unpack returns a shard's block, if it and the table of its pack are intact.
func unpack(value []byte, shard uint32) []byte {
	pack, err := stream.ParsePack(value)
	if err != nil {
		return nil
	}
	i, ok := pack.Find(shard)
	if !ok {
		return nil
	}
	block, _ := pack.Block(i) // the zero Block after an error
	return block.Encoded()
}

// TakeFromTier finds the missing blocks in the segment's uploaded object, if there is one. An error
// means that the object may still have them. none is set if the object has no block within the bounds
// of some.
func (r *Row) TakeFromTier(ctx context.Context, store storage.Reader, client *tier.Client) (none bool, err error) {
	objects, err := tierstate.Uploads(store, r.Key.Group, tierstate.SegmentID{Class: r.Key.Class, Segment: r.Key.Segment})
	at := slices.IndexFunc(objects, func(o tierstate.Object) bool { return o.State == tierstate.Stored && o.Stream == r.Key.Shard.Stream })
	if err != nil || at < 0 {
		return false, err
	}
	for i, b := range r.Blocks {
		if b.Found != nil {
			continue
		}
		res, err := client.Read(ctx, objects[at].Ref(r.Key.Group), tier.Query{Shard: b.Shard, From: b.First, End: b.Last + 1, MaxRecords: 1, MaxBytes: 1})
		switch {
		case err != nil && stream.CodeOf(err) != stream.CodeCorrupt:
			return false, err
		case err == nil && len(res.Blocks) == 0:
			none = true
		case len(res.Blocks) > 0 && b.matches(res.Blocks[0].Encoded()):
			r.Blocks[i].Found = res.Blocks[0].Encoded()
		case len(res.Blocks) > 0 && b.Size > 0:
			r.Blocks[i].Found = r.recompress(i, res.Blocks[0])
		}
	}
	return none, nil
}

// Missing returns the blocks of which no copy was found, and those that depend on such a block.
func (r *Row) Missing() []Block {
	unreadable := r.unreadable()
	return slices.DeleteFunc(slices.Clone(r.Blocks), func(b Block) bool { return !unreadable(b) })
}

// Patch returns a damaged copy of the row with the blocks that were found in their places.
func (r *Row) Patch(damaged []byte) []byte {
	patched := bytes.Clone(damaged)
	for _, b := range r.withUnlisted() {
		if b.Size > 0 && int(b.Offset) < len(patched) {
			copy(patched[b.Offset:], b.Found)
		}
	}
	return patched
}

// endShard is the index of the block that ends a pack with placeholders. No shard has it.
const endShard = math.MaxUint32 - 1

// Encode returns a valid value for the row, and whether it contains lost blocks. They stand in for the
// missing blocks, and for those that no index lists any more, so that the others keep their offsets.
// Unlisted blocks of a dictionary stay, but count as lost blocks too.
// previousMs is the arrival time of the preceding row, which keeps each shard's times in order.
//
// A value with lost blocks has another length than the original. The Raft log notices that, and does not
// send it to a follower as the original entry.
func (r *Row) Encode(previousMs int64) (value []byte, hasLost bool) {
	e := encoder{next: r.Key.First, arrivedMs: previousMs}
	for _, b := range r.Blocks {
		found, _ := stream.ParseStoredBlock(b.Found) // the zero Block if it is missing
		e.arrivedMs = max(e.arrivedMs, b.EarliestMs, found.Header().ArrivedMs)
	}
	if !r.Key.IsPack() {
		if len(r.Blocks) > 0 && r.Blocks[0].Found != nil {
			return r.Blocks[0].Found, false
		}
		return e.lost(r.Key.First, 1, stream.BlockOverhead), true
	}
	e.hasLost = len(r.unlisted) > 0 // their shards in the table may not be the original ones
	unreadable := r.unreadable()
	for _, b := range r.withUnlisted() {
		if unreadable(b) {
			b.Found = nil
		}
		e.addBlock(b)
	}
	if e.hasLost || len(r.Blocks) == 0 {
		e.add(endShard, e.lost(max(r.Key.First, e.next-1), 1, stream.BlockOverhead))
	}
	return e.packer.Finish(e.value), e.hasLost
}

type encoder struct {
	packer    stream.Packer
	value     []byte
	next      stream.Position // after the last block
	arrivedMs int64
	hasLost   bool
}

func (e *encoder) lost(first, count stream.Position, size int) []byte {
	e.hasLost = true
	return stream.AppendLostBlock(nil, stream.BlockHeader{First: first, Count: uint32(count), ArrivedMs: e.arrivedMs}, size)
}

func (e *encoder) add(shard uint32, encoded []byte) {
	e.value = append(e.value, encoded...)
	e.packer.Add(shard, encoded)
}

func (e *encoder) addBlock(b Block) {
	encoded := b.Found
	switch {
	case encoded != nil:
	case b.Size > 0:
		encoded = e.lost(b.First, b.Last-b.First+1, int(b.Size))
	default:
		// A reader of this layout expects a pack to have at least one byte for each of its positions.
		encoded = e.lost(max(b.First, e.next), 1, stream.BlockOverhead+int(b.First-b.Pack))
	}
	block, _ := stream.ParseStoredBlock(encoded) // it has been verified
	// The shard before b's is free whenever an unlisted block precedes b.
	if gap, unlisted := int(b.Offset)-len(e.value), block.Header().First-e.next; gap >= stream.BlockOverhead {
		e.add(b.Shard.Index-1, e.lost(e.next, 1, gap))
	} else if len(e.value) == 0 && unlisted > 0 {
		e.add(b.Shard.Index-1, e.lost(e.next, 1, stream.BlockOverhead+int(unlisted)))
	}
	e.add(b.Shard.Index, encoded)
	e.next = block.Last() + 1
}
