// Package testcluster runs whole nodes inside a test: what `runnel dev` serves,
// on a disk in memory, with servers that can be stopped and come back at the same
// address. Tests of clients and of servers use it; programs do not.
package testcluster

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
)

// patience is how long a node may take for anything, on a machine that does much
// else.
const patience = 30 * time.Second

// Node is a node that a test may stop and start. One goroutine does so at a time.
type Node struct {
	t     testing.TB
	addr  string
	files storage.FS
	cfg   node.Config
	node  *node.Node
}

// Start starts a node, which ends with the test. change may set what else it is to have.
func Start(t testing.TB, cfg broker.Config, change ...func(*node.Config)) *Node {
	t.Helper()
	if testnet.Simulated(t) && cfg.Now == nil {
		cfg = cfg.WithClock(nil, testnet.Elapsed(t))
	}
	n := &Node{t: t, addr: testnet.Addr(t), files: storage.NewCrashableMem(), cfg: node.Config{DataDir: "data", Broker: cfg}}
	n.Restart(change...)
	t.Cleanup(n.Stop)
	return n
}

// StartCluster starts nodes that form a cluster of as many, which ends with the test. change is
// applied to the configuration of each. If it makes DataDir absolute, the node uses the real disk.
func StartCluster(t testing.TB, count int, change ...func(*node.Config)) []*Node {
	t.Helper()
	nodes, join := make([]*Node, count), make([]string, count)
	for i := range nodes {
		n := &Node{t: t, addr: testnet.Addr(t), files: storage.NewCrashableMem(), cfg: node.Config{DataDir: "data", Expect: count}}
		n.cfg.Broker = broker.Config{DataGroups: count}.WithClock(nil, testnet.Elapsed(t))
		join[i] = testnet.Addr(t)
		n.cfg.Broker.Advertised.Peer = join[i]
		nodes[i] = n
	}
	errs := make(chan error, count)
	for _, n := range nodes {
		n.cfg.Join = join
		n.configure(change)
		go func() { errs <- n.start() }()
	}
	t.Cleanup(func() {
		for _, n := range nodes {
			n.Stop()
		}
	})
	for range nodes {
		if err := <-errs; err != nil {
			t.Fatalf("start: %v", err)
		}
	}
	return nodes
}

// Restart starts a node that was stopped, with what it had stored and at the same
// address. change may alter its configuration.
func (n *Node) Restart(change ...func(*node.Config)) {
	n.t.Helper()
	n.configure(change)
	if err := n.start(); err != nil {
		n.t.Fatalf("start: %v", err)
	}
}

func (n *Node) configure(change []func(*node.Config)) {
	for _, f := range change {
		f(&n.cfg)
	}
	if n.cfg.FS != nil {
		n.files = n.cfg.FS
	} else if filepath.IsAbs(n.cfg.DataDir) {
		n.files = nil
	}
}

func (n *Node) start() error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	l, err := testnet.ListenAt(n.t, n.addr)
	if err != nil {
		return err
	}
	cfg := n.cfg
	cfg.FS, cfg.GRPC = n.files, l
	if at := cfg.Broker.Advertised.Peer; at != "" {
		cfg.Broker.Advertised.GRPC = n.addr
		if cfg.Dial == nil {
			cfg.Dial = testnet.Dialer(n.t)
		}
		if cfg.Peer, err = testnet.ListenAt(n.t, at); err != nil {
			return errors.Join(err, l.Close())
		}
	}
	started, err := node.Start(ctx, cfg)
	if err != nil {
		return err
	}
	n.node = started
	return started.Ready(ctx)
}

// Stop stops the node in good order. It may be called again.
func (n *Node) Stop() {
	n.t.Helper()
	if n.node == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := n.node.Close(ctx); err != nil {
		n.t.Errorf("stop: %v", err)
	}
	if s := n.Broker().Cluster().Supervisor(); s.TakePanics() > 0 {
		n.t.Errorf("a service panicked: %v", s.Conditions())
	}
	n.node = nil
}

// Addr is where the node serves gRPC.
func (n *Node) Addr() string { return n.addr }

// ID is the node's name in its cluster.
func (n *Node) ID() string { return n.node.ID() }

// Broker is the node's broker, behind its servers.
func (n *Node) Broker() *broker.Broker { return n.node.Broker() }

// KV is the node's key-value store.
func (n *Node) KV() *kv.Store { return n.node.KV() }

// Client makes a client, which ends with the test.
func (n *Node) Client(t testing.TB, opts ...client.Option) *client.Client {
	t.Helper()
	c, err := client.New(n.addr, append([]client.Option{client.WithDialOptions(testnet.DialOption(n.t))}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Errorf("close the client: %v", err)
		}
	})
	return c
}

// Create makes a stream and waits until it takes records.
func Create(t testing.TB, c *client.Client, name string, shards int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := c.CreateStream(ctx, name, client.StreamSpec{Shards: shards}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.WaitActive(ctx, name); err != nil {
		t.Fatal(err)
	}
}
