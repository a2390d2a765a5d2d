package main

import (
	"context"
	"path/filepath"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
)

const streamName = "load"

// cluster is the nodes of a scenario, which may be only one, and its stream.
type cluster struct {
	harness.Runnel
	forwarded bool

	// While the nodes run:
	stream  harness.Stream
	writers []harness.Stream // the same stream through each client
}

func (b *bench) newCluster(name string, nodes int) *cluster {
	return &cluster{Runnel: harness.Runnel{Program: b.runnel, Dir: filepath.Join(b.dir, name), Nodes: nodes}, forwarded: b.forwarded}
}

// once starts the nodes, connects to them, runs do, and kills them.
func (c *cluster) once(ctx context.Context, connections int, do func() error) error {
	if err := c.Start(ctx); err != nil {
		return err
	}
	defer c.Kill()
	addrs, options := c.GRPC[:1], []client.Option{client.WithConnections(connections)}
	if c.forwarded {
		addrs, options = c.GRPC, append(options, client.WithGivenNodes())
	}
	c.writers = nil
	for _, addr := range addrs {
		connected, err := harness.Connect(addr, options...)
		if err != nil {
			return err
		}
		defer func() { _ = connected.Close() }()
		c.writers = append(c.writers, harness.Stream{Client: connected, Name: streamName})
	}
	c.stream = c.writers[0]
	return do()
}

// Writer spreads the callers over the clients.
func (c *cluster) Writer(_ context.Context, caller int) (harness.Writer, error) {
	return c.writers[caller%len(c.writers)], nil
}
