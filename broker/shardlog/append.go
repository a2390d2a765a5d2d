package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/prefetch"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// segmentSlack is by how much one entry may overfill a segment.
const segmentSlack = 12 << 20

// rowAhead is how much of a row is asked for before it is checked: all of a pack of small blocks. A checksum
// reads in three places at once, which the processor does not foresee.
const rowAhead = 16 << 10

// appending is an Append that is being applied.
type appending struct {
	b       *storage.Batch
	at      Stamp
	once    []OncePart // of the blocks to come
	refusal error      // of the whole entry
	blocks  int        // so far
	refused []error    // by block, up to the last that was
	tail    tailcache.Entry
	copied  []shardstate.CopiedBlock

	marks    []byte
	rejected []positions // the blocks in refused, if there are marks
}

// applyAppend checks the blocks of an entry. A row of which no block is taken is deleted, and
// its positions count as given: a key must never be written twice, because a
// follower may append the second block before it applies the first.
//
// A leader leaves no positions out. If some are missing, its entry before this one was
// never stored, as when it tries to hand over its lead: this one is refused, too, or
// records of a shard would overtake those before them.
func (m *Machine) applyAppend(b *storage.Batch, at Stamp, rows []raftlog.Row, c Append, refusal error) (any, error) {
	a := appending{b: b, at: at, once: c.Once, copied: c.Copied, marks: c.Marks, refusal: refusal}
	for i, r := range rows {
		prefetch.Slice(r.Value[:min(len(r.Value), rowAhead)])
		k, err := m.parseKey(r.Key)
		if err != nil {
			return nil, err
		}
		if i == 0 && a.refusal == nil && k.First != m.state.next && !planted.On(planted.ReusePosition) {
			a.refusal = errOvertakes
		}
		var taken bool
		if k.IsPack() {
			taken, err = m.applyPack(&a, k, r.Value, len(rows)-i)
		} else {
			taken, err = m.applyBlock(&a, k, r.Value, len(rows)-i)
		}
		if err != nil {
			return nil, err
		}
		if !taken {
			b.Delete(r.Key)
		}
	}
	return m.endAppend(&a)
}

func (m *Machine) endAppend(a *appending) (any, error) {
	if a.refusal != nil {
		return a.refusal, nil
	}
	if len(a.once) > 0 {
		return nil, fmt.Errorf("a batch is in block %d of %d", a.once[0].Block, a.blocks)
	}
	if err := m.storeMarks(a); err != nil {
		return nil, err
	}
	if len(a.tail.Items)+len(a.tail.Packs) > 0 {
		m.writeRuns(a.b)
		m.writeMoves(a.b, a.at.Ms)
		m.writeContents(a.b)
		m.batch.tail = append(m.batch.tail, a.tail)
	}
	if a.refused != nil {
		return append(a.refused, make([]error, a.blocks-len(a.refused))...), nil
	}
	return nil, nil
}

var errOvertakes = stream.Errorf(stream.CodeUnavailable, "not stored because earlier records were not stored; resend them in order")

// parseKey reads the key of a row.
func (m *Machine) parseKey(b []byte) (key.BlockKey, error) {
	k, err := key.ParseBlock(b)
	switch {
	case err != nil:
	case k.Group != m.group:
		err = fmt.Errorf("block of group %d", k.Group)
	case k.Class >= classes || k.Segment == 0 || k.IsPack() != isPacked(k.Class):
		err = fmt.Errorf("block of %s in segment %d of class %d", k.Shard.Name(), k.Segment, k.Class)
	}
	return k, err
}

// applyBlock takes a row that is one block, or not. So many rows are left of the entry.
func (m *Machine) applyBlock(a *appending, k key.BlockKey, value []byte, left int) (taken bool, err error) {
	block, err := stream.ParseStoredBlock(value)
	if err != nil {
		return false, fmt.Errorf("block of %s at position %d: %w", k.Shard.Name(), k.First, err)
	}
	s := m.shards[k.Shard]
	outline := stream.Outline{BlockHeader: block.Header(), Shard: k.Shard.Index, KeyNumber: block.KeyNumber(), Size: uint32(len(value))}
	seg, err := m.admit(a, &k, s, &outline)
	if seg == nil {
		return false, err
	}
	if s.last != seg.SegmentID {
		if err := m.beginRun(a.b, s, seg, k.First, a.at.Ms); err != nil {
			return false, err
		}
	}
	if a.tail.Items == nil {
		a.tail.Items = make([]tailcache.Item, 0, left)
	}
	a.tail.Items = append(a.tail.Items, tailcache.Item{Shard: k.Shard, Block: block, Before: s.LastPosition})
	m.count(s, seg, &outline)
	m.move(s)
	return true, nil
}

// admit holds the next block of the entry against its key, the command and its shard, which is
// nil if there is none. It tells the segment that takes it, and the shard is up to date then; or it notes
// why none does. The error is for what must halt the group.
func (m *Machine) admit(a *appending, k *key.BlockKey, s *shard, block *stream.Outline) (*segment, error) {
	parts, copied := partsOf(&a.once, a.blocks), a.takeCopied()
	if err := m.check(k, block, a.at, parts); err != nil {
		return nil, err
	}
	m.state.next = block.First + stream.Position(block.Count)
	a.blocks++
	if a.refusal != nil {
		return nil, nil
	}
	var seg *segment
	why := m.checkOnce(k.Shard, parts)
	if why == nil {
		why = refuses(s, k, block, a.at)
	}
	if why == nil {
		why = s.Mirror.Rejects(copied)
	}
	if why == nil {
		seg, why = m.segmentFor(a.b, k)
	}
	if why != nil {
		a.refused = append(a.refused, make([]error, a.blocks-len(a.refused))...)
		a.refused[a.blocks-1] = why
		if len(a.marks) > 0 {
			a.rejected = append(a.rejected, positions{block.First, m.state.next})
		}
		return nil, nil
	}
	if copied != nil {
		s.Mirror = s.Mirror.WithBlock(copied, &block.BlockHeader)
		m.touch(s)
	}
	for _, p := range parts {
		m.producers.Remember(a.b, m.group, dedup.ID{Shard: k.Shard, Producer: p.Producer}, dedup.Batch{
			Epoch: p.Epoch, Sequence: p.Sequence, First: k.First + stream.Position(p.From), Count: p.Count, ArrivedMs: a.at.Ms, LivedMs: m.state.livedMs,
		})
	}
	return seg, nil
}

// check finds what no leader would propose.
func (m *Machine) check(k *key.BlockKey, block *stream.Outline, at Stamp, parts []OncePart) error {
	h := block.BlockHeader
	switch {
	case k.First < m.state.next && !planted.On(planted.ReusePosition):
		return fmt.Errorf("position %d was already assigned; the next is %d", k.First, m.state.next)
	case h.First != k.First || h.ArrivedMs != at.Ms || h.Count == 0 || h.First+stream.Position(h.Count) > stream.MaxPosition:
		return fmt.Errorf("block at position %d says position %d, count %d, stamp %d under stamp %d", k.First, h.First, h.Count, h.ArrivedMs, at.Ms)
	}
	for _, p := range parts {
		if p.Count == 0 || uint64(p.From)+uint64(p.Count) > uint64(h.Count) {
			return fmt.Errorf("a batch of %d records from %d on is in a block of %d", p.Count, p.From, h.Count)
		}
	}
	return nil
}

// refuses tells why a shard does not take a block, nil if it does.
func refuses(s *shard, k *key.BlockKey, block *stream.Outline, at Stamp) error {
	if s == nil {
		return errUnknownShard(k.Shard)
	}
	if why := errNotTaken(&s.ShardLife, block.KeyNumber); why != nil {
		return why
	}
	if at.Ms < s.ArrivalFloorMs {
		return stream.Errorf(stream.CodeUnavailable, "the arrival time is earlier than the closing of the parents of shard %s", s.ID.Name())
	}
	if Retention(k.Class) != s.Class() {
		return stream.Errorf(stream.CodeUnavailable, "the retention class of shard %s has changed", s.ID.Name())
	}
	return nil
}

// segmentFor finds the segment that the leader chose: the current one of the
// class, or the next.
func (m *Machine) segmentFor(b *storage.Batch, k *key.BlockKey) (*segment, error) {
	if seg := m.filling[k.Class]; seg != nil && seg.Segment == k.Segment && seg.Bytes < m.mostBytes(k.Class) {
		return seg, nil
	}
	id := SegmentID{Class: k.Class, Segment: k.Segment}
	if current := m.state.current[k.Class]; k.Segment != current+1 {
		return nil, stream.Errorf(stream.CodeInternal, "%s is not writable; the current segment is %d", id, current)
	}
	m.closeSegment(b, k.Class)
	if isIndexed(k.Class) { // no leader will write the older layouts again
		for class := range uint8(firstIndexed) {
			m.endSegment(b, class)
		}
	}
	m.state.current[k.Class] = k.Segment
	seg := &segment{SegmentInfo: SegmentInfo{SegmentID: id, FirstPosition: k.First}}
	m.segments[id], m.filling[k.Class] = seg, seg
	return seg, nil
}

// mostBytes is from how many bytes on a segment of a class refuses blocks.
func (m *Machine) mostBytes(class uint8) uint64 {
	return fullBytes(class, m.state.segmentBytes) + segmentSlack
}

// beginRun notes that the shard's blocks are from here on in another run.
func (m *Machine) beginRun(b *storage.Batch, s *shard, seg *segment, first stream.Position, ms int64) error {
	var firsts []stream.Position
	// Within a class segments follow each other: a shard that was in an earlier one last
	// has not been in this one.
	if s.last.Segment != 0 && (s.last.Class != seg.Class || s.last == seg.SegmentID) {
		var err error
		if firsts, err = m.runsIn(seg.SegmentID, s.ID); err != nil {
			return err
		}
	}
	m.closeRun(s)
	m.batch.rows.Set(b, key.SegmentShard(m.group, seg.Class, seg.Segment, s.ID), encodeRuns(append(firsts, first)))
	m.putRun(s.ID, run{First: first, Segment: seg.SegmentID, FirstArrivalMs: ms, Before: s.Records})
	s.last = seg.SegmentID
	return nil
}

// runsIn tells where the runs begin that a shard has in a segment.
func (m *Machine) runsIn(in SegmentID, id stream.ShardID) ([]stream.Position, error) {
	v, ok, err := m.batch.rows.Get(m.store, key.SegmentShard(m.group, in.Class, in.Segment, id))
	if err != nil || !ok {
		return nil, err
	}
	return decodeRuns(v)
}

func (m *Machine) putRun(id stream.ShardID, x run) {
	m.batch.runs = append(m.batch.runs, row{Key: key.ShardSegment(m.group, id, x.First), Value: x.Encode()})
}

// writeRuns puts the rows of the runs into the batch that the entry has begun or closed. They
// are apart from the others because the store takes rows faster that follow each other.
func (m *Machine) writeRuns(b *storage.Batch) {
	for _, r := range m.batch.runs {
		m.batch.rows.Set(b, r.Key, r.Value)
	}
	clear(m.batch.runs)
	m.batch.runs = m.batch.runs[:0]
}

func (m *Machine) count(s *shard, seg *segment, block *stream.Outline) {
	h := block.BlockHeader
	if s.LastPosition == 0 {
		s.FirstPosition = h.First
		m.touch(s)
	}
	s.count(h)
	m.batch.counted = s.among(m.batch.counted)
	runindex.CountBlock(&seg.SegmentInfo, &h, int(block.Size))
	m.touchSegment(seg)
}

func (s *shard) count(h stream.BlockHeader) {
	s.LastPosition = h.First + stream.Position(h.Count) - 1
	s.LastArrivalMs = h.ArrivedMs
	s.Records += uint64(h.Count)
	s.Bytes += h.Bytes
}
