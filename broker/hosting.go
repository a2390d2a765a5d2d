package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// turn is a lock that may be held while another node is asked: who waits for it
// waits as for an answer, which simulated time knows how to pass.
type turn chan struct{}

func (t turn) Lock()   { t <- struct{}{} }
func (t turn) Unlock() { <-t }

// retryHosting is when what could not be opened is tried again.
const retryHosting = 500 * time.Millisecond

// keepHosting opens the data groups that the topology gives to this node. It
// closes none: a replica votes until its group's log says that it is none, and
// only who leads the metadata knows that (see drop).
func (b *Broker) keepHosting(ctx context.Context) {
	for {
		t := b.meta.Topology()
		retry := retryHosting
		if err := b.hostAll(ctx); err != nil {
			if ctx.Err() != nil {
				return
			}
			b.log.Warn("cannot open a group; will retry", "error", err)
		} else {
			retry = time.Hour
		}
		wait := time.NewTimer(retry)
		select {
		case <-t.Superseded():
		case <-b.emptied:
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
func (b *Broker) hostAll(ctx context.Context) error {
	b.hosting.Lock()
	defer b.hosting.Unlock()
	if b.metaLife.ended {
		if err := b.openMetadataAgain(); err != nil {
			return err
		}
	}
	errs := []error{b.deps.Store.RaiseFormat(b.meta.Topology().Version)}
	for id := uint32(1); id <= b.meta.Founded(); id++ {
		if b.group(id) != nil || ctx.Err() != nil {
			continue
		}
		here, err := b.hosts(id)
		if err == nil && here {
			err = b.openData(ctx, id)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("open data group %d: %w", id, err))
		}
	}
	return errors.Join(errs...)
}

// hosts tells whether a group has to be open here.
func (b *Broker) hosts(id uint32) (bool, error) {
	if b.alone() {
		return true, nil
	}
	replicas := b.meta.Topology().Replicas(id)
	if !b.meta.Bootstrapped(id) {
		return len(replicas) > 0 && replicas[0] == b.self(), nil
	}
	if slices.Contains(replicas, b.self()) {
		return true, nil
	}
	return b.deps.Host.Has(id)
}

// drop closes a replica that its group no longer counts and removes its data. It
// may be repeated.
func (b Local) drop(ctx context.Context, id uint32) (nothing, error) {
	if err := b.freshen(ctx); err != nil {
		return nothing{}, err
	}
	if slices.Contains(b.meta.Topology().Replicas(id), b.self()) {
		return nothing{}, stream.Errorf(stream.CodeInvalidArgument, "cannot drop group %d: it is assigned to this node", id)
	}
	return nothing{}, b.erase(ctx, id)
}

// rebuild removes the data of a replica that was taken out of its group, so that
// it comes again from the others.
func (b Local) rebuild(ctx context.Context, id uint32) (nothing, error) {
	defer b.hostAgain()
	return nothing{}, b.erase(ctx, id)
}

// hostAgain has keepHosting look for what is to be open and is not.
func (b *Broker) hostAgain() {
	select {
	case b.emptied <- struct{}{}:
	default: // it is going to look anyway
	}
}

// erase closes a replica and removes its data, if its group does not count it. A
// request to do so may come late, when the replica is a member again: then what it
// has acknowledged must stay. So the leader is asked when the replica is closed,
// since a closed one can not come to be a voter that has caught up; and before, so
// that a replica that counts is not closed in vain.
func (b *Broker) erase(ctx context.Context, id uint32) (err error) {
	b.hosting.Lock()
	defer b.hosting.Unlock()
	if err := b.uncounted(ctx, id); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			b.hostAgain()
		}
	}()
	if err := b.closeData(ctx, id); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "close the group")
	}
	if err := b.uncounted(ctx, id); err != nil {
		return err
	}
	machine := shardlog.New(shardlog.Config{Group: id, Store: b.deps.Store, Cache: b.cache})
	if err := b.deps.Host.Erase(id, machine); err != nil {
		return stream.Wrap(stream.CodeInternal, err, "remove the group's data")
	}
	b.cache.DropGroup(id)
	if b.deps.OnErased != nil {
		b.deps.OnErased(id)
	}
	return nil
}

// restart closes a replica and opens it again: a cure for one that stands still.
func (b Local) restart(ctx context.Context, id uint32) (nothing, error) {
	b.hosting.Lock()
	defer b.hosting.Unlock()
	if id == raftlog.MetadataGroup {
		defer b.hostAgain()
		return nothing{}, b.restartMetadata(ctx)
	}
	if b.group(id) == nil {
		return nothing{}, stream.Errorf(stream.CodeNotFound, "this node has no replica of group %d", id)
	}
	defer b.hostAgain() // if it can not be opened now
	if err := b.closeData(ctx, id); err != nil {
		return nothing{}, stream.Wrap(stream.CodeUnavailable, err, "close the group")
	}
	if err := b.openData(ctx, id); err != nil {
		return nothing{}, stream.Wrap(stream.CodeUnavailable, err, "open the group")
	}
	return nothing{}, nil
}

// closeData ends a replica; hosting is locked. When ctx ends first it goes on ending
// by itself, and can not be opened before it has.
func (b *Broker) closeData(ctx context.Context, id uint32) error {
	g := b.group(id)
	if g == nil {
		return nil
	}
	b.setGroup(id, nil)
	g.cancel()
	return errors.Join(g.coalescer.Close(ctx), g.raft.Close(ctx))
}

// clusterReady returns when the cluster takes records, as far as this node sees:
// it is formed, and every group that is here has a leader, or is lost.
func (b *Broker) clusterReady(ctx context.Context) error {
	for {
		err := b.unready()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(leaderRetry):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}

// unready is why this node does not serve, nil if it does.
func (b *Broker) unready() error {
	if damaged := b.metaGroup().Status().Quarantined; damaged != nil {
		return fmt.Errorf("metadata group: %w", damaged)
	}
	t := b.meta.Topology()
	if err := b.unfit(t); err != nil {
		return err
	}
	switch {
	case b.metaGroup().LeaderID() == "":
		return errors.New("the metadata group has no leader: a majority of its nodes must be running")
	case !t.Formed:
		return fmt.Errorf("the cluster is forming: %d of %d nodes have joined", len(t.Nodes), t.Expect)
	}
	for _, g := range b.groupList() {
		if damaged := g.raft.Status().Quarantined; damaged != nil {
			return fmt.Errorf("data group %d: %w", g.id, damaged)
		}
		if g.raft.LeaderID() == "" && !b.lost(g.id) {
			return fmt.Errorf("data group %d has no leader", g.id)
		}
	}
	return nil
}

// unfit is why this node can not be a member of the cluster as it is now, nil if it
// can.
func (b *Broker) unfit(t *metadata.Topology) error {
	me, ok := t.Node(b.self())
	switch {
	case t.Version > b.cfg.Supports:
		return stream.Errorf(stream.CodeInvalidArgument, "the cluster uses format version %d, but this binary supports only version %d; upgrade Runnel", t.Version, b.cfg.Supports)
	case ok && me.State == metadata.NodeRemoved:
		return stream.Errorf(stream.CodeInvalidArgument, "this node was removed from the cluster; restart it with an empty data directory")
	case ok && me.Outdates(b.cfg.Start):
		return stream.Errorf(stream.CodeInvalidArgument, "this node's data directory is a stale copy: the same node has since run elsewhere with newer data")
	}
	return nil
}

// Unfit is why this node can not be a member of its cluster any more, nil if it can.
func (b *Broker) Unfit() error { return b.unfit(b.meta.Topology()) }

// StepDown hands the leadership of every group that this node leads to another
// replica, as a node does before it stops. It tries until ctx ends, or nobody is
// left who could take it.
func (b *Broker) StepDown(ctx context.Context) error {
	if b.alone() {
		return nil
	}
	groups := b.replicas()
	errs := make([]error, len(groups))
	var all sync.WaitGroup
	for i, g := range groups {
		all.Go(func() { errs[i] = b.handOver(ctx, g) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// transferable is what handOver needs of a group.
type transferable interface {
	Leadership() (leads bool, term uint64)
	Members() []raftlog.Member
	Transfer(ctx context.Context, node string) error
}

// handOver returns when another node leads a group, or none can.
func (b *Broker) handOver(ctx context.Context, g transferable) error {
	for {
		if leads, _ := g.Leadership(); !leads || b.allEnded(ctx, g.Members()) {
			return nil
		}
		err := g.Transfer(ctx, "")
		if err == nil {
			continue
		}
		select {
		case <-time.After(leaderRetry):
		case <-ctx.Done():
			return err
		}
	}
}

// allEnded tells whether no other voter can take a lead: there is none, or the
// processes of all have ended.
func (b *Broker) allEnded(ctx context.Context, members []raftlog.Member) bool {
	var there atomic.Bool
	var all sync.WaitGroup
	for _, m := range members {
		if m.Voter && m.Node != b.self() {
			all.Go(func() {
				if b.deps.Ended == nil || !b.deps.Ended(ctx, m.Node) {
					there.Store(true)
				}
			})
		}
	}
	all.Wait()
	return !there.Load()
}

func voters(members []raftlog.Member) (n int) {
	for _, m := range members {
		if m.Voter {
			n++
		}
	}
	return n
}
