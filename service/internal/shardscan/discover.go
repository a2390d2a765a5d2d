package shardscan

import (
	"context"
	"iter"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Readable returns the shards that can have records. It leaves out those that a reshard has only planned.
func Readable(s *metadata.Stream) iter.Seq[*metadata.Shard] {
	return func(yield func(*metadata.Shard) bool) {
		for _, sh := range s.Shards() {
			if sh.Phase != metadata.Planned && !yield(sh) {
				return
			}
		}
	}
}

// Find returns a stream, even if it was just created or resharded through another node.
func Find(ctx context.Context, b *broker.Broker, name string) (*metadata.Stream, error) {
	if err := b.Cluster().ReadBarrier(ctx); err != nil {
		return nil, err
	}
	meta, ok := b.Cluster().Metadata().Stream(name)
	if !ok {
		return nil, stream.Errorf(stream.CodeNotFound, "stream %s not found", name)
	}
	return meta, nil
}

// Locate returns the position at which a read of a shard would begin, and charges no quota. Only the
// broker can resolve the foreign sequence numbers of a copied stream.
func Locate(ctx context.Context, b *broker.Broker, name string, shard uint32, from stream.From) (stream.Position, error) {
	s, err := b.Subscribe(ctx, name, stream.ShardName(shard), from)
	if err != nil {
		return 0, err
	}
	defer s.Close()
	return s.Idle().Next, nil
}
