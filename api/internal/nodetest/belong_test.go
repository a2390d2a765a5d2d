package nodetest

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// A node does nothing that is meant for another cluster.
func TestCallsForAnotherCluster(t *testing.T) {
	conn, err := grpc.NewClient(testcluster.Start(t, broker.Config{}).Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	ctx := metadata.AppendToOutgoingContext(t.Context(), wire.MeantFor, "another")
	_, err = runnelv1.NewStreamServiceClient(conn).CreateStream(ctx, &runnelv1.CreateStreamRequest{Name: "s", Shards: 1})
	if stream.CodeOf(wire.FromStatus(err)) != stream.CodeUnavailable {
		t.Errorf("a call: %v", err)
	}
	puts, err := runnelv1.NewRecordServiceClient(conn).PutStream(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_, err = puts.Recv()
	if stream.CodeOf(wire.FromStatus(err)) != stream.CodeUnavailable || len(puts.Trailer().Get(wire.MeantFor)) != 1 || puts.Trailer().Get(wire.PutsRead)[0] != "0" {
		t.Errorf("a put stream: %v, %v", err, puts.Trailer())
	}
	if _, err := runnelv1.NewStreamServiceClient(conn).ListStreams(context.WithoutCancel(t.Context()), &runnelv1.ListStreamsRequest{}); err != nil {
		t.Errorf("a call that is for nobody in particular: %v", err)
	}
}
