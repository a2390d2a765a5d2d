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

// chanMutex is a lock that may be held while another node is asked: who waits for it
// waits as for an answer, which simulated time knows how to pass.
type chanMutex chan struct{}

func (t chanMutex) Lock() { t <- struct{}{} }

func (t chanMutex) Unlock() { <-t }

// hostingRetry is when what could not be opened is tried again.
const hostingRetry = 500 * time.Millisecond

// hostingLoop opens the data groups that the topology gives to this node. It
// closes none: a replica votes until its group's log says that it is none, and
// only who leads the metadata knows that (see drop).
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

// hostAll opens every group that is to be here, or was, in a store of the format that
// the cluster uses.
func (c *Cluster) hostAll(ctx context.Context) error {
	c.hosting.Lock()
	defer c.hosting.Unlock()
	if c.metaReplica.closed {
		if err := c.reopenMetadata(); err != nil {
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

// hosts tells whether a group has to be open here.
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

// DropReplica closes a replica that its group no longer counts and removes its data. It
// may be repeated.
func (c *Cluster) DropReplica(ctx context.Context, id uint32) error {
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	if slices.Contains(c.meta.Topology().Replicas(id), c.NodeID()) {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot drop group %d: it is assigned to this node", id)
	}
	return c.erase(ctx, id)
}

// RebuildReplica removes the data of a replica that was taken out of its group, so that
// it comes again from the others.
func (c *Cluster) RebuildReplica(ctx context.Context, id uint32) error {
	defer c.wakeHosting()
	return c.erase(ctx, id)
}

// wakeHosting has keepHosting look for what is to be open and is not.
func (c *Cluster) wakeHosting() {
	select {
	case c.hostingWake <- struct{}{}:
	default: // it is going to look anyway
	}
}

// erase closes a replica and removes its data, if its group does not count it. A
// request to do so may come late, when the replica is a member again: then what it
// has acknowledged must stay. So the leader is asked when the replica is closed,
// since a closed one can not come to be a voter that has caught up; and before, so
// that a replica that counts is not closed in vain.
func (c *Cluster) erase(ctx context.Context, id uint32) (err error) {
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

// RestartReplica closes a replica and opens it again: a cure for one that stands still.
func (c *Cluster) RestartReplica(ctx context.Context, id uint32) error {
	c.hosting.Lock()
	defer c.hosting.Unlock()
	if id == raftlog.MetadataGroup {
		defer c.wakeHosting()
		return c.restartMetadata(ctx)
	}
	if c.Replica(id) == nil {
		return stream.Errorf(stream.CodeNotFound, "this node has no replica of group %d", id)
	}
	defer c.wakeHosting() // if it can not be opened now
	if err := c.closeReplica(ctx, id); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "close the group")
	}
	if err := c.openReplica(ctx, id); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "open the group")
	}
	return nil
}

// handleMembers are those of a group that this node leads.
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

// Members are the members of a group by a committed configuration, as its leader
// tells.
func (c *Cluster) Members(ctx context.Context, leader string, id uint32) ([]raftlog.Member, error) {
	return AtNode(ctx, c, leader, callMembers, id)
}

// checkNotMember returns nil if the leader of a group, which is another node, says that
// this node is no member.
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
