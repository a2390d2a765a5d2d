package delivery

import (
	"context"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// Source is the cluster as the engine needs it.
type Source interface {
	Groups
	Watcher
	// Subscribe reads a shard from a place on, as it grows.
	Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error)
}

// Groups share shards between engines and keep how far they have come. client.Client has
// the contract.
type Groups interface {
	Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error)
	Checkpoint(ctx context.Context, name, group, member string, marks []client.ShardCheckpoint) ([]error, error)
}

// Watcher waits for shards that nobody reads.
type Watcher interface {
	// Watch calls f once, in a goroutine of its own: when the shard has a record at next or behind,
	// is closed or gone, or when ctx ends. It may do so without a reason, too. It does not block.
	Watch(ctx context.Context, name, shard string, next stream.Position, f func())
}

// Record is a record of a stream. Its producer may have packed many into it.
type Record struct {
	Data         []byte
	PartitionKey string
	ArrivedMs    int64 // milliseconds since 1970
	Sequence     stream.Sequence
}

func (r *Record) position() stream.Position { return r.Sequence.Position }

// Reader reads a shard. One goroutine uses it. If it also has a method MillisBehind() int64, like the field
// of client.Batch, the last batch of a backlog is sent sooner.
type Reader interface {
	// Next waits for records. ended tells that the shard is closed and that was the rest.
	Next(ctx context.Context) (records []Record, ended bool, err error)
	// Position is where the reader goes on: nothing before it comes any more.
	Position() stream.Position
	Close()
}

// unread bounds the bytes that are on their way to a reader that does not take them.
const unread = 512 << 10

// FromClient is the cluster that a client speaks to, and whose shards w watches.
func FromClient(c *client.Client, w Watcher) Source { return cluster{c, w} }

type cluster struct {
	*client.Client
	Watcher
}

func (c cluster) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	s, err := c.Client.Subscribe(ctx, name, shard, from, client.WithCredit(unread))
	if err != nil {
		return nil, err
	}
	return &subscription{Subscription: s}, nil
}

type subscription struct {
	*client.Subscription
	behindMs int64
}

func (s *subscription) MillisBehind() int64 { return s.behindMs }

func (s *subscription) Next(ctx context.Context) ([]Record, bool, error) {
	b, err := s.Subscription.Next(ctx)
	if err != nil {
		return nil, false, err
	}
	s.behindMs = b.MillisBehind
	records := make([]Record, 0, b.Len())
	for r := range b.Records() {
		records = append(records, Record{Data: r.Data, PartitionKey: r.PartitionKey, ArrivedMs: r.ArrivedMs, Sequence: r.Sequence})
	}
	return records, b.Ended, nil
}
