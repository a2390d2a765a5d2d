package service_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// The other tests of package resource use one node.
func TestEveryNodeWatchesResources(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var collections, seen sync.Map // by node
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) {
			cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
				c := resource.New(env, resource.Definition[int]{Partition: "numbers", Kind: "n", Watched: true})
				collections.Store(env.NodeID, c)
				return funcs{run: func(ctx context.Context) error {
					c.Watch(ctx, func(all []*int) { seen.Store(env.NodeID, *all[0]) })
					return nil
				}}
			})
		})
		value := 0
		write := func(through *testcluster.Node, watchers []*testcluster.Node) {
			t.Helper()
			value++
			c, _ := collections.Load(through.ID())
			testenv.Eventually(t, "a write", func() bool {
				_, err := c.(resource.Collection[int]).Update(t.Context(), stream.Realm{}, "a", func(n *int) error { *n = value; return nil })
				if stream.CodeOf(err) == stream.CodeNotFound {
					_, err = c.(resource.Collection[int]).Create(t.Context(), stream.Realm{}, "a", &value)
				}
				return err == nil
			})
			time.Sleep(500 * time.Millisecond) // too short for polling to explain every result
			for _, n := range watchers {
				if got, _ := seen.Load(n.ID()); got != value {
					t.Fatalf("node %s has seen %v, want %d", n.ID(), got, value)
				}
			}
		}
		for _, n := range nodes {
			write(n, nodes)
		}

		at := slices.IndexFunc(nodes, func(n *testcluster.Node) bool { return n.KV().Leads("numbers") })
		leader, others := nodes[at], slices.Delete(slices.Clone(nodes), at, at+1)
		leader.Stop()
		write(others[0], others)
		leader.Restart()
		testenv.Eventually(t, "the restarted node to see the change that it missed", func() bool {
			got, _ := seen.Load(leader.ID())
			return got == value
		})
	})
}
