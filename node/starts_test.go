package node

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage"
)

// lines is a log that tests read.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) have(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

// copyOf is node i's disk as a copy of the running system would have it.
func (c *trio) copyOf(i int) storage.FS {
	return c.disks[i].(*storage.MemFS).CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
}

// startCopy starts a node on a disk at an address of its own. It must be refused.
func (c *trio) startCopy(disk storage.FS, join ...string) error {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), clusterPatience)
	defer cancel()
	n, err := Start(ctx, peerConfig(c.t, disk, testnet.Listen(c.t), join...))
	if err == nil {
		if err := n.Close(ctx); err != nil {
			c.t.Error(err)
		}
		return nil
	}
	if ctx.Err() != nil {
		c.t.Fatalf("the copy has not ended by itself: %v", err)
	}
	return err
}

// A copy of the directory of a node that runs is refused by whoever it asks, even if
// it is told of nobody: both would vote and store as one.
func TestCopyOfRunningNodeIsRefused(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var logs [3]lines
		c := startTrio(t, func(i int, cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&logs[i], nil)) })
		id := c.nodes[1].ID()
		for name, join := range map[string][]string{"told of the node itself": {c.addrs[1]}, "told of another": {c.addrs[0]}, "told of nobody": nil} {
			err := c.startCopy(c.copyOf(1), join...)
			if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "duplicate identity") || !strings.Contains(err.Error(), id) {
				t.Errorf("the copy that is %s: %v", name, err)
			}
		}
		if !logs[0].have("duplicate identity") || !logs[1].have("duplicate identity") {
			t.Error("the cluster's logs do not tell")
		}
		for _, n := range c.nodes {
			if n.Err() != nil {
				t.Errorf("node %s: %v", n.ID(), n.Err())
			}
			if at, ok := n.peers.Known()[id]; ok && at != c.addrs[1] {
				t.Errorf("node %s looks for the copied node at %s", n.ID(), at)
			}
		}
	})
}

// What a node had before its last start lacks what it has acknowledged since.
func TestOldDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		old := c.copyOf(1)
		c.restart(1)
		c.close(1)
		if err := c.startCopy(old, c.addrs[0]); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "stale copy") {
			t.Errorf("the old directory: %v", err)
		}
		if err := c.start(1, c.listen(1)); err != nil {
			t.Errorf("the node itself: %v", err)
		}
	})
}

// A node that was cut off while a copy of it has taken its place finds out and ends.
func TestReplacedByCopyEnds(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		old := c.nodes[1]
		next := old.cfg.Broker
		next.Advertised.Peer = "127.0.0.1:1"
		me := old.asMember()
		me.Start += 1 << 32
		if _, err := c.nodes[0].Broker().Join(testTime(t), me); err != nil {
			t.Fatal(err)
		}
		select {
		case <-old.Failed():
			if !errors.Is(old.Err(), ErrUnfit) {
				t.Error(old.Err())
			}
		case <-testTime(t).Done():
			t.Error("the node goes on")
		}
	})
}

// The address of a node may have become that of something else, which refuses
// everybody: that says nothing about who asks.
func TestRefusalIsOfNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		l := testnet.Listen(t)
		other := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { return status.Error(codes.PermissionDenied, "no") }))
		served := make(chan error, 1)
		go func() { served <- other.Serve(l) }()
		_, errs := c.nodes[0].greet(testTime(t), []string{l.Addr().String()})
		if len(errs) != 1 || refusal(errs, true) != nil {
			t.Errorf("%v: %v", errs, refusal(errs, true))
		}
		other.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}

// A node that was stopped as soon as it was ready must not be replaceable by an older copy.
func TestReadyNodeHasAnnouncedItsStart(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		for i := range c.nodes {
			c.restart(i)
			n := c.nodes[i]
			if known, _ := n.nodeOf(n.ID()); known.Start != n.start {
				t.Errorf("node %d is ready with start %x, but the metadata has %x", i, n.start, known.Start)
			}
		}
	})
}
