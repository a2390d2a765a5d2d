package client_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

func TestPutsToDifferentStreamsOverlap(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		const streams, putTime = 8, 500 * time.Millisecond
		c := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
			cfg.Refuse = func(call string) error {
				if call == "Put" {
					time.Sleep(putTime)
				}
				return nil
			}
		}).Client(t)
		for i := range streams {
			testcluster.Create(t, c, fmt.Sprint("s", i), 1)
		}
		var puts sync.WaitGroup
		began := time.Now()
		for i := range 2 * streams {
			puts.Go(func() {
				if _, err := c.Put(t.Context(), fmt.Sprint("s", i/2), client.Record{PartitionKey: "k", Data: []byte("x")}); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Millisecond) // so that each stream's second put is queued ahead of the next stream's first
		}
		puts.Wait()
		if took := time.Since(began); took >= 3*putTime {
			t.Errorf("two puts to each stream took %v of simulated time, want two rounds of %v", took, putTime)
		}
	})
}
