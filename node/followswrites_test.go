package node_test

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func TestOnlyASubscriberNearCurrentWritesFollowsThem(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		c := n.Client(t)
		testcluster.Create(t, c, "s", 1)
		sub, err := n.Broker().Subscribe(t.Context(), "s", stream.ShardName(0), broker.From{Kind: stream.TrimHorizon})
		if err != nil {
			t.Fatal(err)
		}
		defer sub.Close()
		for _, step := range []struct {
			seconds      int
			writes, want bool
		}{{3, true, true}, {3, false, false}, {30, true, false}} {
			for range 4 * step.seconds {
				if time.Sleep(time.Second / 4); step.writes {
					if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k"}); err != nil {
						t.Fatal(err)
					}
				}
			}
			if sub.FollowsWrites() != step.want {
				t.Errorf("wrong result after %+v", step)
			}
		}
	})
}
