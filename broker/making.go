package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A data group is made by its home: that bootstraps it, says so, and opens it when
// the metadata have taken its word. If the home is lost before, the group gets
// another. So several nodes may have bootstrapped it, of which the metadata name one
// for ever. A node notes that it has begun before it does: what it has made in vain
// goes before the group may be opened, for it would lead itself.

// madeKey tells that this node has begun to make a group and does not know yet that
// the metadata have taken it.
func madeKey(group uint32) []byte { return key.Node(fmt.Sprintf("group-made-%d", group)) }

// make makes sure that a group may be opened here: that it is made, and that what is
// here is no other that was made in vain.
func (b *Broker) make(ctx context.Context, id uint32) error {
	if !b.meta.Bootstrapped(id) {
		if err := b.note(madeKey(id)); err != nil {
			return err
		}
		if err := b.bootstrap(id); err != nil {
			return err
		}
		b.pass(fault.GroupBegun)
		_, err := atMeta(ctx, b, callReady, readyCall{id, b.self()}, b.Local().groupReady)
		if stream.CodeOf(err) == stream.CodeInvalidArgument {
			return stream.Wrap(stream.CodeUnavailable, err, "the group was reassigned to another node, and this node's metadata is not up to date yet")
		}
		if err != nil {
			return err
		}
		if err := b.knowMade(ctx, id); err != nil {
			return err
		}
	}
	begun, err := b.has(madeKey(id))
	if err != nil || !begun {
		return err
	}
	void := !b.alone() && b.meta.Topology().Maker(id) != b.self()
	if void {
		b.log.Warn("discarding a partly created group that was reassigned to another node", "group", id, "maker", b.meta.Topology().Maker(id))
		machine := shardlog.New(shardlog.Config{Group: id, Store: b.deps.Store, Cache: b.cache})
		if err := b.deps.Host.Erase(id, machine); err != nil {
			return stream.Wrap(stream.CodeInternal, err, "remove a partly created group")
		}
	}
	if err := Made(b.deps.Store, id); err != nil || !void {
		return err
	}
	return stream.Errorf(stream.CodeUnavailable, "group %d was created by another node", id) // is it to be here at all?
}

// Made notes in a store that what it has of a group is nothing that was made in vain.
func Made(store *storage.Store, group uint32) error {
	batch := store.NewBatch()
	defer batch.Close()
	batch.Delete(madeKey(group))
	return batch.Commit(true)
}

func (b *Broker) note(k []byte) error {
	batch := b.deps.Store.NewBatch()
	defer batch.Close()
	batch.Set(k, []byte{1})
	return batch.Commit(true)
}

// knowMade returns when this node knows who has made a group.
func (b *Broker) knowMade(ctx context.Context, id uint32) error {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	for !b.meta.Bootstrapped(id) {
		select {
		case <-time.After(freshenEvery):
		case <-ctx.Done():
			return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "timed out waiting for the metadata to confirm the new group")
		}
	}
	return nil
}

// readyCall says that a node has bootstrapped a group.
type readyCall struct {
	Group uint32
	Home  string
}

// groupReady notes that a group was bootstrapped.
func (b Local) groupReady(ctx context.Context, c readyCall) (nothing, error) {
	_, err := b.propose(ctx, &metadata.GroupReady{Group: c.Group, Home: c.Home})
	b.pass(fault.GroupReady)
	return nothing{}, err
}

// lostHomeAfter is how long the home of a group that is still to be made may be out
// of reach before the group gets another.
const lostHomeAfter = 10 * time.Second

// settle gives groups that are still to be made another home, if theirs can not make
// them or is not to.
func (p *placer) settle(ctx context.Context, s scene) (busy bool) {
	for id := uint32(1); id <= p.b.meta.Founded(); id++ {
		was := s.t.Replicas(id)
		if p.b.meta.Bootstrapped(id) || len(was) == 0 {
			continue
		}
		busy = true
		p.note("group %d is being created on node %s", id, was[0])
		home := was[0]
		if p.fitHome(s, home) || p.b.meta.Bootstrapped(id) {
			continue
		}
		next := p.leastLoaded(s)
		if next == "" || next == home {
			continue
		}
		if _, err := p.b.propose(ctx, &metadata.Place{Group: id, Was: was, Nodes: []string{next}}); err != nil {
			p.b.log.Warn("cannot reassign an uncreated group; will retry", "group", id, "error", err)
			continue
		}
		p.b.pass(fault.GroupPlaced)
		p.b.log.Info("reassigning an uncreated group to another node", "group", id, "from", home, "to", next)
	}
	return busy
}

// fitHome tells whether a node may be expected to make a group.
func (p *placer) fitHome(s scene, node string) bool {
	for _, n := range s.nodes {
		if n.ID == node {
			return n.State == placement.Active && p.lostFor(node) < lostHomeAfter
		}
	}
	return false
}

// leastLoaded is the active node in reach that has the fewest replicas, "" if there
// is none.
func (p *placer) leastLoaded(s scene) (home string) {
	load := map[string]int{}
	for _, g := range s.all {
		for _, n := range g.Nodes {
			load[n]++
		}
	}
	for _, n := range s.nodes {
		if _, reached := s.found[n.ID]; n.State != placement.Active || !reached {
			continue
		}
		if home == "" || load[n.ID] < load[home] {
			home = n.ID
		}
	}
	return home
}
