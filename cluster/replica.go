package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/raftlog"
)

// Replica is this node's copy of a data group.
type Replica struct {
	ID      uint32
	Kind    uint8
	Raft    *raftlog.Group
	Machine raftlog.StateMachine
	// State belongs to the kind, whose Start function sets it.
	State any

	tenure  tenureTracker
	cancel  context.CancelFunc
	stop    func(context.Context) error
	stopped atomic.Bool
}

// Mark is a hash of a state machine after a number of entries.
type Mark = raftlog.Mark

// Propose appends a command to the group's log and returns the state machine's result. Errors are
// those of ProposeError.
func (r *Replica) Propose(ctx context.Context, command []byte) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, OperationTimeout)
	defer cancel()
	result, err := r.Raft.Propose(raftlog.Entry{Command: command}).Wait(ctx)
	return result, ProposeError(err)
}

// ReadBarrier returns nil if this node leads the group and has applied every write that was
// acknowledged before the call. A read of the state machine after it is linearizable.
func (r *Replica) ReadBarrier(ctx context.Context) error { return VerifyLeader(ctx, r.Raft) }

// Replica returns this node's replica of a data group, or nil. It takes no lock.
func (c *Cluster) Replica(group uint32) *Replica { return (*c.replicas.Load())[group] }

// Replicas returns this node's replicas of data groups of all kinds, ordered by ID.
func (c *Cluster) Replicas() []*Replica {
	return slices.SortedFunc(maps.Values(*c.replicas.Load()), func(x, y *Replica) int { return cmp.Compare(x.ID, y.ID) })
}

// Raft returns this node's Raft group of that ID, which may be the metadata group, or nil.
func (c *Cluster) Raft(group uint32) *raftlog.Group {
	if group == raftlog.MetadataGroup {
		return c.metaGroup()
	}
	if r := c.Replica(group); r != nil {
		return r.Raft
	}
	return nil
}

// setReplica publishes a replica, or removes it if r is nil. c.hosting must be held.
func (c *Cluster) setReplica(id uint32, r *Replica) {
	replicas := maps.Clone(*c.replicas.Load())
	if r == nil {
		delete(replicas, id)
	} else {
		replicas[id] = r
	}
	c.replicas.Store(&replicas)
}

// openReplica opens a data group and starts its kind. c.hosting must be held.
func (c *Cluster) openReplica(ctx context.Context, id uint32) error {
	if c.ctx.Err() != nil {
		return ErrStopping // stopReplicas has run or is waiting, so nothing would stop this one
	}
	k, err := c.kindOf(id)
	if err != nil {
		return err
	}
	if err := c.ensureCreated(ctx, id); err != nil {
		return err
	}
	r := &Replica{ID: id, Kind: k.ID, Machine: k.NewMachine(id)}
	if r.Raft, err = c.deps.Host.Open(id, r.Machine); err != nil {
		return err
	}
	running, cancel := context.WithCancel(c.ctx)
	r.cancel = cancel
	if k.Start != nil {
		if r.stop, err = k.Start(running, r); err != nil {
			cancel()
			return errors.Join(err, r.Raft.Close(ctx))
		}
	}
	c.setReplica(id, r)
	if !c.Standalone() {
		c.Go(func() { r.tenure.follow(running, r.Raft) })
	}
	return nil
}

func (r *Replica) stopKind(ctx context.Context) error {
	r.cancel()
	if r.stop == nil || r.stopped.Load() {
		return nil
	}
	err := r.stop(ctx)
	r.stopped.Store(err == nil)
	return err
}

// closeReplica closes a replica. If ctx ends first, closing continues in the background, and the
// group cannot be opened again until it is done. c.hosting must be held.
func (c *Cluster) closeReplica(ctx context.Context, id uint32) error {
	r := c.Replica(id)
	if r == nil {
		return nil
	}
	c.setReplica(id, nil)
	return errors.Join(r.stopKind(ctx), r.Raft.Close(ctx))
}

// stopReplicas waits for any replica that is being opened, and then stops the kinds of all.
func (c *Cluster) stopReplicas(ctx context.Context) error {
	select {
	case c.hosting <- struct{}{}:
		defer c.hosting.Unlock()
	case <-ctx.Done():
	}
	var all errgroup.Group
	for _, r := range c.Replicas() {
		all.Go(func() error { return r.stopKind(ctx) })
	}
	return all.Wait()
}

// eraseData removes the log and state of a replica that is not open.
func (c *Cluster) eraseData(id uint32) error {
	k, err := c.kindOf(id)
	if err != nil {
		return err
	}
	if err := c.deps.Host.Erase(id, k.NewMachine(id)); err != nil {
		return err
	}
	if k.Erased != nil {
		k.Erased(id)
	}
	return nil
}
