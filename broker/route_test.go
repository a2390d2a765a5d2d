package broker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
)

func TestRouteFindsTheNewLeaderOfAGroupWithoutALocalReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c simcluster.Cluster
		defer c.Close()
		register := func(*simcluster.Process, *cluster.Cluster) simcluster.App { return noApp{} }
		if err := c.Form(1, simcluster.Config{Size: 4, DataGroups: 4, Register: register}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		b := c.At(0).Broker
		if err := b.CreateStream(t.Context(), broker.StreamSpec{Name: "s", Shards: 4}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		shards, before := b.Route(t.Context(), "s")
		i := slices.IndexFunc(shards, func(sh *metadata.Shard) bool { return b.Cluster().Replica(sh.Group) == nil })
		old := c.At(slices.IndexFunc(c.Nodes, func(n *simcluster.Node) bool { return n.ID == before[i] })).Broker.Cluster().Raft(shards[i].Group)
		time.Sleep(time.Second)
		if err := old.Transfer(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Millisecond)
		if _, after := b.Route(t.Context(), "s"); after[i] != old.LeaderID() {
			t.Errorf("the route names %s, but %s leads", after[i], old.LeaderID())
		}
	})
}
