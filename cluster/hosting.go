package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// chanMutex is a mutex that may be held across a peer call. Waiting on a channel lets simulated time
// advance, which waiting on a sync.Mutex does not.
type chanMutex chan struct{}

func (t chanMutex) Lock() { t <- struct{}{} }

func (t chanMutex) Unlock() { <-t }

// hostingRetry is the delay before another attempt to open a group.
const hostingRetry = 500 * time.Millisecond

// hostingLoop opens the data groups that the topology assigns to this node. It never closes one: a
// replica votes until its group's log removes it, and then the controller calls DropReplica.
func (c *Cluster) hostingLoop(ctx context.Context) {
	for {
		t := c.meta.Topology()
		retry := hostingRetry
		if err := c.hostAll(ctx); err != nil {
			if ctx.Err() != nil {
				return
			}
			c.log.Warn("cannot open a group; will retry", "error", err)
		} else {
			retry = time.Hour
		}
		wait := time.NewTimer(retry)
		select {
		case <-t.Superseded():
		case <-c.hostingWake:
		case <-wait.C:
		case <-ctx.Done():
		}
		wait.Stop()
		if ctx.Err() != nil {
			return
		}
	}
}

// hostAll raises the store's format to the cluster's version, and opens every group that is assigned
// to this node or still has data here.
func (c *Cluster) hostAll(ctx context.Context) error {
	c.hosting.Lock()
	defer c.hosting.Unlock()
	if c.metaReplica.closed {
		if err := c.reopenMetadata(); err != nil {
			return err
		}
	}
	if c.rebuilding.Load() {
		if err := c.finishRebuild(ctx); err != nil {
			return err
		}
	}
	errs := []error{c.deps.Store.RaiseFormat(c.meta.Topology().Version)}
	for id := uint32(1); id <= c.meta.Founded(); id++ {
		if c.Replica(id) != nil || ctx.Err() != nil {
			continue
		}
		here, err := c.hosts(id)
		if err == nil && here {
			err = c.openReplica(ctx, id)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("open data group %d: %w", id, err))
		}
	}
	return errors.Join(errs...)
}

// hosts reports whether a group must be open on this node.
func (c *Cluster) hosts(id uint32) (bool, error) {
	if c.Standalone() {
		return true, nil
	}
	replicas := c.meta.Topology().Replicas(id)
	if !c.meta.Bootstrapped(id) {
		return len(replicas) > 0 && replicas[0] == c.NodeID(), nil
	}
	if slices.Contains(replicas, c.NodeID()) {
		return true, nil
	}
	return c.deps.Host.Has(id)
}

// DropReplica closes a replica that is no longer a member of its group and erases its data. It is
// idempotent.
func (c *Cluster) DropReplica(ctx context.Context, id uint32) error {
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	if slices.Contains(c.meta.Topology().Replicas(id), c.NodeID()) {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot drop group %d: it is assigned to this node", id)
	}
	return c.erase(ctx, id)
}

// RebuildReplica erases a replica that was removed from its group and reopens it empty, to be filled
// by the leader.
func (c *Cluster) RebuildReplica(ctx context.Context, id uint32) error {
	defer c.wakeHosting()
	return c.erase(ctx, id)
}

// wakeHosting makes hostingLoop look for groups to open.
func (c *Cluster) wakeHosting() {
	select {
	case c.hostingWake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// erase closes a replica and removes its data, unless it is a member of its group. The request may
// arrive late, when the replica is a member again and what it has acknowledged must be kept. The
// leader is therefore asked after closing, when the replica can no longer become a caught-up voter. It
// is also asked before, to avoid closing a member needlessly.
func (c *Cluster) erase(ctx context.Context, id uint32) (err error) {
	if c.deps.BeforeErase != nil {
		if err := c.deps.BeforeErase(ctx, id); err != nil {
			return err
		}
	}
	c.hosting.Lock()
	defer c.hosting.Unlock()
	if err := c.checkNotMember(ctx, id); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			c.wakeHosting()
		}
	}()
	if err := c.closeReplica(ctx, id); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "close the group")
	}
	if err := c.checkNotMember(ctx, id); err != nil {
		return err
	}
	if err := c.eraseData(id); err != nil {
		return stream.Wrap(stream.CodeInternal, err, "remove the group's data")
	}
	if c.deps.OnErased != nil {
		c.deps.OnErased(id)
	}
	return nil
}

// RestartReplica closes and reopens a replica that has stalled. It fails with CodeDiskFull if the
// replica only waits for disk space, which a restart would not provide.
func (c *Cluster) RestartReplica(ctx context.Context, id uint32) error {
	c.hosting.Lock()
	defer c.hosting.Unlock()
	if id == raftlog.MetadataGroup {
		defer c.wakeHosting()
		return c.restartMetadata(ctx)
	}
	r := c.Replica(id)
	if r == nil {
		return stream.Errorf(stream.CodeNotFound, "this node has no replica of group %d", id)
	}
	if _, waits := r.Raft.WaitsForSpace(); waits {
		return stream.Errorf(stream.CodeDiskFull, "the replica of group %d waits for disk space", id)
	}
	defer c.wakeHosting() // in case reopening fails
	if err := c.closeReplica(ctx, id); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "close the group")
	}
	if err := c.openReplica(ctx, id); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "open the group")
	}
	return nil
}

// handleMembers returns the committed membership of a group that this node leads.
func (c *Cluster) handleMembers(ctx context.Context, id uint32) ([]raftlog.Member, error) {
	g := c.Replica(id)
	if g == nil {
		return nil, ErrNoLeader
	}
	members, err := g.Raft.Agreed(ctx)
	if err != nil {
		return nil, stream.Wrap(stream.CodeUnavailable, err, "this node is not the group's leader")
	}
	return members, nil
}

// Members asks a group's leader for its committed membership.
func (c *Cluster) Members(ctx context.Context, leader string, id uint32) ([]raftlog.Member, error) {
	return AtNode(ctx, c, leader, callMembers, id)
}

// checkNotMember returns nil if the group's leader confirms that this node is not a member.
func (c *Cluster) checkNotMember(ctx context.Context, id uint32) error {
	members, err := AtLeader(ctx, c, id, callMembers, id)
	if err != nil {
		return fmt.Errorf("ask the leader of group %d whether this node is a member: %w", id, err)
	}
	if slices.ContainsFunc(members, func(m raftlog.Member) bool { return m.Node == c.NodeID() }) {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot discard the replica: this node is still a member of group %d", id)
	}
	return nil
}
