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

// addPack appends a block of the pack at a position to the open run. next is the position behind it.
func (s *shard) addPack(pack, next stream.Position, records uint32) {
	s.runRecords += records
	s.packs = append(s.packs, inPack{at: pack, end: uint32(next - pack), records: s.runRecords})
}

// applyPack takes the blocks of a pack, and tells whether it took any. Those that it
// refuses stay in it, and no run leads to them. So many rows are left of the entry.
func (m *Machine) applyPack(a *appending, k key.BlockKey, value []byte, left int) (taken bool, err error) {
	pack, err := stream.ParsePack(value)
	if err == nil {
		m.outlines, err = pack.Check(m.outlines[:0])
	}
	if err != nil {
		return false, fmt.Errorf("pack at position %d: %w", k.First, err)
	}
	m.contents[k.Class].expect(pack)
	of := m.roster.stream(m.shards, k.Shard.Stream)
	begun := false
	for i := 0; i < len(m.outlines); i++ {
		own := k // the key that the block would have alone
		if i > 0 {
			own.First = m.outlines[i].First
		}
		if passed := m.takePassing(a, of, own, k.First, m.outlines[i:]); passed > 0 {
			taken, i = true, i+passed-1
			continue
		}
		block := &m.outlines[i]
		own.Shard.Index = block.Shard
		s := m.shards[own.Shard]
		seg, err := m.admit(a, &own, s, block)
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
		m.grant(of, s, blockKind{block.KeyNumber, k.Class})
		taken, begun = true, begun || begins
	}
	if begun {
		m.batch.rows.set(a.b, key.SegmentShard(m.group, k.Class, k.Segment, k.Shard), encodeRuns(nil))
	}
	if taken {
		if a.tail.Packs == nil {
			a.tail.Packs = make([]tailcache.Pack, 0, left)
		}
		a.tail.Packs = append(a.tail.Packs, tailcache.Pack{First: k.First, Last: m.state.next - 1, Pack: pack})
	}
	return taken, nil
}

// takePassing takes blocks of the pack at a position for as long as their shards have passes for them, and
// tells how many. k is that of the first. It does what admit and takePacked would, and leaves to those whatever
// is in doubt.
func (m *Machine) takePassing(a *appending, of *streamRoster, k key.BlockKey, pack stream.Position, blocks []stream.Outline) (n int) {
	seg := m.filling[k.Class]
	if a.refusal != nil || len(a.once) > 0 || k.First != m.state.next || of.takes.class != k.Class || seg == nil || seg.Segment != k.Segment {
		return 0
	}
	noted, contents, most := &m.batch.noted, &m.contents[k.Class], m.mostBytes(k.Class)
	for ; n < len(blocks); n++ {
		b := &blocks[n]
		place, ok := of.place(b.Shard)
		if !ok || of.passes[place] <= spentPass || b.KeyNumber != of.takes.keyNumber ||
			b.First != m.state.next || b.ArrivedMs != a.at.Ms || seg.Bytes >= most {
			break
		}
		of.passes[place]--
		m.state.next += stream.Position(b.Count)
		seg.count(&b.BlockHeader, int(b.Size))
		contents.add(stream.ShardID{Stream: k.Shard.Stream, Index: b.Shard}, &b.BlockHeader, pack, false)
		noted.blocks = append(noted.blocks, notedBlock{place: place, count: b.Count, bytes: uint32(b.Bytes)})
	}
	if n > 0 {
		a.blocks += n
		m.touchSegment(seg)
		noted.packs = append(noted.packs, notedPack{of: of, at: pack, first: k.First, arrivedMs: a.at.Ms, blocks: n})
	}
	return n
}

// takePacked adds a block of the pack at a position to the shard's open run, and tells whether it had to begin one.
func (m *Machine) takePacked(b *storage.Batch, s *shard, seg *segment, pack stream.Position, block *stream.Outline) (begins bool, err error) {
	h := block.BlockHeader
	if begins = !s.goesOn(seg); begins {
		if err := m.beginRun(b, s, seg, h.First, h.ArrivedMs); err != nil {
			return false, err
		}
		s.open = opening{first: h.First, after: s.LastPosition, arrivalMs: h.ArrivedMs, before: s.Records}
		s.packs = make([]inPack, 0, max(s.hadPacks+s.hadPacks/4, 8)) // most runs are about as long as the one before
		m.show(s)
	}
	s.addPack(pack, h.First+stream.Position(h.Count), h.Count)
	m.count(s, seg, block)
	m.contents[seg.Class].add(s.ID, &h, pack, begins)
	return begins, nil
}

// goesOn tells whether the shard's open run takes a block of the current segment of a class.
func (s *shard) goesOn(seg *segment) bool {
	return s.packs != nil && s.last == seg.SegmentID && len(s.packs) < maxRunBlocks
}

// closeRun writes the list of the shard's open run, if it has one, and its row: contents do
// not tell any more where it stands.
func (m *Machine) closeRun(s *shard) {
	if s.packs == nil {
		return
	}
	s.hadPacks = len(s.packs)
	m.putRun(s.ID, run{first: s.open.first, segment: s.last, firstArrivalMs: s.open.arrivalMs, before: s.open.before, packs: s.packs})
	s.dropRun()
	m.touch(s)
}

// closeSegment ends the current segment of a class.
func (m *Machine) closeSegment(b *storage.Batch, class uint8) {
	seg := m.filling[class]
	m.filling[class] = nil
	if seg == nil || !isPacked(class) {
		return
	}
	m.post()
	for _, s := range m.roster.all(m.shards) {
		if s.last == seg.SegmentID {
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
