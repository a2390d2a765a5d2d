package simcluster

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// Node is a disk, a clock, and the process that currently runs on them.
type Node struct {
	ID   string
	Skew atomic.Int64 // nanoseconds by which its wall clock is ahead

	links   sync.Mutex // held while the disk links a file or is cloned
	disk    *storage.MemFS
	process atomic.Pointer[Process]
}

// Process is a node from its start to its end.
type Process struct {
	Node   *Node
	Disk   *storage.Store
	Broker *broker.Broker
	App    App
	Now    func() time.Time
	Logger *slog.Logger
	// Dead is set when the process is killed. Its goroutines run on for a while, so callers must
	// discard the responses that they get from then on.
	Dead atomic.Bool

	net  *simnet.Node
	host *raftlog.Host
	stop func()

	open     atomic.Bool // the fields above are set
	cutAfter atomic.Int64
	cut      atomic.Pointer[func()] // called before the disk operation that takes cutAfter to 0
}

// Start starts a process on a node that has none, or whose process is dead.
func (c *Cluster) Start(n *Node) (err error) {
	p := &Process{
		Node:   n,
		net:    c.Net.Node(n.ID),
		Now:    func() time.Time { return c.Now().Add(time.Duration(n.Skew.Load())) },
		Logger: slog.New(slog.NewTextHandler(&c.log, nil)).With("node", n.ID[15:]),
	}
	n.process.Store(p)
	broken := func(err error) {
		if !p.Dead.Load() {
			c.fail(fmt.Errorf("node %s is broken: %w", n.ID, err))
		}
	}
	brokenIn := func(_ uint32, err error) { broken(err) }
	fs := faultfs.Hook(faultfs.LinkUnder(n.disk, &n.links), func(string) error {
		if cut := p.cut.Load(); p.cutAfter.Add(-1) == 0 && cut != nil {
			(*cut)()
		}
		return nil
	})
	p.Disk, err = storage.Open(storage.Config{
		Dir: "data", FS: fs, MemtableBytes: 512 << 10, BlockCacheBytes: 1 << 20, OnFatal: broken, FreeBytes: c.freeBytes,
		Fault: func(at fault.Point, group uint32) {
			if hook := c.OnFault.Load(); hook != nil {
				(*hook)(p, at, group)
			}
			if at == fault.InstallRestored && int(group) > c.cfg.DataGroups {
				c.Snapshots.Add(1)
			}
		},
	})
	if err != nil {
		return err
	}
	p.host, err = raftlog.NewHost(raftlog.Config{
		NodeID: n.ID, Store: p.Disk, FS: fs, Transport: p.net, Truncation: c.cfg.Truncation, Logger: p.Logger,
		OnFatal: broken, OnQuarantine: brokenIn, Observe: raftlog.Observe{Unfit: brokenIn},
	})
	if err != nil {
		return err
	}
	p.net.Spool, p.net.Offer = p.host.Spool, p.host.Offer
	cfg := broker.Config{NodeID: n.ID, DataGroups: c.cfg.DataGroups, Quotas: c.cfg.Quotas, TailCacheBytes: 1 << 20}
	deps := broker.Deps{
		Store: p.Disk, Host: p.host, Logger: p.Logger, OnCorrupt: brokenIn,
		Register: func(kernel *cluster.Cluster) { p.App = c.cfg.Register(p, kernel) },
	}
	if c.cfg.Size > 1 {
		cfg.Cluster, cfg.Found, cfg.Expect, deps.Peers = [16]byte{1}, n == c.Nodes[0], c.cfg.Size, peers{c, p}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if p.Broker, err = broker.Open(ctx, cfg.WithClock(p.Now, func() time.Duration { return c.Now().Sub(c.Begun) }), deps); err != nil {
		return err
	}
	p.stop = p.App.Start()
	p.open.Store(true)
	return nil
}

func (c *Cluster) freeBytes(string) (free, total uint64, err error) {
	if c.DiskFull.Load() {
		return 0, 1 << 40, nil
	}
	return 1 << 40, 1 << 40, nil
}

// End closes a node's process in the background.
func (c *Cluster) End(n *Node) {
	p := n.process.Load()
	if p == nil {
		return
	}
	p.Dead.Store(true)
	c.ending.Go(func() {
		if p.stop != nil {
			p.stop()
		}
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		if p.Broker != nil {
			_ = p.Broker.Close(ctx) // a process without power may fail in any way
		}
		if p.host != nil {
			_ = p.host.Close(context.Background())
		}
		if p.Disk != nil {
			_ = p.Disk.Close()
		}
	})
}
