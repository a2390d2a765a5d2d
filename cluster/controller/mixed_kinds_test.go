package controller

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const otherKind = 1

// fleet is a cluster of several nodes on a simulated network, with two kinds of group.
type fleet struct {
	t     *testing.T
	net   *simnet.Net
	byID  sync.Map // node ID to *cluster.Cluster, for peer calls
	nodes []*Controller
}

func threeNodes(t *testing.T) *fleet {
	f := &fleet{t: t, net: simnet.New(rand.New(rand.NewPCG(1, 2)))}
	t.Cleanup(f.net.Close)
	for range 3 {
		f.add()
	}
	return f
}

// add starts a node and joins it. The first node bootstraps a cluster that expects three.
func (f *fleet) add() {
	t, id := f.t, fmt.Sprintf("%016x", len(f.nodes)+1)
	files, link := storage.NewCrashableMem(), f.net.Node(id)
	store, err := storage.Open(storage.Config{Dir: "data", FS: files, MemtableBytes: 512 << 10, BlockCacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	host, err := raftlog.NewHost(raftlog.Config{NodeID: id, Store: store, FS: files, Transport: link})
	if err != nil {
		t.Fatal(err)
	}
	link.Spool, link.Offer = host.Spool, host.Offer
	c := cluster.New(
		cluster.Config{Self: metadata.Node{ID: id}, Bootstrap: len(f.nodes) == 0, Expect: 3, DataGroups: 3},
		cluster.Deps{Store: store, Host: host, Metadata: metadata.New(metadata.Config{}), Peers: f.peers(link)},
	)
	t.Cleanup(func() {
		if err := errors.Join(c.Close(context.Background()), host.Close(context.Background()), store.Close()); err != nil {
			t.Error(err)
		}
	})
	for _, kind := range []uint8{metadata.KindShards, otherKind} {
		c.AddKind(cluster.Kind{ID: kind, NewMachine: func(group uint32) raftlog.StateMachine {
			return shardlog.New(shardlog.Config{Group: group, Store: store, Cache: tailcache.New(1 << 20)})
		}})
	}
	ctl := New(c)
	if err := c.Open(clustertest.Context(t)); err != nil {
		t.Fatal(err)
	}
	c.Go(func() { ctl.Run(c.Context()) })
	f.byID.Store(id, c)
	f.nodes = append(f.nodes, ctl)
	f.await("node "+id+" joins", func() error {
		_, err := f.nodes[0].cluster.Join(t.Context(), c.Self())
		return err
	})
}

func (f *fleet) peers(link *simnet.Node) clustertest.Peers {
	return func(ctx context.Context, node, name string, request []byte) ([]byte, error) {
		response := make(chan []byte, 1)
		err := link.Call(ctx, node, func(ctx context.Context) error {
			peer, ok := f.byID.Load(node)
			if !ok {
				return errors.New("the node is starting")
			}
			b, err := peer.(*cluster.Cluster).Serve(ctx, name, request)
			response <- b
			return err
		})
		if err == nil {
			return <-response, nil
		}
		if _, ok := errors.AsType[*stream.Error](err); ok {
			return nil, err
		}
		return nil, stream.Wrap(stream.CodeUnknownOutcome, err, "no response")
	}
}

// await retries check for ten minutes of simulated time.
func (f *fleet) await(what string, check func() error) {
	f.t.Helper()
	testenv.Within(f.t, 10*time.Minute, what, check)
}

// balanced returns an error unless the kind has that many groups, each with three voters on the
// active nodes and no replica elsewhere, and its replicas and leaders are spread evenly.
func (f *fleet) balanced(kind uint8, groups int, active []*Controller) error {
	ids := active[0].cluster.Groups(kind)
	if len(ids) != groups {
		return fmt.Errorf("kind %d has groups %v, want %d", kind, ids, groups)
	}
	replicas, leaders := make([]int, len(active)), make([]int, len(active))
	for _, id := range ids {
		copies, led := 0, false
		for _, ctl := range f.nodes {
			r, i := ctl.cluster.Replica(id), slices.Index(active, ctl)
			if r == nil {
				continue
			}
			if r.Kind != kind {
				f.t.Fatalf("group %d of kind %d was opened as kind %d", id, kind, r.Kind)
			}
			if i < 0 {
				return fmt.Errorf("group %d is still on node %s", id, ctl.cluster.NodeID())
			}
			copies++
			replicas[i]++
			if leads, _ := r.Raft.Leadership(); leads {
				leaders[i]++
				led = len(slices.DeleteFunc(slices.Clone(r.Raft.Members()), func(m raftlog.Member) bool { return !m.Voter })) == 3
			}
		}
		if copies != 3 || !led {
			return fmt.Errorf("group %d has %d replicas; led with three voters: %v", id, copies, led)
		}
	}
	if slices.Max(replicas)-slices.Min(replicas) > 1 || slices.Max(leaders)-slices.Min(leaders) > 1 {
		return fmt.Errorf("kind %d has replicas %v and leaders %v by node", kind, replicas, leaders)
	}
	return nil
}

func TestMixedKindsGrowBalanceAndDrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := threeNodes(t)
		f.await("the other kind gets groups", func() error {
			_, err := f.nodes[2].cluster.EnsureGroups(t.Context(), otherKind, 4)
			return err
		})
		awaitBalance := func(what string, shardGroups int, active []*Controller) {
			t.Helper()
			f.await(what, func() error {
				return errors.Join(f.balanced(metadata.KindShards, shardGroups, active), f.balanced(otherKind, 4, active))
			})
		}
		awaitBalance("three nodes", 3, f.nodes)

		f.add()
		awaitBalance("a fourth node joins", 4, f.nodes)
		if got, want := f.nodes[3].cluster.Groups(metadata.KindShards), []uint32{1, 2, 3, 8}; !slices.Equal(got, want) {
			t.Errorf("the groups for shards are %v, want %v", got, want)
		}

		for _, op := range []string{ChangeDrain, ChangeRemove} {
			f.await(op, func() error { return f.nodes[1].Change(t.Context(), Change{Op: op, Node: f.nodes[0].cluster.NodeID()}) })
			awaitBalance("after "+op, 4, f.nodes[1:])
		}
	})
}

// A group with two voters needs both. If it took writes, losing one node of three could make them unavailable.
func TestNewGroupsTakeWritesWithAllVoters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := threeNodes(t)
		c := f.nodes[0].cluster
		f.await("the cluster has formed", func() error { return c.Ready(t.Context()) })
		var groups []uint32
		f.await("the other kind gets groups", func() (err error) {
			groups, err = c.EnsureGroups(t.Context(), otherKind, 4)
			return err
		})
		for _, group := range groups {
			members, err := c.Members(t.Context(), c.Leader(t.Context(), group), group)
			if err != nil || len(members) != 3 || slices.ContainsFunc(members, func(m raftlog.Member) bool { return !m.Voter }) {
				t.Errorf("group %d takes writes with the members %+v: %v", group, members, err)
			}
		}
	})
}

func TestNewGroupsDoNotWaitForANodeThatIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := threeNodes(t)
		f.await("the cluster has formed", func() error { return f.balanced(metadata.KindShards, 3, f.nodes) })
		f.net.Isolate(f.nodes[2].cluster.NodeID(), simnet.Refused)
		time.Sleep(10 * time.Second) // for the elections
		if _, err := f.nodes[0].cluster.EnsureGroups(t.Context(), otherKind, 4); err != nil {
			t.Error(err)
		}
	})
}
