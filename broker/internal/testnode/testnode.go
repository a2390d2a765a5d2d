// Package testnode starts the lower layers of a broker, on which the tests of the write path, the
// read path and the coordinator build their own service.
package testnode

import (
	"context"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/throttle"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/controller"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// Config selects how a Node differs from a standalone node with one data group.
type Config struct {
	Cluster cluster.Config
	Control control.Config
	// Peers, if set, makes the node the only member of a cluster.
	Peers cluster.Peers
	Keys  keyring.KMS
}

// Node is a node with groups of shards and a control plane.
type Node struct {
	T        *testing.T
	Cluster  *cluster.Cluster
	Groups   *shardgroup.Service
	Throttle *throttle.Service
	Keys     *encryption.Service
	Control  *control.Service
}

// Start starts a node, and stops it when the test ends. register runs before the cluster is opened.
func Start(t *testing.T, cfg Config, register func(*Node)) *Node {
	t.Helper()
	n := &Node{T: t}
	account := metadata.Account{ID: "000000000000", Region: "us-east-1"}
	meta := metadata.New(metadata.Config{Account: account, Changed: func(ids []stream.StreamID) { n.Control.Wake(ids) }})
	n.Cluster = clustertest.New(t, cfg.Cluster, cluster.Deps{Metadata: meta, Peers: cfg.Peers})
	ctl := controller.New(n.Cluster)
	n.Groups = shardgroup.New(n.Cluster, shardgroup.Config{Account: account, TailCacheBytes: 1 << 20, InFlightBytes: 1 << 20, ClockTrusted: coalesce.Disciplined})
	n.Throttle = throttle.New(n.Groups, cfg.Control.Quotas)
	n.Keys = encryption.New(n.Groups, cfg.Keys)
	t.Cleanup(n.Keys.DataKeys.Close)
	cfg.Control.ShardLimit = 100
	n.Control = control.New(n.Groups, n.Keys, cfg.Control)
	register(n)

	ctx, cancel := context.WithCancel(clustertest.Context(t))
	if err := n.Cluster.Open(ctx); err != nil {
		t.Fatal(err)
	}
	// The controller runs only until the cluster has formed, or it would repair what a test breaks.
	var forming sync.WaitGroup
	defer forming.Wait()
	defer cancel()
	if cfg.Peers != nil {
		forming.Go(func() { ctl.Run(ctx) })
	}
	if err := n.Groups.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	return n
}

// Create creates a stream and returns it once it is active.
func (n *Node) Create(name string, shards int) *metadata.Stream {
	n.T.Helper()
	if err := n.Control.CreateStream(clustertest.Context(n.T), control.StreamSpec{Name: name, Shards: shards}); err != nil {
		n.T.Fatal(err)
	}
	return n.Active(name)
}

// Set changes a setting.
func (n *Node) Set(setting metadata.Setting) {
	n.T.Helper()
	if _, err := n.Control.ProposeSetting(clustertest.Context(n.T), setting); err != nil {
		n.T.Fatal(err)
	}
}

// Active returns a stream once it is active.
func (n *Node) Active(name string) (s *metadata.Stream) {
	n.T.Helper()
	testenv.Eventually(n.T, "stream "+name+" is active", func() (ok bool) {
		s, ok = n.Cluster.Metadata().Stream(name)
		return ok && s.Status == metadata.Active
	})
	return s
}

// Append stores one record in a shard, without the write path.
func (n *Node) Append(sh *metadata.Shard, data string) {
	n.T.Helper()
	batch := coalesce.Batch{Shard: sh.ID, Records: []stream.Record{{PartitionKey: "key", Data: []byte(data)}}}
	results, err := n.Groups.Get(sh.Group).Coalescer.Append(clustertest.Context(n.T), []coalesce.Batch{batch})
	if err == nil {
		err = results[0].Spans[0].Err
	}
	if err != nil {
		n.T.Fatal(err)
	}
}
