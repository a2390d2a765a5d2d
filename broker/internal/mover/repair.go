package mover

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

var callStates = cluster.Call[shardsCall, []shardlog.ShardState]{Name: "group.shards", Idempotent: true}

func (m *Mover) handleStates(ctx context.Context, c shardsCall) ([]shardlog.ShardState, error) {
	g, err := m.led(ctx, c.Group)
	if err != nil {
		return nil, err
	}
	states := make([]shardlog.ShardState, len(c.Shards))
	for i, id := range c.Shards {
		states[i], _ = g.Machine.Shard(id)
	}
	return states, nil
}

// repair moves a shard whose groups are from different moments, as they can be after a recovery. Any
// number of them may take themselves for its head. It fences them all, and gives them one new history
// that reaches every record they have.
func (m *Mover) repair(ctx context.Context, sh *metadata.Shard, spec shardlog.ShardSpec) (*spans.History, error) {
	states, err := m.fenceAll(ctx, sh)
	if err != nil {
		return nil, err
	}
	h, err := m.newestHandover(ctx, states)
	if err != nil {
		return nil, err
	}
	h.History, h.ShardSpec = merge(sh, states), spec
	h.ArrivalFloorMs, h.Next = h.History.LastMs()+1, max(h.Next, h.History.Last()+1)
	groups := map[uint32]bool{sh.MovingTo: true}
	for _, group := range h.History.Former {
		groups[group] = true
	}
	return h.History, inParallel(groups, func(group uint32, _ bool) error {
		commands := []shardlog.Command{shardlog.Prepare{Shards: []shardlog.ShardSpec{spec}}, shardlog.AdoptShards{Shards: []handover.Shard{h}}}
		if group == sh.MovingTo && sh.Phase == metadata.Closed {
			commands = append(commands, shardlog.CloseShards{Shards: []stream.ShardID{sh.ID}})
		}
		for _, c := range commands {
			if _, err := m.groups.Do(ctx, group, c, false); err != nil {
				return err
			}
		}
		return nil
	})
}

// fenceAll returns the final states of a shard in all groups that have had it.
func (m *Mover) fenceAll(ctx context.Context, sh *metadata.Shard) (map[uint32]shardlog.ShardState, error) {
	found, err := askAll(ctx, m, callStates, func(group uint32) shardsCall { return shardsCall{group, []stream.ShardID{sh.ID}} })
	if err == nil {
		err = m.cluster.ReadBarrier(ctx)
	}
	if err != nil {
		return nil, err
	}
	// A deposed leader also finds differences, and must not fence the shard's true head.
	s, ok := m.meta.StreamByID(sh.ID.Stream)
	if !ok || s.Status != metadata.Active || !slices.Contains(s.Shards(), sh) || !m.cluster.LeadsMetadata() {
		return nil, errDisagree
	}
	states := map[uint32]shardlog.ShardState{}
	for group, one := range found {
		st := one[0]
		if st.Phase == shardlog.Open {
			d := handover.Departure{ID: sh.ID, Moves: st.History().Count()} // to no group
			a, err := m.groups.Do(ctx, group, shardlog.FenceShards{Shards: []handover.Departure{d}}, false)
			if err != nil {
				return nil, err
			}
			if st = a.Shards[0].State; st.History().Count() != d.Moves+1 {
				return nil, errDisagree
			}
		}
		if st.Phase == shardlog.Moved || st.Phase == shardlog.Closed {
			states[group] = st
		}
	}
	return states, nil
}

// newestHandover returns the checkpoints and producers of the group that got the shard's last record.
// Later checkpoints may be lost, which repeats records but skips none.
func (m *Mover) newestHandover(ctx context.Context, states map[uint32]shardlog.ShardState) (handover.Shard, error) {
	if len(states) == 0 {
		return handover.Shard{}, nil
	}
	group := slices.MaxFunc(slices.Sorted(maps.Keys(states)), func(a, b uint32) int {
		return cmp.Or(cmp.Compare(states[a].Total().LastPosition, states[b].Total().LastPosition),
			cmp.Compare(states[a].History().Count(), states[b].History().Count()))
	})
	all, err := m.handovers(ctx, group, []version{{states[group].ID, states[group].History().Count()}})
	if err != nil {
		return handover.Shard{}, err
	}
	return all[0], nil
}

// merge returns a history that is newer than all that are known, and has the spans of all of them.
func merge(sh *metadata.Shard, states map[uint32]shardlog.ShardState) *spans.History {
	h := &spans.History{Former: sh.AllGroups()}
	var all []spans.Span
	include := func(known *spans.History) {
		if known != nil {
			h.Moves, all = max(h.Moves, known.Moves), append(all, known.Spans...)
			h.DroppedLast, h.DroppedMs = max(h.DroppedLast, known.DroppedLast), max(h.DroppedMs, known.DroppedMs)
		}
	}
	include(sh.History)
	for group, st := range states {
		include(st.History())
		st = shardstate.Visible(st)
		all = append(all, spans.Span{Group: group, Last: st.LastPosition, LastMs: st.LastArrivalMs})
	}
	// A group that the metadata has not heard of was lost with its records.
	all = slices.DeleteFunc(all, func(s spans.Span) bool { return states[s.Group].Phase == 0 })
	sorting.Sort(all, func(a, b spans.Span) int { return cmp.Or(cmp.Compare(a.Last, b.Last), cmp.Compare(a.Group, b.Group)) })
	for _, span := range all {
		h = h.After(span, 0)
	}
	return h.After(spans.Span{Group: sh.Group}, sh.MovingTo)
}
