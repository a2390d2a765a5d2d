package coordinator

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// Copier reads and writes checkpoints without a lease. It is safe for concurrent use.
type Copier struct{ svc *Service }

// Copier returns the service's Copier.
func (svc *Service) Copier() Copier { return Copier{svc} }

// Read returns a group's checkpoints in all shards, by index. It does not check that the group exists.
func (c Copier) Read(ctx context.Context, name string, id stream.StreamID, group string) ([]mirror.Checkpoint, error) {
	s, err := c.svc.groups.StreamNamedWithID(ctx, name, id)
	if err != nil {
		return nil, err
	}
	known, err := c.svc.progress(ctx, s, shardlog.ConsumerGroup{Stream: s.ID, Name: group}, shardIndexes(s), false)
	all := make([]mirror.Checkpoint, len(known))
	for i, p := range known {
		all[i] = mirror.Checkpoint{Shard: p.Shard, Next: p.Next, Finished: p.Finished, Note: p.Note}
	}
	sorting.Sort(all, func(a, b mirror.Checkpoint) int { return cmp.Compare(a.Shard, b.Shard) })
	return all, err
}

// Write replaces some checkpoints of a group on a copy, and creates the group if necessary. It fails with
// CodeInUse if the group has members, and with CodeFenced after the promotion.
func (c Copier) Write(ctx context.Context, name string, id stream.StreamID, group string, at []mirror.Checkpoint) error {
	return c.WriteFiltered(ctx, name, id, group, "", at)
}

// WriteFiltered is Write that also gives the group a filter, or removes it if pattern is empty.
func (c Copier) WriteFiltered(ctx context.Context, name string, id stream.StreamID, group, pattern string, at []mirror.Checkpoint) error {
	pattern, err := c.svc.admitFilter(ctx, group, pattern)
	if err != nil {
		return err
	}
	_, err = atCoordinator(ctx, c.svc, callImport, name, group, groupCall{Beat: Heartbeat{StreamID: id, Filter: pattern}, Import: at})
	return err
}

func (svc *Service) handleImport(ctx context.Context, c groupCall) (none cluster.Empty, _ error) {
	t, err := svc.coordinate(ctx, c, &stream.From{Kind: stream.TrimHorizon})
	if err != nil {
		return none, err
	}
	defer t.unlock()
	if n := t.group.Size(); n > 0 {
		return none, stream.Errorf(stream.CodeInUse, "it has %d members in this cluster; it follows the source again when they have left", n)
	}
	if err := t.lease(ctx, shardlog.Owner{}, t.abandoned()); err != nil {
		return none, err
	}
	defer func() { t.group = nil }() // the next call loads the new checkpoints
	if err := t.refresh(ctx); err != nil {
		return none, err
	}
	wanted := map[uint32]mirror.Checkpoint{}
	for _, p := range c.Import {
		wanted[p.Shard] = p
	}
	known, err := t.progress(ctx, slices.Sorted(maps.Keys(wanted)))
	if err != nil {
		return none, err
	}
	if t.s.Settings().Mirror.State != mirror.Copying {
		return none, stream.Errorf(stream.CodeFenced, "stream %s is no longer a mirror's copy", c.Stream)
	}
	if err := t.nextGeneration(ctx); err != nil { // see fences
		return none, err
	}
	t.rebalances-- // it has no members to rebalance
	if err := t.setFilter(ctx, c.Beat.Filter); err != nil {
		return none, err
	}
	return none, t.overwrite(ctx, known, wanted)
}

// overwrite saves checkpoints as the holder of their unassigned leases, which stores each position
// together with its note. A save cannot go back, so such a checkpoint is first moved.
func (t *session) overwrite(ctx context.Context, known []progress, wanted map[uint32]mirror.Checkpoint) error {
	seen, stored := fences{}, map[uint32]*shardlog.Checkpoint{}
	for i, p := range known {
		seen[p.Shard], stored[p.Shard] = p.fence, &known[i].Checkpoint
	}
	return t.withFences(ctx, seen, func(ctx context.Context, group uint32, shards []uint32, fence shardlog.Fence) ([]shardlog.CheckpointAnswer, error) {
		move := shardlog.MoveCheckpoints{Of: t.of, Fence: fence}
		for _, index := range shards {
			if p, next := stored[index], wanted[index].Next; p.Epoch == 0 || p.Finished || next < p.Next {
				// A move to the end of a closed shard would finish it.
				move.To = append(move.To, shardlog.Place{Shard: index, Next: max(next, 1) - 1})
			}
		}
		if len(move.To) > 0 {
			a, err := t.svc.groups.Do(ctx, group, move, false)
			if err := cmp.Or(err, firstRefusal(a.Checkpoints)); err != nil {
				return nil, err
			}
			for _, moved := range a.Checkpoints {
				*stored[moved.Shard] = moved.Checkpoint
			}
		}
		byOwner := map[string][]shardlog.Save{} // a finished shard keeps its last owner
		for _, index := range shards {
			p, to := stored[index], wanted[index]
			byOwner[p.Owner.ID] = append(byOwner[p.Owner.ID], shardlog.Save{
				ExpectedLease: shardlog.ExpectedLease{Shard: index, Epoch: p.Epoch}, Next: to.Next, Finished: to.Finished, Note: to.Note,
			})
		}
		var answers []shardlog.CheckpointAnswer
		for owner, saves := range byOwner {
			a, err := t.svc.groups.Do(ctx, group, shardlog.SaveCheckpoints{Of: t.of, Member: owner, Saves: saves}, false)
			if err != nil {
				return nil, err
			}
			answers = append(answers, a.Checkpoints...)
		}
		return answers, nil
	})
}
