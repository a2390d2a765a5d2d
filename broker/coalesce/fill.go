package coalesce

import (
	"iter"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// piece is consecutive records of one batch that went into one block.
type piece struct {
	call  *call
	batch int32
	span  int32 // place in the batch's result
	count int32
	next  int32        // place in the flight of the next piece of its block, if that has more
	once  *stream.Once // nil: it may be stored again

	// Until they are encoded.
	records       []stream.Record
	indexes       []uint16               // of the records, if the call has a claim
	bytes         int32                  // of their keys and data
	precompressed *precompressed.Records // nil unless the piece is a whole batch

	// Once it is placed.
	block int32
	first stream.Position
}

// block is the block of one shard that is being filled.
type block struct {
	shard      stream.ShardID
	class      uint8
	packed     bool  // it shares its row, and class is one of packs
	head, tail int32 // places in the flight of its first piece and its last
	first      stream.Position
	count      int          // of records
	size       int          // encoded
	seal       *stream.Seal // nil: it is not encrypted
	codec      frames.Codec
	role       role
	copied     *shardstate.CopiedBlock

	// Set if the block is compressed.
	body        []byte
	recordBytes int
}

// flight is an entry from its filling to its answer.
type flight struct {
	proposal Proposal
	began    time.Duration
	stamp    int64
	pieces   []piece // in the order of their calls, in which they are answered
	calls    []*call // whose records are read until the entry is encoded
	notes    []*call // of Claim.Note
	blocks   int
	records  int
	bytes    int
	once     []onceID // whose batches are stored once

	control *call // instead of pieces
}

// piecesOf yields the pieces of a block in their order.
func (f *flight) piecesOf(b *block) iter.Seq[*piece] {
	return func(yield func(*piece) bool) {
		for at := b.head; yield(&f.pieces[at]) && at != b.tail; at = f.pieces[at].next {
		}
	}
}

// filler gathers the records of the next entry. All but the flight is used again.
type filler struct {
	byShard blockIndex
	blocks  []block
	size    int // before compression
	limit   int // of size
	f       *flight
	spare   [][]piece // under the lock
}

// rowOverhead is an upper bound for what a row adds to an entry: its key, two lengths and a pack's trailer.
const rowOverhead = 64

// overhead estimates what a new block adds to an entry besides its records. With small records an
// overestimate would cost additional entries, so a row is counted only where the stream changes.
func (c *Coalescer) overhead(b *Batch, class uint8) int {
	size, blocks := stream.BlockOverhead+stream.PackBlockOverhead, c.filler.blocks
	if b.Seal != nil {
		size += stream.SealOverhead
	}
	sharesRow := len(blocks) > 0 && blocks[len(blocks)-1].shard.Stream == b.Shard.Stream && blocks[len(blocks)-1].class == class
	if !sharesRow || c.legacy != nil && !c.legacy.expectsPack(b.Shard.Stream, class) {
		size += rowOverhead
	}
	return size
}

// fill takes records off the queue until the entry is full. Under the lock. It
// returns nil if it found only records to refuse.
func (c *Coalescer) fill() *flight {
	fl := &c.filler
	fl.begin()
	fl.limit = c.entryBytes()
	c.chooseLayout()
	for {
		k := c.queue.peek()
		if k == nil || k.command != nil {
			break
		}
		if k.abandoned {
			c.queue.pop()
			c.refuse(k, errCancelled)
			continue
		}
		if k.note != nil {
			fl.takeNote(c.queue.pop())
			if fl.size >= fl.limit {
				break
			}
			continue
		}
		full := c.takeFrom(k)
		if k.taken() {
			c.queue.pop()
			if k.pieces == 0 { // everything was refused
				c.answer(k)
			}
		}
		if full {
			break
		}
	}
	if len(fl.blocks) == 0 && len(fl.f.notes) == 0 {
		fl.reuse(fl.f)
		return nil
	}
	c.inFlight++
	return fl.f
}

func (fl *filler) begin() {
	fl.byShard.reset(len(fl.blocks)) // about as many as the last one had
	clear(fl.blocks)
	fl.size, fl.blocks, fl.f = 0, fl.blocks[:0], &flight{}
	if n := len(fl.spare) - 1; n >= 0 {
		fl.f.pieces, fl.spare = fl.spare[n], fl.spare[:n]
	}
}

// reuse takes the pieces of a flight that is answered. Under the lock.
func (fl *filler) reuse(f *flight) {
	clear(f.pieces)
	fl.spare, f.pieces = append(fl.spare, f.pieces[:0]), nil
}

// takeFrom takes as much of a call as fits and tells whether the entry is full.
func (c *Coalescer) takeFrom(k *call) (full bool) {
	fl := &c.filler
	for !k.taken() {
		b := &k.batches[k.batch]
		if why := k.refused(); why != nil {
			k.refuseBatch(len(b.Records)-k.record, why)
			continue
		}
		at, class, why := c.blockOf(b)
		if b.Once != nil && c.known(k, b, why) {
			continue
		}
		if why != nil {
			k.refuseBatch(len(b.Records)-k.record, why)
			continue
		}
		overhead := 0
		if at < 0 {
			overhead = c.overhead(b, class)
		}
		n, size := fl.room(b.Records[k.record:], c.free(at, overhead))
		if b.Once != nil || b.Copied != nil {
			n, size = c.wholly(b, n, size)
		} else if b.Precompressed != nil && k.record == 0 && n < len(b.Records) && fl.size > 0 {
			n = 0 // parts of it would have to be compressed again
		}
		if n == 0 {
			return true
		}
		if at < 0 {
			at = fl.newBlock(b, class)
			fl.size += overhead
		}
		fl.take(k, at, n, size)
		if k.record += n; k.record < len(b.Records) {
			return true
		}
		k.record = 0
		k.batch++
		k.skipEmpty()
	}
	return fl.size >= fl.limit
}

// blockOf finds the block of the shard in the entry; without one it returns -1
// and the shard's class, or why the shard does not take these records. What joins a
// block is sealed as that is.
func (c *Coalescer) blockOf(b *Batch) (at int, class uint8, why error) {
	if i, ok := c.filler.byShard.find(c.filler.blocks, b.Shard); ok {
		return i, 0, c.filler.blocks[i].rejects(b)
	}
	if class, ok := c.takers.class(b.Shard, b.Seal.KeyNumber()); ok && b.Copied == nil {
		return -1, class, nil
	}
	state, why := c.cfg.Machine.Accepts(b.Shard, b.Seal.KeyNumber())
	if why == nil {
		why = state.Mirror.Rejects(b.Copied)
	}
	if why == nil {
		if b.Copied == nil {
			c.takers.add(&state, b.Seal.KeyNumber())
		}
		c.floor = max(c.floor, state.ArrivalFloorMs)
	}
	return -1, state.Class(), why
}

// maxBlockBytes limits a block before compression, unless it has one record or one batch that must stay whole.
// Readers fetch, expand and are charged for whole blocks.
const maxBlockBytes = 1 << 20

// maxGrowth is how many times EntryBytes an entry may hold before compression.
const maxGrowth = 4

// entryBytes returns the limit for the next entry before compression. It expects the entry to shrink like the last.
func (c *Coalescer) entryBytes() int {
	return c.cfg.EntryBytes * min(max(c.compressor.shrinks, 1), maxGrowth)
}

// free returns how many bytes a block of the entry can take. at is -1 for a new block.
func (c *Coalescer) free(at, overhead int) int {
	fl, used := &c.filler, overhead
	if at >= 0 {
		used = fl.blocks[at].size
	}
	return min(fl.limit-fl.size-overhead, max(maxBlockBytes, c.cfg.EntryBytes)-used)
}

// room tells how many of the records fit into free bytes, and how many bytes of
// a block they are. An empty entry takes any first record, and then nothing else
// if that is over the bound.
func (fl *filler) room(records []stream.Record, free int) (n, bytes int) {
	for n := range records {
		size := records[n].Size() + stream.BlockRecordOverhead
		if bytes+size > free && (n > 0 || fl.size > 0) {
			return n, bytes
		}
		bytes += size
	}
	return len(records), bytes
}

func (fl *filler) take(k *call, at, n, size int) {
	p := k.take(n)
	if p.once = k.batches[k.batch].Once; p.once != nil {
		fl.f.once = append(fl.f.once, onceID{k.batches[k.batch].Shard, p.once.Producer})
	}
	p.records = k.batches[k.batch].Records[k.record : k.record+n]
	if k.claim != nil {
		p.indexes = k.batches[k.batch].Indexes[k.record : k.record+n]
	}
	p.bytes = int32(size - n*stream.BlockRecordOverhead)
	if n == len(k.batches[k.batch].Records) {
		p.precompressed = k.batches[k.batch].Precompressed
	}
	b, place := &fl.blocks[at], int32(len(fl.f.pieces))
	fl.f.pieces = append(fl.f.pieces, p)
	fl.f.pieces[b.tail].next, b.tail = place, place
	b.count += n
	b.size += size
	fl.size += size
	if seal := k.batches[k.batch].Seal; seal != nil && b.seal == nil { // what some callers want sealed is sealed for all
		b.seal = seal
		b.size += stream.SealOverhead
	}
	if k.batches[k.batch].Codec != b.codec { // the stream's settings are changing, perhaps to encryption
		b.codec = frames.None
	}
	fl.f.records += n
	if !k.encoding {
		k.encoding = true
		fl.f.calls = append(fl.f.calls, k)
	}
}

func (fl *filler) newBlock(b *Batch, class uint8) int {
	at, head := len(fl.blocks), int32(len(fl.f.pieces))
	fl.blocks = append(fl.blocks, block{shard: b.Shard, class: class, codec: b.Codec, copied: b.Copied, head: head, tail: head, size: stream.BlockOverhead})
	fl.f.blocks++
	fl.byShard.addLast(fl.blocks)
	return at
}

// recordsOf returns the records of a block, good until the next call.
func (c *Coalescer) recordsOf(f *flight, b *block) []stream.Record {
	if b.head == b.tail {
		return f.pieces[b.head].records
	}
	clear(c.scratch)
	c.scratch = c.scratch[:0]
	for p := range f.piecesOf(b) {
		c.scratch = append(c.scratch, p.records...)
	}
	return c.scratch
}

// release lets go of the callers' records.
func (c *Coalescer) release(f *flight) {
	clear(c.scratch)
	for i := range f.pieces {
		f.pieces[i].records, f.pieces[i].precompressed = nil, nil
	}
	for i := range c.filler.blocks {
		c.filler.blocks[i].body = nil
	}
	c.compressor.release()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range f.calls {
		k.encoding = false
		if k.abandoned {
			close(k.released)
			k.forget()
		}
	}
	f.calls = nil
}
