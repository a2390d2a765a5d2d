package client

import (
	"context"
	"iter"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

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
	batch = &Batch{
		Shard: stream.ShardName(resp.GetShard()), MillisBehind: resp.GetMillisBehind(), Stale: resp.GetStale(),
		Ended: resp.GetNextIterator() == "", Children: children(resp.GetChildren()), shard: shardOf{resp.GetCreatedSec(), resp.GetShard()},
	}
	var read wire.Push
	read.Set(&runnelv1.SubscribeBlocks{Blocks: resp.GetBlocks()})
	if _, err = batch.parse(read.Blocks, false); err == nil {
		err = batch.open(nil)
	}
	if err != nil {
		return nil, "", err
	}
	c.places.forget(iterator)
	c.places.remember(resp.GetNextIterator(), cursor{at.place, resp.GetMillisBehind() > 0})
	return batch, resp.GetNextIterator(), nil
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
