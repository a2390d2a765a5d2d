package client_test

import (
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// A batch is known whichever way it comes again: over a put stream, or by the call that other
// languages make.
func TestPutOnceInEitherWay(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("s", 1)
	c := node.Client()
	records := []client.Record{{PartitionKey: "a", Data: []byte("1")}, {PartitionKey: "b", Data: []byte("2")}}
	once := stream.Once{Producer: stream.ProducerID{1, 2, 3}, Epoch: 1, Sequence: 1}
	first, err := c.PutOnce(t.Context(), "s", once, records)
	if err != nil || len(first) != 2 {
		t.Fatalf("%v, %v", first, err)
	}

	conn, err := grpc.NewClient(node.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	req := &runnelv1.PutRecordsRequest{
		Stream:  "s",
		Records: []*runnelv1.PutEntry{{PartitionKey: "a", Data: []byte("1")}, {PartitionKey: "b", Data: []byte("2")}},
		Once:    &runnelv1.Once{Producer: once.Producer[:], Epoch: 1, Sequence: 1, AgeMs: 10},
	}
	resp, err := runnelv1.NewRecordServiceClient(conn).PutRecords(t.Context(), req)
	if err != nil || len(resp.GetResults()) != 2 {
		t.Fatalf("%v, %v", resp, err)
	}
	for i, r := range resp.GetResults() {
		if got, want := r.GetSequence().GetPosition(), uint64(first[i].Sequence.Position); got != want {
			t.Errorf("record %d is at %d, and was at %d", i, got, want)
		}
	}

	for code, o := range map[stream.Code]stream.Once{
		stream.CodeFenced:     {Producer: once.Producer, Sequence: 2},
		stream.CodeForgotten:  {Producer: stream.ProducerID{9}, Sequence: 1, Age: 2 * time.Hour},
		stream.CodeNotFound:   {Producer: once.Producer, Epoch: 1, Sequence: 2, Shard: 5},
		stream.CodeValidation: {Sequence: 2},
	} {
		if _, err := c.PutOnce(t.Context(), "s", o, records); stream.CodeOf(err) != code {
			t.Errorf("%+v: %v, want %v", o, err, code)
		}
	}
}
