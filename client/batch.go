package client

import (
	"iter"
	"sync"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Batch holds consecutive records of one shard, from one read or one subscription message.
type Batch struct {
	Shard string
	// MillisBehind is how far the end of the batch lags behind the shard's newest record. It is 0
	// when the reader has caught up.
	MillisBehind int64
	// Stale is true if the shard had no leader and a replica served the read, so newer records may
	// exist. A stale batch never reports that the reader has caught up.
	Stale bool
	// MillisStale is nonzero if a follower served the batch under FromReplicas. Neither the batch
	// nor MillisBehind accounts for records stored in the last MillisStale milliseconds.
	MillisStale int64
	// Ended is true if this is the last batch of a closed shard. Reading continues in Children.
	Ended    bool
	Children []Child

	shard  shardOf
	blocks []block
	opened bool     // the blocks have their records
	buffer *[]byte  // pooled memory that holds the encoded blocks, or nil
	list   *[]block // the pooled origin of blocks, or nil
}

// shardOf is what makes sequence numbers of positions.
type shardOf struct {
	createdSec int64
	index      uint32
}

type block struct {
	encoded     stream.Block // zero once the batch is opened
	records     borrow.Records
	first, last stream.Position
	arrivedMs   int64
	encrypted   bool
}

var blockLists = sync.Pool{New: func() any { return new([]block) }}

// Records returns an iterator over the batch's records, in order. Their keys and data may be kept.
func (b *Batch) Records() iter.Seq[StoredRecord] {
	return func(yield func(StoredRecord) bool) {
		for i := range b.blocks {
			in := &b.blocks[i]
			r := StoredRecord{
				Sequence:  stream.Sequence{CreatedSec: b.shard.createdSec, ArrivedSec: in.arrivedMs / 1000, Shard: b.shard.index},
				ArrivedMs: in.arrivedMs, Encrypted: in.encrypted,
			}
			for c := in.records.Cursor(); c.Position < in.last; {
				r.PartitionKey, r.Data = c.Next()
				if r.Sequence.Position = c.Position; c.Position >= in.first && !yield(r) {
					return
				}
			}
		}
	}
}

// Len returns the number of records in the batch.
func (b *Batch) Len() int {
	n := 0
	for i := range b.blocks {
		n += int(b.blocks[i].last - b.blocks[i].first + 1)
	}
	return n
}

// parse verifies the blocks of one message and adds them to the batch. It returns their expanded size,
// which is what credit counts.
func (b *Batch) parse(blocks []wire.Block, borrows bool) (bytes int, err error) {
	if borrows && len(blocks) > 0 {
		b.list = blockLists.Get().(*[]block)
		b.blocks = (*b.list)[:0]
	} else {
		b.blocks = make([]block, 0, len(blocks))
	}
	for i := range blocks {
		parsed, err := stream.ParseCompressedBlock(blocks[i].Encoded)
		if err != nil {
			return 0, errCorrupt(err)
		}
		if bytes += parsed.ExpandedSize(); bytes > maxReceive {
			return 0, stream.Errorf(stream.CodeCorrupt, "received blocks that expand to more than the limit of %d bytes", maxReceive)
		}
		h := parsed.Header()
		if first, last := max(blocks[i].First, h.First), min(blocks[i].Last, parsed.Last()); first <= last {
			b.blocks = append(b.blocks, block{encoded: parsed, first: first, last: last, arrivedMs: h.ArrivedMs, encrypted: parsed.Encrypted()})
		}
	}
	return bytes, nil
}

func errCorrupt(err error) error {
	return stream.Wrap(stream.CodeCorrupt, err, "received a corrupt block")
}

// open expands and verifies the records, into one buffer from the arena. With a nil arena they may be kept.
func (b *Batch) open(a *borrow.Arena) (err error) {
	if b.opened {
		return nil
	}
	size, aliased := 0, false
	for i := range b.blocks {
		size, aliased = size+borrow.BodySize(b.blocks[i].encoded), aliased || !b.blocks[i].encoded.Compressed()
	}
	memory := a.Bytes(size)
	for i := range b.blocks {
		one := &b.blocks[i]
		n := borrow.BodySize(one.encoded)
		if one.records, err = borrow.Open(memory[:n:n], one.encoded); err != nil {
			return errCorrupt(err)
		}
		one.encoded, memory = stream.Block{}, memory[n:]
	}
	if b.opened = true; b.buffer != nil && !aliased {
		borrow.Return(b.buffer)
	}
	if a == nil || !aliased {
		b.buffer = nil
	}
	if a == nil {
		b.list = nil
	}
	return nil
}
