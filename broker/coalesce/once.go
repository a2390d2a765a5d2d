package coalesce

import (
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// onceID is a producer of batches that are stored once, in one shard.
type onceID struct {
	shard    stream.ShardID
	producer stream.ProducerID
}

var errUnderWay = stream.Errorf(stream.CodeUnavailable, "the producer already has a batch in flight for this shard")

var errMayBeCopied = stream.Errorf(stream.CodeForgotten, "the batch is older than the stream's promotion; it may have been stored at the former source and copied")

// known answers a batch that is stored once if it need not be stored. What is in flight
// is not known yet: who put it again asks again. Under the lock, and after the shard has said
// why it takes no records, if so: what was stored before it was closed is then found.
func (c *Coalescer) known(k *call, b *Batch, why error) bool {
	if why != nil && planted.On(planted.ForgottenAtEnd) {
		return false
	}
	if _, flies := c.once[onceID{b.Shard, b.Once.Producer}]; flies {
		k.refuseBatch(len(b.Records), errUnderWay)
		return true
	}
	at, stored, err := c.cfg.Machine.FindOnce(b.Shard, b.Once, len(b.Records))
	switch {
	case err != nil:
		k.refuseBatch(len(b.Records), err)
	case stored:
		k.settle(Span{Count: len(b.Records), First: at.First, ArrivedMs: at.ArrivedMs})
	case b.Once.Age != 0 && c.cfg.Machine.MayBeCopied(b.Shard, b.Once, c.clock.NowMs()):
		k.refuseBatch(len(b.Records), errMayBeCopied)
	default:
		return false
	}
	return true
}

// settle answers a batch without storing it.
func (k *call) settle(s Span) {
	k.results[k.batch].Spans = append(k.results[k.batch].Spans, s)
	k.batch++
	k.skipEmpty()
}

// wholly is room for a batch that may not be parted: for all of it, which an empty entry
// has, or for nothing. What is taken is in flight.
func (c *Coalescer) wholly(b *Batch, n, size int) (records, bytes int) {
	if n < len(b.Records) && !planted.On(planted.OnceParted) {
		if c.filler.size > 0 {
			return 0, 0
		}
		for _, r := range b.Records[n:] {
			size += r.Size() + stream.BlockRecordOverhead
		}
	}
	if b.Once != nil {
		c.once[onceID{b.Shard, b.Once.Producer}] = struct{}{}
	}
	if planted.On(planted.OnceParted) {
		return n, size
	}
	return len(b.Records), size
}

// onceParts tells Apply which records of an entry are stored once.
func onceParts(f *flight, blocks []block) []shardlog.OncePart {
	if len(f.once) == 0 {
		return nil
	}
	var parts []shardlog.OncePart
	for i := range blocks {
		from := uint32(0)
		for p := range f.piecesOf(&blocks[i]) {
			if p.once != nil {
				parts = append(parts, shardlog.OncePart{
					Block: uint32(i), From: from, Count: uint32(p.count),
					Producer: p.once.Producer, Epoch: p.once.Epoch, Sequence: p.once.Sequence,
				})
			}
			from += uint32(p.count)
		}
	}
	return parts
}
