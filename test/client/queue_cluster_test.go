package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

func TestCallsMoveToTheQueuesNode(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
		defer cancel()
		nodes, clients := map[string]*testcluster.Node{}, map[string]*client.Client{}
		var c *client.Client
		for _, n := range testcluster.StartCluster(t, 3) {
			c = n.Client(t)
			nodes[n.Addr()], clients[n.Addr()] = n, c
		}
		if err := c.CreateStream(ctx, "s", client.StreamSpec{Mode: client.OnDemand}); err != nil {
			t.Fatal(err)
		}
		if _, err := queue.Create(ctx, c, "q", queue.Spec{Stream: "s"}); err != nil {
			t.Fatal(err)
		}

		var serving string
		allCallOneNode := func() error {
			called, forwarded := map[string]bool{}, false
			for _, c := range clients {
				var trailer metadata.MD
				var p peer.Peer
				if _, err := c.Queues().ReceiveQueueRecords(ctx, &runnelv1.ReceiveQueueRecordsRequest{Queue: "q"}, grpc.Trailer(&trailer), grpc.Peer(&p)); err != nil {
					return err
				}
				serving = p.Addr.String()
				called[serving], forwarded = true, forwarded || len(trailer[wire.QueueNode]) > 0
			}
			if forwarded || len(called) > 1 {
				return errors.New("calls are still forwarded")
			}
			return nil
		}
		testenv.EventuallyNoError(t, "all clients call the queue's node", allCallOneNode)
		nodes[serving].Stop()
		delete(clients, serving) // it may know no other node
		testenv.EventuallyNoError(t, "all clients call the queue's node", allCallOneNode)
	})
}
