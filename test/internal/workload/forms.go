package workload

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// CompressibleKey pads a partition key to the greatest length. The checker's data is random, but with such
// keys a batch shrinks enough to be stored compressed.
func CompressibleKey(key string) string { return fmt.Sprintf("%-256s", key) }

// CountBlocks reads a whole stream, and returns the forms in which its blocks are stored.
func CountBlocks(t testing.TB, endpoint, name string, opts ...client.Option) blockmix.Counts {
	t.Helper()
	counts := blockmix.Counts{}
	count := func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := invoke(ctx, method, req, reply, conn, opts...)
		read, _ := reply.(*runnelv1.ReadRecordsResponse)
		for _, b := range read.GetBlocks() {
			block, _ := stream.ParseCompressedBlock(b.GetEncoded()) // the client reports the error
			counts.Add(stream.ReadBlock{Block: block, First: stream.Position(b.GetFirst()), Last: stream.Position(b.GetLast())})
		}
		return err
	}
	c := Connect(t, endpoint, append(opts, client.WithDialOptions(grpc.WithChainUnaryInterceptor(count)))...)
	shards, err := c.ListShards(t.Context(), name, client.ShardFilter{})
	for _, shard := range shards {
		err = errors.Join(err, poll(t.Context(), c, name, shard.ID))
	}
	if err != nil {
		t.Fatal(err)
	}
	return counts
}

// poll calls Read until it has caught up.
func poll(ctx context.Context, c *client.Client, name, shard string) error {
	iterator, err := c.Iterator(ctx, name, shard, client.Horizon())
	for iterator != "" && err == nil {
		var b *client.Batch
		if b, iterator, err = c.Read(ctx, iterator, stream.MaxReadRecords); err == nil && b.MillisBehind == 0 {
			break
		}
	}
	return err
}
