package cluster

import (
	"context"
	"fmt"
	"sync"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// metadataReplica tracks the goroutines that run while the metadata replica is open. After Open it
// changes only with Cluster.hosting held.
type metadataReplica struct {
	cancel context.CancelFunc
	tasks  sync.WaitGroup
	closed bool // closed, and waiting to be reopened
}

// metaGroup returns this node's replica of the metadata group.
func (c *Cluster) metaGroup() *raftlog.Group { return c.metaRaft.Load() }

func (c *Cluster) openMetadataReplica() error {
	g, err := c.deps.Host.Open(raftlog.MetadataGroup, c.meta)
	if err == nil {
		c.metaRaft.Store(g)
	}
	return err
}

// followMetadata starts the goroutines that follow the metadata group's leadership.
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

// restartMetadata closes and reopens the metadata replica. If reopening fails, hostingLoop retries,
// and meanwhile the node serves from the metadata that it has.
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
