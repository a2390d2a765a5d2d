// Package mover carries out the steps of a shard's move that take place in data groups; see
// docs/internals/design/streams.md#moving-shards. The control plane calls it on the metadata leader, and records
// the results. Every step can be repeated, also by a leader that has been deposed.
package mover

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/internal/reread"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/stream"
)

// Mover is safe for concurrent use.
type Mover struct {
	groups  *shardgroup.Service
	cluster *cluster.Cluster
	meta    *metadata.Machine
	fault   func(fault.Point) error
}

// New returns a node's Mover and registers its peer calls. An error of pass ends a move at that point.
func New(groups *shardgroup.Service, pass func(fault.Point) error) *Mover {
	c := groups.Cluster()
	m := &Mover{groups: groups, cluster: c, meta: c.Metadata(), fault: pass}
	cluster.Handle(c, callHandover, m.handleHandover)
	cluster.Handle(c, callStates, m.handleStates)
	cluster.Handle(c, callMoved, m.handleMoved)
	cluster.Handle(c, callRead, m.handleRead)
	return m
}

// errDisagree means that a group's history of a shard is not the expected one. Either a newer leader has
// finished the move, or the cluster was recovered.
var errDisagree = errors.New("the group and the metadata disagree on the shard's moves")

// Move hands shards of one group to their common MovingTo, which has prepared them. It returns their new
// histories in the same order. From the fence until the caller has recorded those, the shards' puts wait.
func (m *Mover) Move(ctx context.Context, shards []*metadata.Shard, specOf func(*metadata.Shard) shardlog.ShardSpec) ([]metadata.ShardHistory, error) {
	moved, err := m.handOver(ctx, shards)
	if err != nil {
		return nil, err
	}
	histories := make([]metadata.ShardHistory, len(shards))
	for i, sh := range shards {
		if moved[sh.ID] == nil {
			if moved[sh.ID], err = m.repair(ctx, sh, specOf(sh)); err != nil {
				return nil, fmt.Errorf("repair the history of %s: %w", sh.ID.Name(), err)
			}
		}
		histories[i] = metadata.ShardHistory{Shard: sh.ID.Index, History: moved[sh.ID]}
	}
	return histories, m.fault(fault.MoveAdopted)
}

// handOver returns the histories of the shards that the target has adopted. The others need a repair.
func (m *Mover) handOver(ctx context.Context, shards []*metadata.Shard) (map[stream.ShardID]*spans.History, error) {
	source, target, moved := shards[0].Group, shards[0].MovingTo, map[stream.ShardID]*spans.History{}
	if source == target {
		return moved, nil
	}
	var fence shardlog.FenceShards
	for _, sh := range shards {
		fence.Shards = append(fence.Shards, handover.Departure{ID: sh.ID, To: target, Moves: sh.History.Count(), DroppedLast: sh.History.Dropped()})
	}
	a, err := m.groups.Do(ctx, source, fence, false)
	if err != nil {
		return nil, fmt.Errorf("group %d: %w", source, err)
	}
	if err := m.fault(fault.MoveFenced); err != nil {
		return nil, err
	}
	var left []version
	for i, d := range fence.Shards {
		if h := a.Shards[i].State.History(); h.Count() == d.Moves+1 && h.Head == target {
			left = append(left, version{d.ID, h.Moves})
		}
	}
	for len(left) > 0 {
		some, err := m.handovers(ctx, source, left)
		if err != nil {
			return nil, fmt.Errorf("group %d: %w", source, err)
		}
		a, err := m.groups.Do(ctx, target, shardlog.AdoptShards{Shards: some}, false)
		if err != nil {
			return nil, fmt.Errorf("group %d: %w", target, err)
		}
		for i, s := range a.Shards {
			if h := s.State.History(); s.State.Phase == shardlog.Open && h.Count() == left[i].Moves {
				moved[s.State.ID] = h
			}
		}
		left = left[len(some):]
	}
	return moved, nil
}

// inParallel calls f for each group. A failure does not cancel the other calls.
func inParallel[T any](byGroup map[uint32]T, f func(group uint32, work T) error) error {
	var all errgroup.Group
	for group, work := range byGroup {
		all.Go(func() error {
			if err := f(group, work); err != nil {
				return fmt.Errorf("group %d: %w", group, err)
			}
			return nil
		})
	}
	return all.Wait()
}

// version is a shard after a number of moves.
type version struct {
	ID    stream.ShardID `json:"ID"`
	Moves uint32         `json:"Moves"`
}

// handoverCall asks for the state of fenced shards. The response may cover only the first shards.
type handoverCall struct {
	Group  uint32    `json:"Group"`
	Shards []version `json:"Shards"`
}

var callHandover = cluster.Call[handoverCall, []byte]{Name: "group.handover", Idempotent: true}

// handoverBytes is the size at which a response, and so an entry, takes no further shard. With all the
// producers and consumer groups that it can have, one shard takes about 3 MiB.
const handoverBytes = 256 << 10

// handovers returns the state of at least the first of the shards.
func (m *Mover) handovers(ctx context.Context, group uint32, shards []version) (all []handover.Shard, err error) {
	encoded, err := cluster.AtLeader(ctx, m.cluster, group, callHandover, handoverCall{group, shards})
	if err != nil {
		return nil, err
	}
	r := staterows.NewReader(encoded)
	for r.Len() > 0 && !r.Failed() {
		all = append(all, handover.ReadShard(r))
	}
	r.Require(len(all) > 0 && len(all) <= len(shards))
	return all, r.End("handover")
}

func (m *Mover) handleHandover(ctx context.Context, c handoverCall) (encoded []byte, err error) {
	g := m.groups.Get(c.Group)
	if g == nil {
		return nil, cluster.ErrNoLeader
	}
	for _, want := range c.Shards {
		h, err := reread.State(ctx, g.AwaitRepair, "read the state of a moving shard", func() (handover.Shard, error) { return g.Machine.Handover(want.ID) })
		switch {
		case err != nil:
			return nil, err
		case h.History.Count() < want.Moves: // this replica has not applied the fence
			return nil, cluster.ErrNoLeader
		case h.History.Count() > want.Moves:
			return nil, errDisagree
		case h.History == nil: // only a repair asks for such a shard, and replaces the history
			h.History = h.History.After(spans.Span{Group: g.ID}, g.ID)
		}
		if encoded = handover.PutShard(encoded, h); len(encoded) >= handoverBytes {
			break
		}
	}
	return encoded, nil
}

// led returns this node's replica of a group, once a majority has confirmed that it leads.
func (m *Mover) led(ctx context.Context, group uint32) (*shardgroup.Group, error) {
	g := m.groups.Get(group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	return g, cluster.VerifyLeader(ctx, g.Raft)
}

// askAll makes a call at the leader of every group of shards that has been created.
func askAll[Q, A any](ctx context.Context, m *Mover, call cluster.Call[Q, A], request func(group uint32) Q) (map[uint32]A, error) {
	var mu sync.Mutex
	requests, answers := map[uint32]Q{}, map[uint32]A{}
	for _, group := range m.cluster.Groups(metadata.KindShards) {
		if m.meta.Bootstrapped(group) {
			requests[group] = request(group)
		}
	}
	return answers, inParallel(requests, func(group uint32, q Q) error {
		a, err := cluster.AtLeader(ctx, m.cluster, group, call, q)
		mu.Lock()
		defer mu.Unlock()
		answers[group] = a
		return err
	})
}
