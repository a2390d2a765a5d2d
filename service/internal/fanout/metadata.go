package fanout

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
)

// callBarrier brings a node's metadata up to date. It is named for streams, because every node serves it.
const callBarrier broker.ServiceCall[cluster.Empty, cluster.Empty] = "streams.read-barrier"

// ServeMetadata makes a node answer AwaitMetadata.
func ServeMetadata(b *broker.Broker) {
	callBarrier.Handle(b, func(ctx context.Context, none cluster.Empty) (cluster.Empty, error) {
		return none, b.Cluster().ReadBarrier(ctx)
	})
}

// AwaitMetadata waits until the nodes have applied every committed change of the metadata. It ignores
// nodes that do not respond within the timeout, because they catch up by themselves.
func AwaitMetadata(ctx context.Context, b *broker.Broker, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	Ask(ctx, Nodes(b.Cluster()), func(node string) (cluster.Empty, error) {
		return callBarrier.At(ctx, b, node, cluster.Empty{})
	})
}
