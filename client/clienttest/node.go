// Package clienttest runs Runnel inside your tests. It starts a real node with a real gRPC server
// on an in-memory disk. The node starts in milliseconds, and a test can advance its clock and
// inject errors.
//
//	func TestBilling(t *testing.T) {
//		node := clienttest.Start(t)
//		node.Create("orders", 2)
//		c := node.Client()
//		...
//		node.Advance(25 * time.Hour) // the records have expired
//	}
//
// The node gives the same guarantees as any other, except that its data is discarded when the test
// ends. The package imports the server, so import it from tests only.
package clienttest

import (
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// Node is an in-memory Runnel node. Stop and Restart must not be called concurrently; the other
// methods are safe for concurrent use.
type Node struct {
	t      testing.TB
	node   *testcluster.Node
	begun  time.Time
	faults faults

	mu    sync.Mutex
	ahead time.Duration
}

// An Option configures the node that Start or Example starts.
type Option func(*broker.Config)

// WithQuotas enforces the Kinesis rate limits, such as 1 MiB/s and 1,000 records/s of writes per
// shard. Use it to test how a program handles throttling. Quotas are off by default.
func WithQuotas() Option { return func(c *broker.Config) { c.Quotas = true } }

// Start starts a node and stops it when the test ends.
func Start(t testing.TB, opts ...Option) *Node {
	t.Helper()
	n := &Node{t: t, begun: time.Now()}
	var cfg broker.Config
	for _, o := range opts {
		o(&cfg)
	}
	n.node = testcluster.Start(t, cfg.WithClock(n.Now, n.elapsed), func(c *node.Config) { c.Refuse = n.faults.next })
	return n
}

// Addr returns the node's gRPC address, for code that creates its own client.
func (n *Node) Addr() string { return n.node.Addr() }

// Client returns a new client for the node. The client is closed when the test ends.
func (n *Node) Client(opts ...client.Option) *client.Client {
	n.t.Helper()
	return n.node.Client(n.t, opts...)
}

// Create creates a stream and waits until it is active.
func (n *Node) Create(name string, shards int) {
	n.t.Helper()
	c, err := client.New(n.Addr(), client.WithDialOptions(testnet.DialOption(n.t)))
	if err != nil {
		n.t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	testcluster.Create(n.t, c, name, shards)
}

// Stop stops the node, to simulate an outage. The node keeps its data for Restart.
func (n *Node) Stop() {
	n.t.Helper()
	n.node.Stop()
}

// Restart starts a stopped node at the same address, with the same data.
func (n *Node) Restart() {
	n.t.Helper()
	n.node.Restart()
}

// Now returns the time on the node's clock.
func (n *Node) Now() time.Time { return n.begun.Add(n.passed()).Round(0) }

// Advance moves the node's clock forward by d. Use it to expire records and iterators without
// waiting.
func (n *Node) Advance(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ahead += max(0, d)
}

func (n *Node) passed() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.begun) + n.ahead
}

// elapsed is greater than 0, which stands for never.
func (n *Node) elapsed() time.Duration { return time.Hour + n.passed() }
