package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A row of the store costs more than a small block is worth. Where an entry has blocks of very
// many shards of a stream, they share rows: packs, which lie in segments of their own, in
// the order of their positions (docs/decisions/0025-packs.md).
//
// A shard's blocks do not follow each other there, so its run lists their packs. While the
// run is open the list is in memory, and the contents of the entries stand for it on disk.
// It is written when the run is closed: with its segment, or when the shard begins another.

// Bounds of what is in memory for open runs, and is read for them at a start.
const (
	// A segment of packs is so many times as large as others, or it would hold hardly more
	// than one block of each shard.
	packedSegments = 64

	maxPackedBlocks = 1 << 18 // of a segment
	maxRunBlocks    = 1 << 10
)

// Packed is the class in whose segments the blocks of a retention class lie when they are
// in packs. What goes when it is read goes shard by shard, and never is: its class stays.
func Packed(class uint8) uint8 {
	if class >= ClassRead {
		return class
	}
	return class + firstPacked
}

func isPacked(class uint8) bool { return class >= firstPacked }

// fullBytes is at how many bytes a segment of a class is full.
func fullBytes(class uint8, segmentBytes uint64) uint64 {
	if isPacked(class) {
		return segmentBytes * packedSegments
	}
	return segmentBytes
}

// Full tells whether the current segment of a class should take no more entries.
func (t *Tip) Full(class uint8) bool {
	seg := &t.Current[class]
	return seg.Bytes >= fullBytes(class, t.SegmentBytes) || isPacked(class) && seg.Blocks >= maxPackedBlocks
}

// inPack is a block of a run. The row of a closed run has only at; the rest is 0 then.
type inPack struct {
	at      stream.Position // where its pack begins
	end     uint32          // behind the block's last position, from at on
	records uint32          // of the run, up to there
}

// add appends a block of the pack at a position.
func (x *run) add(pack stream.Position, h stream.BlockHeader) {
	b := inPack{at: pack, end: uint32(h.First-pack) + h.Count, records: h.Count}
	if n := len(x.packs); n > 0 {
		b.records += x.packs[n-1].records
	}
	x.packs = append(x.packs, b)
}

// applyPack takes the blocks of a pack, and tells whether it took any. Those that it
// refuses stay in it, and no run leads to them.
func (m *Machine) applyPack(a *appending, k key.BlockKey, value []byte) (taken bool, err error) {
	pack, err := stream.ParsePack(value)
	if err != nil {
		return false, fmt.Errorf("pack at position %d: %w", k.First, err)
	}
	begun := false
	for i, s := range m.roster.find(m.shards, k.Shard.Stream, pack) {
		block, err := pack.Block(i)
		if err != nil {
			return false, fmt.Errorf("block %d of the pack at position %d: %w", i, k.First, err)
		}
		own := k
		own.Shard.Index = pack.Shard(i)
		if i > 0 {
			own.First = block.Header().First
		}
		seg, err := m.admit(a, own, s, block)
		if err != nil {
			return false, err
		}
		if seg == nil {
			continue
		}
		begins, err := m.takePacked(a.b, s, seg, k.First, block)
		if err != nil {
			return false, err
		}
		taken, begun = true, begun || begins
	}
	if begun {
		m.batch.rows.set(a.b, key.SegmentShard(m.group, k.Class, k.Segment, k.Shard), encodeRuns(nil))
	}
	if taken {
		a.tail.Packs = append(a.tail.Packs, tailcache.Pack{First: k.First, Last: m.state.next - 1, Pack: pack})
	}
	return taken, nil
}

// takePacked adds a block of the pack at a position to the shard's open run, and tells whether it had to begin one.
func (m *Machine) takePacked(b *storage.Batch, s *shard, seg *segment, pack stream.Position, block stream.Block) (begins bool, err error) {
	h := block.Header()
	begins = s.last != seg.SegmentID || len(s.open.packs) == maxRunBlocks
	if begins {
		x, err := m.beginRun(b, s, seg, h.First, h.ArrivedMs)
		if err != nil {
			return false, err
		}
		s.open, s.opensAfter = x, s.LastPosition
	}
	s.open.add(pack, h)
	m.count(s, seg, block)
	m.contents[seg.Class].add(s.ID, h, pack, begins)
	return begins, nil
}

// closeRun writes the list of the shard's open run, if it has one, and its row: contents do
// not tell any more where it stands.
func (m *Machine) closeRun(s *shard) {
	if s.open.packs == nil {
		return
	}
	m.putRun(s.ID, s.open)
	s.open = run{}
	m.touch(s)
}

// closeSegment ends the current segment of a class.
func (m *Machine) closeSegment(b *storage.Batch, class uint8) {
	seg := m.filling[class]
	m.filling[class] = nil
	if seg == nil || !isPacked(class) {
		return
	}
	for _, s := range m.roster.all(m.shards) {
		if s.open.segment == seg.SegmentID {
			m.closeRun(s)
		}
	}
	m.writeRuns(b)
	m.dropContents(b, class)
}

// purgePacks deletes the packs of a stream in a segment if the shard was its last one there.
// Those that the log has stored and Apply has not seen yet stay.
func (m *Machine) purgePacks(b *storage.Batch, in SegmentID, id stream.ShardID) error {
	row := func(id stream.ShardID) []byte { return key.SegmentShard(m.group, in.Class, in.Segment, id) }
	packs := key.Packs(id.Stream)
	// Shards are purged in order: behind this one are those that are left, before it deleted rows.
	for _, span := range [][2]stream.ShardID{{id, packs}, {{Stream: id.Stream}, id}} {
		if left, err := m.batch.rows.first(m.store, row(span[0]), row(span[1]), 1); err != nil || len(left) > 0 && !planted.On(planted.PacksGoEarly) {
			return err
		}
	}
	k := key.BlockKey{Group: m.group, Class: in.Class, Segment: in.Segment, Shard: packs}
	lo := k.Append(nil)
	k.First = m.state.next
	b.DeleteRange(lo, k.Append(nil))
	m.batch.rows.delete(b, row(packs))
	return nil
}
