package client_test

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// The client abandons a silent node after 3 s and cannot know then whether the put was stored.
// So a node without a leader must reject the put before that, which the client can retry safely.
func TestPutWithoutALeaderIsRejectedBeforeTheClientGivesUp(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		trio := startCluster(t)
		trio.handOver(t.Context(), trio.nodes[0])
		c := trio.nodes[1].Client(t, client.WithGivenNodes(), client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Second, Max: time.Second}))
		record := client.Record{PartitionKey: "k", Data: []byte("x")}
		if _, err := c.Put(t.Context(), "s", record); err != nil {
			t.Fatal(err)
		}
		trio.nodes[2].Stop()
		trio.nodes[0].Stop()
		// The stopping leader may have handed the shard to the last node. Until its lease ends, that node
		// appends puts to its log, and their outcome really is unknown.
		testenv.Eventually(t, "the last node does not lead the shard", func() bool {
			_, leaders := trio.nodes[1].Broker().Route(t.Context(), "s")
			return len(leaders) == 1 && leaders[0] != trio.nodes[1].ID()
		})

		begun := time.Now()
		_, err := c.Put(t.Context(), "s", record)
		if took := time.Since(begun); stream.CodeOf(err) != stream.CodeUnavailable || took >= 3*time.Second {
			t.Errorf("got %v after %v, want a retryable error within 3 s", err, took)
		}
	})
}
