package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// Single records of several callers share a forwarded message, with and without an SDK's headers.
func TestRetriesThroughOtherNodesAreStoredOnce(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "s", 6)
		const callers = 60
		var all sync.WaitGroup
		for caller := range callers {
			records := make([]broker.PutRecord, 1+caller%4/3*40)
			for i := range records {
				records[i] = broker.PutRecord{PartitionKey: fmt.Sprint(caller, i), Data: fmt.Appendf(nil, "%d %d", caller, i)}
			}
			all.Go(func() {
				if caller%5 == 0 {
					if _, err := c.nodes[0].Broker().Put(ctx, "s", records); err != nil {
						t.Error(err)
					}
					return
				}
				var first []broker.PutResult
				for i, n := range c.nodes {
					results, err := n.Broker().Put(invocation.WithAttempt(ctx, &invocation.Attempt{ID: "id", Number: uint16(i + 1)}), "s", records)
					if i == 0 {
						first = results
					}
					same := func(a, b broker.PutResult) bool {
						return a.Err == nil && a.Sequence == b.Sequence && a.Repeated == (i > 0)
					}
					if err != nil || !slices.EqualFunc(results, first, same) {
						t.Errorf("attempt %d returns %v, %v after %v", i+1, results, err, first)
					}
				}
			})
		}
		all.Wait()
		got := c.read(ctx, 0, "s")
		if want := callers + callers/4*40; len(got) != want {
			t.Errorf("%d different records are stored, want %d", len(got), want)
		}
		for data, times := range got {
			if times != 1 {
				t.Errorf("record %q is stored %d times", data, times)
			}
		}
	})
}

func TestClientsCannotNameSDKCalls(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(_ int, cfg *Config) { cfg.GRPC = testnet.Listen(t) })
		ctx, cancel := context.WithTimeout(testTime(t), 10*time.Second)
		defer cancel()
		c.create(ctx, "s", 1)
		forged := invocation.WithCall(ctx, &invocation.Call{Attempt: 2, Indexes: []uint16{0}, Repeated: []bool{false}})
		_, err := c.client(c.nodes[0].cfg.GRPC.Addr().String()).Put(forged, "s", client.Record{PartitionKey: "k"})
		if stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("a put with the field of forwarding nodes: %v", err)
		}
	})
}

func TestShortRetryWindowIsReported(t *testing.T) {
	t.Parallel()
	for s, want := range map[invocation.Stats]int{{}: 0, {Enabled: true, WindowMs: 120_000}: 0, {Enabled: true, WindowMs: 119_000}: 1} {
		if got := retryConditions(s); len(got) != want {
			t.Errorf("%+v gives %v", s, got)
		}
	}
}
