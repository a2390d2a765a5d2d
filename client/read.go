package client

import (
	"context"
	"iter"

	"github.com/runnel-io/runnel/internal/lib/frames"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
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
	next   stream.Position // where to read on; 0: unknown
}

// shardOf is what makes sequence numbers of positions.
type shardOf struct {
	createdSec int64
	index      uint32
}

type block struct {
	stream.Block
	first, last stream.Position
}

// Records returns an iterator over the batch's records, in order.
func (b *Batch) Records() iter.Seq[StoredRecord] {
	return func(yield func(StoredRecord) bool) {
		for i := range b.blocks {
			if !b.blocks[i].yield(b.shard, yield) {
				return
			}
		}
	}
}

func (b *block) yield(of shardOf, yield func(StoredRecord) bool) bool {
	arrived := b.Header().ArrivedMs
	for p, r := range b.From(b.first) {
		if p > b.last {
			break
		}
		ok := yield(StoredRecord{
			Sequence:     stream.Sequence{CreatedSec: of.createdSec, Position: p, ArrivedSec: arrived / 1000, Shard: of.index},
			PartitionKey: r.PartitionKey, Data: r.Data, ArrivedMs: arrived, Encrypted: b.Encrypted(),
		})
		if !ok {
			return false
		}
	}
	return true
}

// Len returns the number of records in the batch.
func (b *Batch) Len() int {
	n := 0
	for i := range b.blocks {
		n += int(b.blocks[i].last - b.blocks[i].first + 1)
	}
	return n
}

// parseBlocks verifies and expands the blocks of one message, and returns their expanded size, which
// is what credit counts. It expands nothing before it has checked the size that all of them claim.
func parseBlocks(ms []*runnelv1.Block) (blocks []block, bytes int, err error) {
	blocks = make([]block, 0, len(ms))
	for _, m := range ms {
		parsed, err := stream.ParseCompressedBlock(m.GetEncoded())
		if err != nil {
			return nil, 0, stream.Wrap(stream.CodeCorrupt, err, "received a corrupt block")
		}
		if bytes += parsed.ExpandedSize(); bytes > maxReceive {
			return nil, 0, stream.Errorf(stream.CodeCorrupt, "received blocks that expand to more than the limit of %d bytes", maxReceive)
		}
		b := block{
			Block: parsed,
			first: max(stream.Position(m.GetFirst()), parsed.Header().First),
			last:  min(stream.Position(m.GetLast()), parsed.Last()),
		}
		if b.first <= b.last {
			blocks = append(blocks, b)
		}
	}
	for i := range blocks {
		if blocks[i].Block, err = blocks[i].Expand(frames.Expand); err != nil {
			return nil, 0, stream.Wrap(stream.CodeCorrupt, err, "received a corrupt block")
		}
	}
	return blocks, bytes, nil
}

// Iterator returns a shard iterator for use with Read. It expires after five minutes.
func (c *Client) Iterator(ctx context.Context, name, shard string, from From) (string, error) {
	var token string
	at := cursor{placeOf(name, shard), from != Latest()}
	err := c.lookAt(ctx, at, func(ctx context.Context, at runnelv1.RecordServiceClient) error {
		resp, err := at.GetIterator(ctx, &runnelv1.GetIteratorRequest{Stream: name, Shard: shard, From: from.message()})
		token = resp.GetIterator()
		return err
	})
	c.places.remember(token, at)
	return token, err
}

// Read reads up to limit records; 0 means as many as fit in one response. It returns the next
// iterator, or "" at the end of a closed shard. Like GetRecords in Kinesis, it counts against the
// shard's read quota. To read a shard continuously, use Subscribe.
//
// A client sends at most 64 reads at a time for iterators that have not caught up. The others wait
// their turn, and do not time out by default as long as the reads before them get responses.
func (c *Client) Read(ctx context.Context, iterator string, limit int) (batch *Batch, next string, err error) {
	var resp *runnelv1.ReadRecordsResponse
	at := c.places.of(iterator)
	err = c.lookAt(ctx, at, func(ctx context.Context, at runnelv1.RecordServiceClient) (err error) {
		resp, err = at.ReadRecords(ctx, &runnelv1.ReadRecordsRequest{Iterator: iterator, Limit: count(limit), AcceptCompressed: true, AcceptVector: true})
		return err
	})
	if err != nil {
		return nil, "", err
	}
	if resp.GetForwarded() {
		c.routing.forwarded(at.place)
	}
	blocks, _, err := parseBlocks(resp.GetBlocks())
	if err != nil {
		return nil, "", err
	}
	c.places.forget(iterator)
	c.places.remember(resp.GetNextIterator(), cursor{at.place, resp.GetMillisBehind() > 0})
	return &Batch{
		Shard: stream.ShardName(resp.GetShard()), MillisBehind: resp.GetMillisBehind(), Stale: resp.GetStale(),
		Ended: resp.GetNextIterator() == "", Children: children(resp.GetChildren()),
		shard: shardOf{resp.GetCreatedSec(), resp.GetShard()}, blocks: blocks,
	}, resp.GetNextIterator(), nil
}

// ReadShard iterates over the records of a shard, starting at from, until it catches up or the
// shard ends. It waits when the shard's read quota is exhausted, and stops after yielding an error.
// If the shard has no leader, it yields the records that a replica has and then a
// stream.CodeUnavailable error, because newer records may exist.
func (c *Client) ReadShard(ctx context.Context, name, shard string, from From) iter.Seq2[StoredRecord, error] {
	return func(yield func(StoredRecord, error) bool) {
		token, err := c.Iterator(ctx, name, shard, from)
		for err == nil && token != "" {
			var b *Batch
			if b, token, err = c.readInTurn(ctx, token); err != nil {
				break
			}
			for r := range b.Records() {
				if !yield(r, nil) {
					return
				}
			}
			if b.MillisBehind == 0 {
				return
			}
			if b.Stale && len(b.blocks) == 0 {
				err = stream.Errorf(stream.CodeUnavailable, "the shard has no leader: there may be more records than were read")
			}
		}
		if err != nil {
			yield(StoredRecord{}, err)
		}
	}
}

// readInTurn reads when the shard's quota lets it.
func (c *Client) readInTurn(ctx context.Context, iterator string) (*Batch, string, error) {
	for n := 1; ; n++ {
		b, next, err := c.Read(ctx, iterator, 0)
		if err == nil || stream.CodeOf(err) != stream.CodeThroughputExceeded || !sleep(ctx, c.cfg.retry.pause(n)) {
			return b, next, err
		}
	}
}
