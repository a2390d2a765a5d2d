package feed

import (
	"bytes"
	"cmp"
	"context"
	"sort"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

// smallBlockBytes is the size below which a local block is copied. It may be part of a pack with the
// blocks of other shards, which would stay in memory uncounted.
const smallBlockBytes = 16 << 10

// Record is a record with its place in the stream.
type Record struct {
	stream.Record
	Sequence  stream.Sequence
	ArrivedMs int64
}

const recordBytes = int64(unsafe.Sizeof(Record{}))

// Chunk is the result of one read: all records that a shard has at the positions [from, next).
type Chunk struct {
	shard      uint32
	from, next stream.Position
	records    []Record
	bytes      int64
	readMs     int64               // wall clock
	more       bool                // the shard has later records
	ended      bool                // the shard is closed and has no later records
	used       bool                // Reread has returned the chunk
	expired    stream.ExpiredRange // before its records, if the read asked for that
}

// Covers reports whether the chunk knows about a position.
func (c *Chunk) Covers(at stream.Position) bool { return c.from <= at && at < c.next }

// At returns the record at a position that the chunk covers, or nil if the stream no longer has it.
func (c *Chunk) At(at stream.Position) *Record {
	i := sort.Search(len(c.records), func(i int) bool { return c.records[i].Sequence.Position >= at })
	if i == len(c.records) || c.records[i].Sequence.Position != at {
		return nil
	}
	return &c.records[i]
}

// aged reports whether the chunk has had a fair chance to be used.
func (c *Chunk) aged(nowMs int64) bool { return nowMs-c.readMs > 1000 || nowMs < c.readMs }

// readExpired handles a shard that reads do not find. A closed shard is hidden by the reader's clock
// well before it leaves the metadata, so its leader must confirm that it has no records left.
func (s Source) readExpired(ctx context.Context, index uint32, from stream.Position, notFound error) (*Chunk, error) {
	meta, err := s.Metadata()
	if err != nil {
		return nil, err
	}
	sh, ok := meta.Shard(index)
	if !ok || sh.Phase != metadata.Closed {
		return nil, notFound
	}
	next, err := s.emptyUntil(ctx, sh, from)
	if err != nil || next <= sh.End {
		return nil, cmp.Or(err, notFound)
	}
	c := &Chunk{shard: index, from: from, next: next, readMs: s.nowMs(), ended: true}
	if 0 < from && from <= sh.End {
		c.expired = stream.ExpiredRange{From: from, Next: sh.End + 1, Certain: true}
	}
	return c, nil
}

func (s Source) read(ctx context.Context, index uint32, from stream.Position, maxBytes int) (*Chunk, error) {
	return s.readWith(ctx, index, from, func() (broker.Part, error) {
		return s.Broker.ReadShard(ctx, broker.Place{Shard: s.shardID(index), Next: from}, s.StartMs, maxBytes)
	})
}

// readWith makes a chunk of the result of read, which reads a shard from a position.
func (s Source) readWith(ctx context.Context, index uint32, from stream.Position, read func() (broker.Part, error)) (*Chunk, error) {
	if s.beforeRead != nil {
		if err := s.beforeRead(ctx, index); err != nil {
			return nil, err
		}
	}
	part, err := read()
	if stream.CodeOf(err) == stream.CodeNotFound {
		return s.readExpired(ctx, index, from, err)
	}
	if err != nil {
		return nil, err
	}
	c := &Chunk{
		shard: index, from: from, next: part.Next, records: make([]Record, 0, part.Records), readMs: s.nowMs(),
		bytes: int64(part.Records) * recordBytes, more: part.MillisBehind > 0, ended: part.Ended, expired: part.Expired,
	}
	for _, b := range part.Blocks {
		block, arrivedMs := b.Block, b.Block.Header().ArrivedMs
		if !part.Forwarded && len(block.Encoded()) < smallBlockBytes {
			if block, err = stream.ParseBlock(bytes.Clone(block.Encoded())); err != nil {
				return nil, err
			}
		}
		c.bytes += int64(len(block.Encoded()))
		for at, r := range block.From(b.First) {
			sequence := stream.Sequence{CreatedSec: part.Shard.Start.CreatedSec, Position: at, ArrivedSec: arrivedMs / 1000, Shard: index}
			c.records = append(c.records, Record{r, sequence, arrivedMs})
		}
	}
	return c, nil
}

// Budget limits the payloads that the feeds of a node hold. It is safe for concurrent use.
type Budget struct {
	Limit int64

	used    usage
	denials atomic.Uint64
}

// usage is a count of bytes that is also charged to a share, if there is one.
type usage struct {
	atomic.Int64
	share *memory.Share
}

func (u *usage) Add(n int64) int64 {
	if u.share != nil {
		u.share.Add(n)
	}
	return u.Int64.Add(n)
}

// UseShare makes an unused budget also keep within a share of the node's memory.
func (b *Budget) UseShare(share *memory.Share) { b.used.share = share }

// capacity returns Limit, or less while the node is short of memory.
func (b *Budget) capacity() int64 {
	if b.used.share == nil {
		return b.Limit
	}
	return min(b.Limit, b.used.share.Capacity())
}

// budgetRetry is how soon a feed asks again for memory that it was denied.
const budgetRetry = 20 * time.Millisecond

// Used returns the bytes that are held or reserved for reads in progress.
func (b *Budget) Used() int64 { return b.used.Load() }

// reserve succeeds unless the budget is used up, so that it admits a record of any size.
func (b *Budget) reserve(n int64) bool {
	if b.used.Add(n)-n < b.capacity() {
		return true
	}
	b.used.Add(-n)
	b.denials.Add(1)
	return false
}
