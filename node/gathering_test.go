package node

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/storage"
)

// Who says that it is a member, and is in no cluster, does not get what is for that
// member.
func TestAddressOfMemberIsItsOwn(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		member := c.nodes[1].ID()
		if _, err := (lobby{n: c.nodes[0]}).Hello(t.Context(), &nodev1.HelloRequest{From: &nodev1.Greeting{Node: member, Start: c.nodes[1].start, Address: "elsewhere:1"}}); err != nil {
			t.Fatal(err)
		}
		if at := c.nodes[0].peers.Known()[member]; at == "elsewhere:1" {
			t.Error("a stranger has taken the place of a member")
		}
	})
}

// A node that only joins neither counts for the founding nor stands in its way.
func TestWhoJoinsDoesNotFound(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(i int, cfg *Config) {
			cfg.Expect = 2
			if i == 1 {
				cfg.Expect = 0
			}
		})
		for i, n := range c.nodes {
			if m := n.known(); m.cluster == "" || m.cluster != c.nodes[0].known().cluster || i == 1 && m.founder {
				t.Errorf("node %d: %+v", i, m)
			}
		}
	})
}

// A node that is told of two clusters joins neither.
func TestTwoClustersAreAMistake(t *testing.T) {
	t.Parallel()
	met := map[string]*nodev1.Greeting{"a": {Cluster: "1"}, "b": {}, "c": {Cluster: "1"}}
	if by, err := theCluster(met); err != nil || by.GetCluster() != "1" {
		t.Errorf("%v, %v", by, err)
	}
	met["d"] = &nodev1.Greeting{Cluster: "2"}
	if _, err := theCluster(met); !errors.Is(err, ErrOtherCluster) {
		t.Error(err)
	}
}

// A node that comes to join while a majority is down waits, says why, and so does the
// member that it asks. Nothing has changed then on either side: it joins later as if new.
func TestNodeThatJoinsWithoutAMajorityWaits(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var member, newcomer lines
		c := startTrio(t, func(i int, cfg *Config) {
			if i == 0 {
				cfg.Logger = slog.New(slog.NewTextHandler(&member, nil))
			}
		})
		ctx := testTime(t)
		var others sync.WaitGroup
		for _, i := range []int{1, 2} {
			others.Go(func() { c.close(i) })
		}
		others.Wait()
		testenv.Eventually(t, "the member misses the majority", func() bool { return c.nodes[0].Broker().MetadataLeader() == "" })

		disk := storage.NewCrashableMem()
		begin := func(ctx context.Context) (*Node, error) {
			cfg := peerConfig(t, disk, testnet.Listen(t), c.addrs[0])
			cfg.Logger = slog.New(slog.NewTextHandler(&newcomer, nil))
			return Start(ctx, cfg)
		}
		waiting, giveUp := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() {
			_, err := begin(waiting)
			ended <- err
		}()
		testenv.Eventually(t, "both say why", func() bool {
			const why = "a majority of its nodes must be running"
			return newcomer.have("is not responding yet") && newcomer.have(why) && member.have("a node could not join") && member.have(why)
		})
		giveUp()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the start ended with %v", err)
		}
		if n := len(c.nodes[0].Broker().Topology().Nodes); n != 3 {
			t.Errorf("the cluster has %d nodes", n)
		}
		store, err := storage.Open(storage.Config{Dir: StoreDir("data"), FS: disk})
		if err != nil {
			t.Fatal(err)
		}
		_, cluster, err := Known(store)
		if err := errors.Join(err, store.Close()); err != nil || cluster != "" {
			t.Errorf("the node takes itself for a member of cluster %q, %v", cluster, err)
		}

		back := make(chan error, 2)
		for _, i := range []int{1, 2} {
			l := c.listen(i)
			go func() { back <- c.start(i, l) }()
		}
		if err := errors.Join(<-back, <-back); err != nil {
			t.Fatal(err)
		}
		n, err := begin(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(n.Ready(ctx), n.Close(ctx)); err != nil {
			t.Error(err)
		}
	})
}
