package broker

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// outboxReadBytes is how much Outbox.Read returns at most, unless one block is larger.
const outboxReadBytes = 1 << 20

// Outbox gives the key-value store's relay access to streams. It implements kv.Streams, which
// documents the methods. Puts count against shard quotas; the other calls count against none.
type Outbox struct{ b *Broker }

// Outbox returns the broker as the target of the key-value store's outboxes.
func (b *Broker) Outbox() Outbox { return Outbox{b} }

// Route implements kv.Streams.
func (o Outbox) Route(name string, partitionKeys []string) (stream.StreamID, []uint32, error) {
	s, ok := o.b.Cluster().Metadata().Stream(name)
	if !ok || s.Status == metadata.Creating || s.Status == metadata.Deleting {
		return 0, nil, stream.Errorf(stream.CodeNotFound, "stream %s does not exist or is not active", name)
	}
	shards := make([]uint32, len(partitionKeys))
	for i, k := range partitionKeys {
		shards[i] = s.OpenShards()[s.Route(stream.HashOf(k))].ID.Index
	}
	return s.ID, shards, nil
}

// PutOnce implements kv.Streams.
func (o Outbox) PutOnce(ctx context.Context, name string, once stream.Once, records []stream.Record) (stream.Position, error) {
	puts := make([]PutRecord, len(records))
	for i, r := range records {
		puts[i] = PutRecord{PartitionKey: r.PartitionKey, Data: r.Data}
	}
	results, err := o.b.PutOnce(ctx, name, once, puts)
	if err != nil {
		return 0, err
	}
	last := results[len(results)-1] // all records share one fate
	if last.Err != nil {
		return 0, last.Err
	}
	return last.Sequence.Position + 1, nil
}

// End implements kv.Streams.
func (o Outbox) End(ctx context.Context, name string, shard uint32) (stream.StreamID, stream.Position, error) {
	s, err := o.b.Subscribe(ctx, name, stream.ShardName(shard), From{Kind: Latest})
	if err != nil {
		return 0, 0, err
	}
	defer s.Close()
	at := s.Idle()
	return at.Shard.ID.Stream, at.Next, nil
}

// Read implements kv.Streams. A subscription returns whole blocks, and a block holds whole batches.
func (o Outbox) Read(ctx context.Context, name string, shard uint32, from stream.Position) ([]stream.Record, stream.Position, error) {
	s, err := o.b.Subscribe(ctx, name, stream.ShardName(shard), From{Kind: AtPosition, Position: from})
	if err == nil {
		defer s.Close()
		err = ctx.Err()
	}
	if err != nil {
		return nil, 0, err
	}
	noWait, cancel := context.WithCancel(ctx)
	cancel() // Next then returns what is there, or the context's own error if there is nothing
	event, err := s.Next(noWait, outboxReadBytes)
	if _, failed := errors.AsType[*stream.Error](err); !failed && errors.Is(err, context.Canceled) {
		return nil, from, nil
	}
	if err != nil {
		return nil, 0, err
	}
	var records []stream.Record
	for _, r := range event.Records() {
		records = append(records, r)
	}
	return records, event.Next, nil
}
