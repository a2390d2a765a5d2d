package cluster

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Kind is a type of data group: a state machine and what runs beside it on each replica. A
// group's kind is recorded in the metadata and never changes.
type Kind struct {
	ID      uint8  // stored in the metadata; see docs/internals/formats/metadata.md
	Name    string // for messages, such as "the key-value store"
	Version uint32 // the format version that groups of this kind require

	// NewMachine returns a group's state machine. It must have no side effects, because it is also
	// called to learn which keys to erase. If the machine has a method Mark() Mark, replicas are
	// compared by it and one that has diverged is quarantined.
	NewMachine func(group uint32) raftlog.StateMachine
	// Start, if set, runs after the Raft group is opened and before the replica is published. ctx
	// is canceled when the replica closes. Then stop, if not nil, is called, before Raft closes;
	// it is called again only if it failed.
	Start func(ctx context.Context, r *Replica) (stop func(context.Context) error, err error)
	// Erased, if set, is called after this node's replica of a group was removed.
	Erased func(group uint32)
}

// AddKind registers a kind. It panics after Open, or if the ID is taken.
func (c *Cluster) AddKind(k Kind) {
	c.checkNotOpened("kind " + k.Name)
	if _, taken := c.kinds[k.ID]; taken {
		panic(fmt.Sprintf("cluster: kind %d is registered twice", k.ID))
	}
	c.kinds[k.ID] = k
}

func (c *Cluster) kindOf(group uint32) (Kind, error) {
	id := c.meta.GroupKind(group)
	k, ok := c.kinds[id]
	if !ok {
		return k, stream.Errorf(stream.CodeInvalidArgument, "group %d is of kind %d, which this binary does not support; upgrade Runnel", group, id)
	}
	return k, nil
}

// Groups returns the groups of a kind in ascending order, according to this node's metadata.
func (c *Cluster) Groups(kind uint8) []uint32 { return c.meta.GroupsOfKind(kind) }

// EnsureGroups returns a kind's initial groups once they have enough replicas to take writes. If the
// kind has none, it first calls RequireVersion and creates n groups, or as many as there are groups
// of shards if n is not positive. The initial groups never change afterwards, whatever n is. If they
// are ready already, EnsureGroups asks no other node.
func (c *Cluster) EnsureGroups(ctx context.Context, kind uint8, n int) ([]uint32, error) {
	k, ok := c.kinds[kind]
	if !ok {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "group kind %d is not registered", kind)
	}
	if groups, ready := c.readyGroups(kind); ready {
		return groups, nil
	}
	ctx, cancel := context.WithTimeout(ctx, OperationTimeout)
	defer cancel()
	if err := c.addGroups(ctx, k, n); err != nil {
		return nil, err
	}
	for {
		if groups, ready := c.readyGroups(kind); ready {
			return groups, nil
		}
		select {
		case <-time.After(RetryInterval):
		case <-ctx.Done():
			return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "the groups of "+k.Name+" are still being created; retry shortly")
		case <-c.ctx.Done():
			return nil, ErrStopping
		}
	}
}

func (c *Cluster) readyGroups(kind uint8) (groups []uint32, ready bool) {
	_, initial := c.meta.InitialGroups(kind)
	groups = c.Groups(kind)[:initial]
	t := c.meta.Topology()
	for _, id := range groups {
		if !c.meta.Bootstrapped(id) || !t.Complete(id) {
			return nil, false
		}
		// A standalone node does not retry a call for lack of a leader, so it must lead already.
		if r := c.Replica(id); c.Standalone() && (r == nil || r.Raft.LeaderID() == "") {
			return nil, false
		}
	}
	return groups, len(groups) > 0
}

func (c *Cluster) addGroups(ctx context.Context, k Kind, n int) error {
	if len(c.Groups(k.ID)) == 0 {
		if err := c.RequireVersion(ctx, max(k.Version, metadata.VersionKinds), k.Name); err != nil {
			return err
		}
		if n <= 0 {
			n = len(c.Groups(metadata.KindShards))
		}
		req := addGroupsCall{Kind: k.ID, Count: uint32(min(n, math.MaxInt32))}
		if _, err := AtLeader(ctx, c, raftlog.MetadataGroup, callAddGroups, req); err != nil {
			return err
		}
	}
	if !c.Standalone() {
		return nil // each node's hostingLoop and the controller do the rest
	}
	if err := c.hostAll(ctx); err != nil {
		return err
	}
	for _, id := range c.Groups(k.ID) {
		r := c.Replica(id)
		if r == nil {
			continue // ctx has ended, which the caller reports
		}
		if err := r.Raft.Ready(ctx); err != nil {
			return stream.Wrap(stream.CodeUnavailable, err, fmt.Sprintf("group %d has no leader yet", id))
		}
	}
	return nil
}

type addGroupsCall struct {
	Kind  uint8  `json:"Kind"`
	Count uint32 `json:"Count"`
}

// handleAddGroups spreads the new groups over the active nodes that respond.
func (c *Cluster) handleAddGroups(ctx context.Context, req addGroupsCall) (Empty, error) {
	cmd := &metadata.AddGroups{Kind: req.Kind, Count: req.Count}
	t := c.meta.Topology()
	reached := c.Survey(ctx, t)
	for _, n := range t.Nodes {
		if _, ok := reached[n.ID]; ok && n.State == metadata.NodeActive {
			cmd.Homes = append(cmd.Homes, n.ID)
		}
	}
	if len(t.Nodes) > 0 && len(cmd.Homes) == 0 {
		return Empty{}, stream.Errorf(stream.CodeUnavailable, "cannot create groups: no active node is reachable")
	}
	_, err := c.ProposeMetadata(ctx, cmd)
	return Empty{}, err
}
