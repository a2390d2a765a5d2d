package shardlog

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/contents"
	"github.com/runnel-io/runnel/broker/internal/holders"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A pack is one row with the blocks that an entry has for several shards of a stream
// (docs/internals/design/storage.md#packs). A shard's blocks are therefore not adjacent, and its run lists
// them. While the run is open the list is in memory, and can be rebuilt from the contents rows of
// the entries. It is written when the run closes: with its segment, or when the shard begins another.

// addBlock appends a block to the shard's open run.
func (s *shard) addBlock(c *contents.Block) {
	s.runRecords += c.Count
	s.packs = append(s.packs, inPack{At: c.Pack, End: uint32(c.First-c.Pack) + c.Count, Records: s.runRecords, Offset: c.Offset, Size: c.Size})
}

// checkPack verifies a pack and leaves the outlines of its blocks in m.outlines.
func (m *Machine) checkPack(class uint8, value []byte) (stream.Pack, error) {
	pack, err := stream.ParsePack(value)
	if err != nil {
		return pack, err
	}
	if pack.Dense() && isIndexed(class) {
		return pack, fmt.Errorf("class %d cannot hold a dense pack", class)
	}
	m.outlines, err = pack.Check(m.outlines[:0])
	return pack, err
}

// applyPack adds the blocks of a pack to their shards, and reports whether it accepted any. Rejected
// blocks stay in the pack, but no run lists them. left is the number of remaining rows in the entry.
func (m *Machine) applyPack(a *appending, k key.BlockKey, value []byte, left int) (taken bool, err error) {
	pack, err := m.checkPack(k.Class, value)
	if err != nil {
		return false, fmt.Errorf("pack at position %d: %w", k.First, err)
	}
	m.contents[k.Class].Expect(isIndexed(k.Class), pack.Dense())
	own := k // the key that the block would have alone
	c, begun := contents.Block{Pack: k.First}, false
	var savedBytes int64
	for i, s := range m.lookup.shardsOf(m.shards, k.Shard.Stream, m.outlines) {
		block := &m.outlines[i]
		if own.Shard.Index = block.Shard; i > 0 {
			own.First = block.First
		}
		if isIndexed(k.Class) {
			c.Offset, c.Size = c.Offset+c.Size, block.Size
			savedBytes += holders.SavedBy(block)
		}
		seg, err := m.admit(a, &own, s, block)
		if err != nil {
			return false, err
		}
		if seg == nil {
			if planted.On(planted.OffsetOfTaken) {
				c.Size = 0
			}
			continue
		}
		c.BlockHeader, c.Shard, c.BeginsRun = block.BlockHeader, s.ID, !s.goesOn(seg)
		if c.BeginsRun {
			if err := m.beginPackedRun(a.b, s, seg, &block.BlockHeader); err != nil {
				return false, err
			}
		}
		s.addBlock(&c)
		m.count(s, seg, block)
		m.contents[k.Class].Add(&c)
		taken, begun = true, begun || c.BeginsRun
	}
	if begun || taken && savedBytes > 0 {
		if err := holders.AddPack(a.b, m.store, &m.batch.rows, k, savedBytes); err != nil {
			return false, err
		}
	}
	if taken {
		a.tail.Packs = append(slices.Grow(a.tail.Packs, left), tailcache.Pack{First: k.First, Last: m.state.next - 1, Pack: pack})
	}
	return taken, nil
}

// runSizeUnit makes the size of a run fit in a byte, which is all that a shard's cache lines have left.
const runSizeUnit = maxRunBlocks/256 + 1

// beginPackedRun opens a run whose first block has header h.
func (m *Machine) beginPackedRun(b *storage.Batch, s *shard, seg *segment, h *stream.BlockHeader) error {
	if err := m.beginRun(b, s, seg, h.First, h.ArrivedMs); err != nil {
		return err
	}
	s.open = &opening{first: h.First, after: s.LastPosition, arrivalMs: h.ArrivedMs, before: s.Records}
	blocks := int(s.lastRunSize) * runSizeUnit
	s.packs = make([]inPack, 0, min(blocks+blocks/4+runSizeUnit, maxRunBlocks)) // most runs are about as long as the one before
	m.show(s)
	return nil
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
	s.lastRunSize = uint8(len(s.packs) / runSizeUnit)
	m.putRun(s.ID, run{First: s.open.first, Segment: s.last, FirstArrivalMs: s.open.arrivalMs, Before: s.open.before, Packs: s.packs})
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
	var open []*shard
	for _, s := range m.shards { // sorted below
		if s.last == seg.SegmentID {
			open = append(open, s)
		}
	}
	slices.SortFunc(open, func(a, b *shard) int { return compareShards(a.ID, b.ID) })
	for _, s := range open {
		m.closeRun(s)
	}
	m.writeRuns(b)
	m.dropContents(b, class)
}

// endSegment closes the current segment of a class without beginning another. It skips a segment
// number, because a segment counts as closed only if its number is below the current one.
func (m *Machine) endSegment(b *storage.Batch, class uint8) {
	if m.filling[class] != nil {
		if planted.On(planted.OldRunsLost) {
			m.filling[class] = nil
		}
		m.closeSegment(b, class)
		m.state.current[class]++
	}
}

// removeBlocks deletes a shard's blocks in a segment, after its runs there have been removed.
func (m *Machine) removeBlocks(b *storage.Batch, in SegmentID, id stream.ShardID) error {
	if isPacked(in.Class) {
		return m.purgePacks(b, in, id)
	}
	b.DeleteRange(key.BlockBounds(m.group, in.Class, in.Segment, id))
	return nil
}

// purgePacks deletes the packs of a stream in a segment if the shard was its last one there.
// Those that the log has stored and Apply has not seen yet stay.
func (m *Machine) purgePacks(b *storage.Batch, in SegmentID, id stream.ShardID) error {
	row := func(id stream.ShardID) []byte { return key.SegmentShard(m.group, in.Class, in.Segment, id) }
	packs := key.Packs(id.Stream)
	// Shards are purged in order: behind this one are those that are left, before it deleted rows.
	for _, span := range [][2]stream.ShardID{{id, packs}, {{Stream: id.Stream}, id}} {
		if left, err := m.batch.rows.First(m.store, row(span[0]), row(span[1]), 1); err != nil || len(left) > 0 && !planted.On(planted.PacksGoEarly) {
			return err
		}
	}
	k := key.BlockKey{Group: m.group, Class: in.Class, Segment: in.Segment, Shard: packs}
	lo := k.Append(nil)
	k.First = m.state.next
	b.DeleteRange(lo, k.Append(nil))
	m.batch.rows.Delete(b, row(packs))
	return nil
}
