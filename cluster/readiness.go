package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Ready returns once the node can serve. On a standalone node every group has elected it by then.
func (c *Cluster) Ready(ctx context.Context) error {
	if !c.Standalone() {
		return c.clusterReady(ctx)
	}
	if err := c.metaGroup().Ready(ctx); err != nil {
		return fmt.Errorf("metadata group: %w", err)
	}
	for _, r := range c.Replicas() {
		err := r.Raft.Status().Quarantined
		if err == nil {
			err = r.Raft.Ready(ctx)
		}
		if err != nil {
			return fmt.Errorf("data group %d: %w", r.ID, err)
		}
	}
	return nil
}

// clusterReady waits until the cluster has formed, every local group has a leader or is considered
// lost, and the node has announced its start.
func (c *Cluster) clusterReady(ctx context.Context) error {
	for {
		err := c.notReady()
		if err == nil {
			return nil
		}
		if !retry.Sleep(ctx, RetryInterval) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// notReady returns why this node does not serve, or nil.
func (c *Cluster) notReady() error {
	if damaged := c.metaGroup().Status().Quarantined; damaged != nil {
		return fmt.Errorf("metadata group: %w", damaged)
	}
	t := c.meta.Topology()
	if err := c.unfit(t); err != nil {
		return err
	}
	switch {
	case c.metaGroup().LeaderID() == "":
		return c.withMissingRoutes(errors.New("the metadata group has no leader: a majority of its nodes must be running"))
	case c.rebuilding.Load():
		return errors.New("the metadata replica is being rebuilt from the other nodes")
	case !t.Formed:
		return fmt.Errorf("the cluster is forming: %d of %d nodes have joined", len(t.Nodes), t.Expect)
	}
	for _, g := range c.Replicas() {
		if damaged := g.Raft.Status().Quarantined; damaged != nil {
			return fmt.Errorf("data group %d: %w", g.ID, damaged)
		}
		if g.Raft.LeaderID() == "" && !c.lost(g.ID) {
			return fmt.Errorf("data group %d has no leader", g.ID)
		}
	}
	if err := c.reach.unready.Load(); err != nil {
		return *err
	}
	return c.notAnnounced()
}

// unfit returns why this node cannot be a member of the cluster that t describes, or nil.
func (c *Cluster) unfit(t *metadata.Topology) error {
	me, ok := t.Node(c.NodeID())
	switch {
	case t.Version > c.cfg.Self.Supports:
		return stream.Errorf(stream.CodeInvalidArgument, "the cluster uses format version %d, but this binary supports only version %d; upgrade Runnel", t.Version, c.cfg.Self.Supports)
	case ok && me.State == metadata.NodeRemoved:
		return stream.Errorf(stream.CodeInvalidArgument, "this node was removed from the cluster; restart it with an empty data directory")
	case ok && me.Outdates(c.cfg.Self.Start):
		return stream.Errorf(stream.CodeInvalidArgument, "this node's data directory is a stale copy: the same node has since run elsewhere with newer data")
	}
	return nil
}

// Unfit returns why this node can no longer be a member of its cluster, or nil.
func (c *Cluster) Unfit() error { return c.unfit(c.meta.Topology()) }
