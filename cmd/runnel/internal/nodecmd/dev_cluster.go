package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/observe"
)

// portStep is by how much the ports of one node are above those of the one before.
const portStep = 10

// devCluster runs several nodes in this process, each with a heap of that size.
func devCluster(ctx context.Context, std process, cfg *config.Dev, heap int64) error {
	begun := time.Now()
	logger := observe.NewLogger(std.Err, cfg.LogFormat, cfg.LogLevel)
	warnOfMargin(logger, os.DirFS("/"), &cfg.Node, heap*int64(cfg.Nodes))
	keys, err := devKeyring(&cfg.Node, logger)
	if err != nil {
		return err
	}
	var peers []net.Listener
	var join []string
	for range cfg.Nodes {
		l, err := cli.NetworkOf(ctx).Listen("127.0.0.1:0")
		if err != nil {
			return fmt.Errorf("listen for other nodes: %w", err)
		}
		peers, join = append(peers, l), append(join, l.Addr().String())
	}
	nodes := make([]*node.Node, cfg.Nodes)
	configs := make([]config.Node, cfg.Nodes)
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	var all errgroup.Group
	for i := range nodes {
		c := cfg.Node
		if c.DeliveryTo == "" {
			c.DeliveryTo = filepath.Join(cfg.DataDir, "delivery")
		}
		c.DataDir = devNodeDir(cfg, i)
		c.HTTP, c.GRPC, c.Admin = above(c.HTTP, i), above(c.GRPC, i), above(c.Admin, i)
		configs[i] = c
		all.Go(func() (err error) {
			nc := node.Config{Keys: keys, Peer: peers[i], Join: join, Expect: cfg.Nodes, Logger: logger.With("node", i+1), Heap: heap}
			nc.Services = std.stacks.services()
			nc.Broker.Replication, nc.Broker.DataGroups = min(cfg.Nodes, 3), cfg.Nodes
			if nodes[i], err = startNode(starting, std, &c, nc); err != nil {
				return fmt.Errorf("node %d: %w", i+1, err)
			}
			if err := nodes[i].Ready(starting); err != nil {
				return fmt.Errorf("node %d: %w", i+1, err)
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return NodeFailure(&cfg.Node, errors.Join(err, closeAll(nodes)))
	}
	if err := std.stacks.deploy(ctx, std.Err); err != nil {
		return errors.Join(err, closeAll(nodes))
	}
	announceCluster(std, cfg, nodes, time.Since(begun))
	failed := make(chan int, len(nodes))
	for i, n := range nodes {
		go func() {
			select {
			case <-n.Failed():
				failed <- i
			case <-ctx.Done():
			}
		}()
	}
	for serving := true; serving; {
		select {
		case i := <-failed:
			if !errors.Is(nodes[i].Err(), node.ErrUnfit) {
				return NodeFailure(&configs[i], nodes[i].Err())
			}
			fmt.Fprintf(std.Out, "node %s: %v\n", nodes[i].ID(), nodes[i].Err())
			if err := closeNode(nodes[i]); err != nil {
				return fmt.Errorf("stop node %s: %w", nodes[i].ID(), err)
			}
			nodes[i] = nil
		case <-ctx.Done():
			serving = false
		}
	}
	fmt.Fprintln(std.Out, "stopping")
	if err := closeAll(nodes); err != nil {
		return fmt.Errorf("stop: %w", err)
	}
	fmt.Fprintln(std.Out, "stopped")
	return nil
}

// NoteUnusedData says so if the data directory holds data of a run with another
// --nodes that this run does not open. Otherwise its streams would seem to be lost.
func NoteUnusedData(w io.Writer, cfg *config.Dev) {
	hasStore := func(dir string) bool {
		_, err := os.Stat(node.StoreDir(dir))
		return err == nil
	}
	found := 0
	for hasStore(devNodeDir(cfg, found)) {
		found++
	}
	dir := cli.Home(cfg.DataDir)
	if cfg.Nodes > 1 && hasStore(cfg.DataDir) {
		fmt.Fprintf(w, "note: %s holds the data of a single node. --nodes %d runs a separate cluster in the subdirectories node-1 to node-%[2]d, "+
			"which does not have that node's streams. They are kept: run without --nodes to use them.\n", dir, cfg.Nodes)
	}
	switch {
	case cfg.Nodes == 1 && found > 0:
		fmt.Fprintf(w, "note: %s holds the data of a cluster of %d nodes. This run is a separate single node, "+
			"which does not have that cluster's streams. They are kept: run with --nodes %[2]d to use them.\n", dir, found)
	case found > cfg.Nodes:
		fmt.Fprintf(w, "note: %s holds the data of a cluster of %d nodes. --nodes %d starts only some of them, "+
			"and the cluster needs a majority: run with --nodes %[2]d to start all.\n", dir, found, cfg.Nodes)
	}
}

// devNodeDir returns the data directory of the i-th node, counted from 0.
func devNodeDir(cfg *config.Dev, i int) string {
	return filepath.Join(cfg.DataDir, "node-"+strconv.Itoa(i+1))
}

// above is the address with the port of the i-th node; port 0 stays.
func above(addr string, i int) string {
	host, port, err := net.SplitHostPort(addr)
	n, perr := strconv.Atoi(port)
	if err != nil || perr != nil || n == 0 {
		return addr
	}
	return net.JoinHostPort(host, strconv.Itoa(n+i*portStep))
}

func closeAll(nodes []*node.Node) error {
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		if n != nil {
			all.Go(func() { errs[i] = closeNode(n) })
		}
	}
	all.Wait()
	return errors.Join(errs...)
}

func announceCluster(std process, cfg *config.Dev, nodes []*node.Node, d time.Duration) {
	fmt.Fprintf(std.Out, "runnel %s, %d nodes, quotas %s, data in %s\n", std.version, len(nodes), describeQuotas(&cfg.Node), cli.Home(cfg.DataDir))
	t := cli.NewTable(std.Out, "NODE", "AWS", "GRPC", "ADMIN")
	for _, n := range nodes {
		addr := n.Addr()
		t.Row(n.ID(), awsURL(&cfg.Node, addr.HTTP), addr.GRPC, "http://"+addr.Admin)
	}
	_ = t.Flush() // a closed standard output must not stop the node
	announceConsole(std, &cfg.Node, nodes[0].Addr().HTTP)
	fmt.Fprintf(std.Out, "ready after %s\n", cli.Took(d))
}
