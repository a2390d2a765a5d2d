package node_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// Without a lifecycle delay a change is complete when its call returns, whichever node is asked next.
func TestChangesAreCompleteOnReturn(t *testing.T) {
	t.Parallel()
	t.Run("one node", func(t *testing.T) {
		testnet.Simulate(t, func(t *testing.T) { changeEverything(t, testcluster.Start(t, broker.Config{})) })
	})
	t.Run("three nodes", func(t *testing.T) {
		testnet.Simulate(t, func(t *testing.T) { changeEverything(t, testcluster.StartCluster(t, 3)...) })
	})
}

func changeEverything(t *testing.T, nodes ...*testcluster.Node) {
	t.Helper()
	ctx := t.Context()
	must := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	stored := func(put func(context.Context, string, []broker.PutRecord) ([]broker.PutResult, error), name string) error {
		results, err := put(ctx, name, []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
		if err != nil {
			return err
		}
		return results[0].Err
	}
	for i, n := range nodes { // each round reuses the names that the one before it deleted
		b, other := n.Broker(), nodes[(i+1)%len(nodes)].Broker()
		changed := func(what string, shards int, err error) {
			t.Helper()
			must(what, err)
			must("put after "+what, stored(other.Put, "s"))
			if info, err := other.DescribeStream(ctx, "s"); err != nil || info.Status != broker.StatusActive || info.OpenShards != shards {
				t.Fatalf("after %s: %+v, %v", what, info, err)
			}
		}
		changed("create", 1, b.CreateStream(ctx, broker.StreamSpec{Name: "s", Shards: 1}))
		changed("split", 2, b.SplitShard(ctx, "s", stream.ShardName(0), stream.HashKey{Hi: 1 << 63}))
		changed("merge", 1, b.MergeShards(ctx, "s", stream.ShardName(1), stream.ShardName(2)))
		_, err := b.UpdateShardCount(ctx, "s", 2)
		changed("scale", 2, err)
		changed("retention", 2, b.SetRetention(ctx, "s", 48, broker.RetentionSet))
		changed("record size", 2, b.SetMaxRecordSize(ctx, "s", 2048))
		changed("mode", 2, b.SetStreamMode(ctx, "s", true, 0))

		reader := broker.Resource{Stream: "s", Consumer: "reader"}
		_, err = b.RegisterConsumer(ctx, "s", reader.Consumer, nil)
		must("register", err)
		sub, err := other.SubscribeConsumer(ctx, reader, stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		must("subscribe after register", err)
		sub.Close()
		must("deregister", b.DeregisterConsumer(ctx, reader))
		if info, err := other.DescribeConsumer(ctx, reader); stream.CodeOf(err) != stream.CodeNotFound {
			t.Fatalf("after deregister: %+v, %v", info, err)
		}

		for name, source := range map[string]string{"direct": "", "sourced": "s", "000000000000/channel-us-east-1/channel": "s"} {
			must("create "+name, b.CreateDelivery(ctx, broker.DeliverySpec{Name: name, Source: source, Definition: []byte("{}")}))
			if source == "" {
				must("put into "+name, stored(other.PutDelivery, name))
			}
			if d, err := other.DescribeDelivery(ctx, name); err != nil || d.Status != metadata.DeliveryActive {
				t.Fatalf("after creating %s: %v, %v", name, d.Status, err)
			}
			must("delete "+name, b.DeleteDelivery(ctx, name))
			if d, err := other.DescribeDelivery(ctx, name); stream.CodeOf(err) != stream.CodeNotFound {
				t.Fatalf("after deleting %s: %v, %v", name, d.Status, err)
			}
		}

		must(fmt.Sprint("delete through node ", i), b.DeleteStream(ctx, "s", false))
		if info, err := other.DescribeStream(ctx, "s"); stream.CodeOf(err) != stream.CodeNotFound {
			t.Fatalf("after delete: %+v, %v", info, err)
		}
	}
}
