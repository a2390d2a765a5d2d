package cluster

import (
	"context"
	"fmt"
	"sync"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// metadataReplica is what runs beside the replica of the metadata group, from its opening to its
// end. hosting is held when it changes, or nobody else has the broker yet.
type metadataReplica struct {
	cancel context.CancelFunc
	tasks  sync.WaitGroup
	closed bool // the replica was closed, and is to be opened again
}

// metaGroup is this node's replica of the metadata group.
func (c *Cluster) metaGroup() *raftlog.Group { return c.metaRaft.Load() }

func (c *Cluster) openMetadataReplica() error {
	g, err := c.deps.Host.Open(raftlog.MetadataGroup, c.meta)
	if err == nil {
		c.metaRaft.Store(g)
	}
	return err
}

// followMetadata begins to work by who leads the metadata.
func (c *Cluster) followMetadata() {
	ctx, cancel := context.WithCancel(c.ctx)
	c.metaReplica.cancel = cancel
	g := c.metaGroup()
	begin := func(f func()) {
		c.metaReplica.tasks.Add(1)
		c.Go(func() {
			defer c.metaReplica.tasks.Done()
			f()
		})
	}
	for _, f := range c.metaTasks {
		begin(func() { f(ctx, g) })
	}
	if !c.Standalone() {
		begin(func() { c.metaTenure.follow(ctx, g) })
	}
}

// restartMetadata closes the replica of the metadata group and opens it again. If it
// can not be opened now, keepHosting goes on. Until then this node knows what it knew,
// and asks others for the rest.
func (c *Cluster) restartMetadata(ctx context.Context) error {
	if leads, _ := c.metaGroup().Leadership(); leads {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot restart the metadata replica: this node is the metadata leader")
	}
	if !c.metaReplica.closed {
		c.metaReplica.closed = true
		c.metaReplica.cancel()
		c.metaReplica.tasks.Wait()
	}
	if err := c.metaGroup().Close(ctx); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "close the metadata group")
	}
	if err := c.reopenMetadata(); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "open the metadata group")
	}
	return nil
}

func (c *Cluster) reopenMetadata() error {
	if err := c.openMetadataReplica(); err != nil {
		return fmt.Errorf("open metadata group: %w", err)
	}
	c.metaReplica.closed = false
	c.followMetadata()
	return nil
}

// WithMetadataGroup registers f to run in a goroutine whenever this node's replica of the metadata
// group has been opened. ctx is canceled when that replica closes. It panics after Open.
func (c *Cluster) WithMetadataGroup(f func(ctx context.Context, g *raftlog.Group)) {
	c.checkNotOpened("a task of the metadata group")
	c.metaTasks = append(c.metaTasks, f)
}
