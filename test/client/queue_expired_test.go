package client_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// queueVisit runs a worker through each node for ten seconds. It returns the data that they handled, and
// how many reports each got.
func queueVisit(t *testing.T, nodes []*testcluster.Node, name string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var mu sync.Mutex
	var handled []string
	var workers sync.WaitGroup
	reports := make([]int, len(nodes))
	for i, n := range nodes {
		q := queue.New(n.Client(t, client.WithGivenNodes()), name)
		workers.Go(func() {
			err := q.Work(ctx, func(_ context.Context, r queue.Record) error {
				mu.Lock()
				defer mu.Unlock()
				handled = append(handled, string(r.Data))
				return nil
			}, queue.OnExpired(func(e client.Expired) {
				if reports[i]++; e.Stream != "s" || !e.Certain || e.From >= e.Next {
					t.Errorf("report: %+v", e)
				}
			}))
			if err != nil {
				t.Error(err)
			}
		})
	}
	workers.Wait()
	slices.Sort(handled)
	return fmt.Sprint(handled, reports)
}

func TestOnExpiredReachesEveryWorker(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var ahead atomic.Int64
		nodes := testcluster.StartCluster(t, 3, func(c *node.Config) {
			elapsed := testnet.Elapsed(t)
			c.Broker = c.Broker.WithClock(
				func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) },
				func() time.Duration { return elapsed() + time.Duration(ahead.Load()) })
		})
		f := newFixture(t, nodes[0])
		expire := func() {
			ahead.Add(int64(25 * time.Hour))
			time.Sleep(70 * time.Second) // the earlier reports are dropped
		}
		expect := func(when, name, want string) {
			t.Helper()
			if got := queueVisit(t, nodes, name); got != want {
				t.Errorf("%s: got %s, want %s", when, got, want)
			}
		}
		f.putData([]byte("missed"))
		expire()
		f.putData([]byte("a"))
		expect("before the first delivery", "q", "[a] [1 1 1]")
		f.must(errorOf(queue.Create(f.ctx, f.c, "new", queue.Spec{Stream: "s", From: new(client.Horizon())})))
		expect("a queue that is newer than the loss", "new", "[a] [0 0 0]")
		f.putData([]byte("missed"))
		expire()
		expect("without a later record", "q", "[] [1 1 1]")
	})
}
