package harness

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/client"
)

// Stream is a Runnel stream that is used over gRPC. It is a Target, and the Writer of all its callers,
// because the client combines their puts into shared messages.
type Stream struct {
	Client *client.Client
	Name   string
}

// Create creates the stream and waits until it is active.
func (s Stream) Create(ctx context.Context, shards int) error {
	err := s.Client.CreateStream(ctx, s.Name, client.StreamSpec{Shards: shards})
	if err == nil {
		_, err = s.Client.WaitActive(ctx, s.Name)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", s.Name, err)
	}
	return nil
}

// Writer returns s.
func (s Stream) Writer(context.Context, int) (Writer, error) { return s, nil }

// Put returns when the records are stored.
func (s Stream) Put(ctx context.Context, records []client.Record) (err error) {
	if len(records) == 1 {
		_, err = s.Client.Put(ctx, s.Name, records[0])
	} else {
		_, err = s.Client.PutMany(ctx, s.Name, records)
	}
	return err
}

// Flush does nothing.
func (s Stream) Flush(context.Context) error { return nil }

// ReadMode is the way to read a shard.
type ReadMode bool

// The read modes.
const (
	Poll      ReadMode = false
	Subscribe ReadMode = true
)

// ReadAll reads all shards concurrently, from their oldest records to their newest.
func (s Stream) ReadAll(ctx context.Context, mode ReadMode) (Tally, error) {
	shards, err := s.Client.ListShards(ctx, s.Name, client.ShardFilter{})
	if err != nil {
		return Tally{}, err
	}
	return Concurrently(ctx, len(shards), func(ctx context.Context, i int) (Tally, error) { return s.ReadShard(ctx, shards[i].ID, mode) })
}

// ReadShard reads one shard from its oldest record to its newest.
func (s Stream) ReadShard(ctx context.Context, shard string, mode ReadMode) (read Tally, err error) {
	if mode == Poll {
		for r, err := range s.Client.ReadShard(ctx, s.Name, shard, client.Horizon()) {
			if err != nil {
				return read, err
			}
			read.CountKeyed(len(r.PartitionKey), r.Data)
		}
		return read, nil
	}
	sub, err := s.Client.Subscribe(ctx, s.Name, shard, client.Horizon(), client.WithIdle())
	if err != nil {
		return read, err
	}
	defer sub.Close()
	for {
		b, err := sub.Borrow(ctx)
		if err != nil {
			return read, err
		}
		for r := range b.All() {
			read.CountKeyed(len(r.PartitionKey), r.Data)
		}
		if b.MillisBehind == 0 {
			return read, nil
		}
	}
}
