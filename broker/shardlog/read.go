package shardlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/reread"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Read returns blocks of the shard that hold records at or after from and that
// arrived at or after floorMs, in order and without a gap: at least one record
// if there is one, and about maxRecords and maxBytes at most, or less
// if they are scattered over many packs. Blocks are whole:
// the first may begin before from and the last may run over the bounds, which
// the caller trims. next is where to go on.
//
// The blocks are shared and must not be changed. They may be sealed or compressed; a caller
// who opens one gives it to the tail cache. Errors: CodeNotFound for an
// unknown shard, CodeCorrupt for a block that fails its checksum.
func (m *Machine) Read(id stream.ShardID, from stream.Position, floorMs int64, maxRecords, maxBytes int) (blocks []stream.Block, next stream.Position, err error) {
	return m.ReadContext(context.Background(), id, from, floorMs, maxRecords, maxBytes)
}

// ReadContext is like Read, but fails with CodeUnavailable if ctx ends while it waits for its turn or
// for the object store.
func (m *Machine) ReadContext(ctx context.Context, id stream.ShardID, from stream.Position, floorMs int64, maxRecords, maxBytes int) (blocks []stream.Block, next stream.Position, err error) {
	return m.readWithin(ctx, id, limit{from: from, floorMs: floorMs, records: maxRecords, bytes: maxBytes, packs: readPacks})
}

// readPacks is after how many packs from the store a read ends, however little it has found in them:
// they are about the 10 MiB that a read may take.
const readPacks = 640

func (m *Machine) readWithin(ctx context.Context, id stream.ShardID, l limit) (blocks []stream.Block, next stream.Position, err error) {
	if !m.asked.Load() {
		m.asked.Store(true)
	}
	s, open, err := m.readable(id)
	if err != nil {
		return nil, l.from, err
	}
	l.from, l.floorMs, l.last, l.open = max(l.from, 1), max(l.floorMs, s.FloorMs), s.LastPosition, open
	if l.from > s.LastPosition {
		return nil, l.from, nil
	}
	if s.LastArrivalMs < l.floorMs {
		return nil, s.LastPosition + 1, nil
	}
	l.recordBytes = int(s.Bytes / max(s.Records, 1))
	if blocks, err = m.read(ctx, id, l); err != nil {
		return nil, l.from, err
	}
	if len(blocks) == 0 {
		return nil, s.LastPosition + 1, nil
	}
	return blocks, blocks[len(blocks)-1].Last() + 1, nil
}

// readable is a shard as it is published, and its open run.
func (m *Machine) readable(id stream.ShardID) (state ShardState, open openRun, err error) {
	if s := m.find(id); s != nil {
		state, open = s.viewPacked()
	}
	if state.Phase == 0 || state.Phase == Deleting {
		return state, open, errUnknownShard(id)
	}
	return state, open, nil
}

// read asks the tail cache, and then the store, for a shard that has something to give.
func (m *Machine) read(ctx context.Context, id stream.ShardID, l limit) (blocks []stream.Block, err error) {
	if l.open.first > 0 && l.from > l.open.after {
		blocks, err = m.readTail(id, l)
	} else {
		blocks, _ = m.cache.Read(m.group, id, l.from, l.last, l.floorMs, l.records, l.bytes)
	}
	if len(blocks) > 0 || err != nil {
		return blocks, err
	}
	return m.readHistory(ctx, id, l)
}

// readHistory reads what the tail cache does not hold, from the store or from evicted objects.
func (m *Machine) readHistory(ctx context.Context, id stream.ShardID, l limit) ([]stream.Block, error) {
	q := tierstate.Range{Shard: id, From: l.from, Last: l.last, FloorMs: l.floorMs}
	if s, ok := m.Shard(id); ok {
		q.From = max(q.From, s.FirstPosition) // skips the objects from before a reshard
	}
	if replay.MemoryOf(ctx).Window != nil {
		return m.readForSweep(ctx, q, l)
	}
	tiers := m.tiers()
	tiers.Arena = replay.MemoryOf(ctx).Arena
	return reread.Blocks(ctx, m.cfg.AwaitRepair, q.From, l.records, func(from stream.Position, records int) ([]stream.Block, error) {
		q.From, l.records = from, records
		return tiers.Read(ctx, q, l.records, l.bytes, func(from, last stream.Position) ([]stream.Block, error) {
			l.from, l.last = from, last
			return m.readStore(ctx, id, l)
		})
	})
}

var errNotForSweep = stream.Errorf(stream.CodeUnavailable, "the records cannot be read in a sweep")

// readForSweep fails instead of waiting for an object store or a repair, which would delay the other shards.
func (m *Machine) readForSweep(ctx context.Context, q tierstate.Range, l limit) ([]stream.Block, error) {
	allLocal := func() bool {
		objects, err := tierstate.Find(m.store, m.group, q)
		return err == nil && len(objects) == 0
	}
	if m.cfg.Tier != nil && !allLocal() {
		return nil, errNotForSweep
	}
	l.from = q.From
	blocks, err := m.readStore(ctx, q.Shard, l)
	if err == nil && (!allLocal() || slices.ContainsFunc(blocks, stream.Block.Lost)) { // a segment may have been evicted meanwhile
		return nil, errNotForSweep
	}
	return blocks, err
}

// SeekTime finds the first position of the shard whose record arrived at or
// after ms and has not been hidden by a change of retention; the position after
// the last record if there is none.
func (m *Machine) SeekTime(id stream.ShardID, ms int64) (stream.Position, error) {
	return m.SeekTimeContext(context.Background(), id, ms)
}

// SeekTimeContext is like SeekTime, with a context as for ReadContext.
func (m *Machine) SeekTimeContext(ctx context.Context, id stream.ShardID, ms int64) (stream.Position, error) {
	s, open, err := m.readable(id)
	if err != nil {
		return 0, err
	}
	ms = max(ms, s.FloorMs)
	if s.LastPosition == 0 || s.LastArrivalMs < ms {
		return s.LastPosition + 1, nil
	}
	blocks, err := m.readHistory(ctx, id, limit{lookup: true, from: 1, floorMs: ms, last: s.LastPosition, open: open, records: 1, bytes: 1})
	if err != nil {
		return 0, err
	}
	if len(blocks) == 0 {
		return s.LastPosition + 1, nil
	}
	return blocks[0].Header().First, nil
}

// limit says which blocks a read is after.
type limit struct {
	from, last     stream.Position // last is the last published position
	open           openRun         // as it was then
	floorMs        int64
	records, bytes int
	recordBytes    int  // expected for each record: the shard's average, and then that of the last block
	packs          int  // from the store, in the layout before version 5
	lookup         bool // the read is short and not part of a replay
}

// full counts a block and tells whether the read has enough.
func (l *limit) full(b stream.Block) bool {
	h := b.Header()
	n := int(h.Count)
	if h.First < l.from {
		n -= int(l.from - h.First)
	}
	l.records -= n
	l.bytes -= int(h.Bytes)
	l.recordBytes = int(h.Bytes) / int(max(h.Count, 1))
	return l.records <= 0 || l.bytes <= 0
}

// readStore reads blocks from the store: one seek finds the run of blocks that
// holds the position, one the block in it.
func (m *Machine) readStore(ctx context.Context, id stream.ShardID, l limit) (blocks []stream.Block, err error) {
	priority := replay.Bulk
	if l.lookup || m.nearTail(l.open, l.from) {
		priority = replay.Prompt
	}
	call, err := m.reads.Begin(ctx, priority)
	if err != nil {
		return nil, interrupted(err)
	}
	defer func() { call.End(blocks) }()
	runs, err := m.openRuns(id, l)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, runs.close()) }()
	for ok, err := runs.locate(l.from, l.floorMs); ok || err != nil; ok, err = runs.next() {
		if err != nil {
			return nil, err
		}
		var full bool
		if blocks, full, err = m.readRun(ctx, call, id, runs.current, runs.end, &l, blocks); err != nil || full {
			return blocks, err
		}
	}
	return blocks, nil
}

// readRun adds the blocks of one run, which ends before position end.
func (m *Machine) readRun(ctx context.Context, call *replay.Call, id stream.ShardID, x run, end stream.Position, l *limit, blocks []stream.Block) (_ []stream.Block, full bool, err error) {
	if !isPacked(x.Segment.Class) {
		return m.readRows(id, x, end, l, blocks)
	}
	if x.Packs == nil {
		if x.Packs, err = openPacks(x, l.open); err != nil {
			return nil, false, m.corrupt(fmt.Errorf("shard %s of stream %d: %w", id.Name(), id.Stream, err))
		}
	}
	if isIndexed(x.Segment.Class) {
		return m.readIndexed(ctx, call, id, x, l, blocks)
	}
	return m.readPacked(id, x, l, blocks)
}

func interrupted(err error) error {
	return stream.Wrap(stream.CodeUnavailable, err, "stopped waiting to read stored records")
}

// readRows is readRun for the layout before version 5 in which each block is a row.
func (m *Machine) readRows(id stream.ShardID, x run, end stream.Position, l *limit, blocks []stream.Block) (_ []stream.Block, full bool, err error) {
	k := key.BlockKey{Group: m.group, Class: x.Segment.Class, Segment: x.Segment.Segment, Shard: id, First: x.First}
	lo := k.Append(nil)
	k.First = end
	hi := k.Append(nil)
	it, err := m.store.NewIter(lo, hi)
	if err != nil {
		return nil, false, m.readError(id, x, err)
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	c := cursor{m: m, it: it, key: k}
	ok := c.seek(l.from)
	if ok && c.skipTo(l.floorMs, end) {
		for ok = true; ok; ok = c.next() {
			blocks = append(blocks, c.block)
			if l.full(c.block) {
				return blocks, true, nil
			}
		}
	}
	if c.err == nil {
		c.err = m.readError(id, x, it.Error())
	}
	return blocks, false, c.err
}

// cursor walks the blocks of one run and checks each.
type cursor struct {
	m     *Machine
	it    *storage.Iter
	key   key.BlockKey
	buf   []byte
	block stream.Block
	err   error
}

// seek goes to the block that holds position p, or to the first after it.
func (c *cursor) seek(p stream.Position) bool {
	if c.it.SeekLT(c.at(p+1)) && c.load() && c.block.Last() >= p {
		return true
	}
	if c.err != nil || c.it.Error() != nil { // another seek would clear the error, and pass over the block
		return false
	}
	return c.seekGE(p)
}

func (c *cursor) seekGE(p stream.Position) bool { return c.it.SeekGE(c.at(p)) && c.load() }

func (c *cursor) next() bool { return c.it.Next() && c.load() }

func (c *cursor) at(p stream.Position) []byte {
	c.key.First = p
	c.buf = c.key.Append(c.buf[:0])
	return c.buf
}

// load copies and checks the block under the iterator.
func (c *cursor) load() bool {
	value, err := c.it.ValueAndErr()
	if err != nil {
		c.err = c.m.readError(c.key.Shard, run{Segment: SegmentID{Class: c.key.Class, Segment: c.key.Segment}}, err)
		return false
	}
	k, err := key.ParseBlock(c.it.Key())
	if err == nil {
		c.block, err = stream.ParseStoredBlock(bytes.Clone(value))
	}
	if err == nil {
		err = beginsAt(c.block, k.First)
	}
	if err != nil {
		c.err = c.m.corrupt(fmt.Errorf("block with key %x (group %d, class %d, segment %d, shard %s of stream %d, position %d): %w",
			c.it.Key(), k.Group, k.Class, k.Segment, k.Shard.Name(), k.Shard.Stream, k.First, err))
	}
	return err == nil
}

// skipTo goes forward to the first block that arrived at or after ms, by
// bisection over the positions: stamps never decrease.
func (c *cursor) skipTo(ms int64, hi stream.Position) bool {
	if c.block.Header().ArrivedMs >= ms {
		return true
	}
	lo := c.block.Last() + 1 // every block that begins before lo arrived too early
	for lo < hi {
		mid := lo + (hi-lo)/2
		if !c.seekGE(mid) {
			if c.err != nil {
				return false
			}
			hi = mid // nothing begins at or after mid
			continue
		}
		if c.block.Header().ArrivedMs < ms {
			lo = c.block.Last() + 1
		} else {
			hi = mid
		}
	}
	return c.seekGE(lo)
}

// readError names what was being read when the store failed.
func (m *Machine) readError(id stream.ShardID, x run, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("read shard %s of stream %d in %s: %w", id.Name(), id.Stream, x.Segment, err)
	if errors.Is(err, storage.ErrCorrupt) {
		return m.corrupt(err)
	}
	return stream.Wrap(stream.CodeInternal, err, "read the store")
}

// corrupt tells of damage; what is damaged is not served.
func (m *Machine) corrupt(err error) error {
	if m.cfg.OnCorrupt != nil {
		m.cfg.OnCorrupt(err)
	}
	if !damage.Physical(err) { // the store has logged that
		m.log.Error("stored data is corrupt", "error", err)
	}
	return stream.Wrap(stream.CodeCorrupt, err, "stored data is corrupt")
}
