package control

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// PendingStreams returns the streams that have an operation in progress.
func (svc *Service) PendingStreams() []stream.StreamID {
	var ids []stream.StreamID
	svc.meta.All(func(s *metadata.Stream) bool {
		if s.Op != nil {
			ids = append(ids, s.ID)
		}
		return true
	})
	slices.Sort(ids)
	return ids
}

// advance runs the steps of a stream's operation until it ends or must wait. It returns how long to
// wait and how many steps it took.
func (svc *Service) advance(ctx context.Context, id stream.StreamID) (after time.Duration, steps int, err error) {
	var before *metadata.Stream
	for ; ; steps++ {
		s, ok := svc.meta.StreamByID(id)
		if !ok || s.Op == nil {
			return 0, steps, nil
		}
		if s == before {
			return 0, steps - 1, fmt.Errorf("stream %s: the metadata group rejected the last step", s.Name)
		}
		before = s
		if wait := svc.until(s); wait > 0 {
			return wait, steps, nil
		}
		if err := svc.stepInTime(ctx, s); err != nil {
			if now, _ := svc.meta.StreamByID(id); now != s {
				steps++
			}
			return 0, steps, fmt.Errorf("stream %s: %w", s.Name, err)
		}
	}
}

// until returns how much of the lifecycle delay must pass before the next step.
func (svc *Service) until(s *metadata.Stream) time.Duration {
	op := s.Op
	waits := op.Step == metadata.StepFinish || op.Step == metadata.StepClose || op.Step == metadata.StepPlan || op.Kind == metadata.OpDelete
	if !waits {
		return 0
	}
	return max(0, time.Duration(op.DueMs-svc.cluster.MetadataTimeMs())*time.Millisecond)
}

// stepInTime runs a step with a timeout. All steps are idempotent.
func (svc *Service) stepInTime(ctx context.Context, s *metadata.Stream) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	return svc.step(ctx, s)
}

// step runs the next step of the operation and records it in the metadata.
func (svc *Service) step(ctx context.Context, s *metadata.Stream) error {
	switch {
	case s.Op.Step == metadata.StepFinish:
		return svc.commit(ctx, fault.Finished, &metadata.Finish{Stream: s.ID})
	case s.Op.Kind == metadata.OpCreate:
		return svc.finishCreation(ctx, s)
	case s.Op.Kind == metadata.OpDelete:
		return svc.finishDeletion(ctx, s)
	case s.Op.Kind == metadata.OpMove:
		return svc.moveRound(ctx, s)
	case s.Op.Kind == metadata.OpRole:
		return svc.changeRole(ctx, s)
	case s.Op.Kind == metadata.OpKeep:
		return svc.changeKeep(ctx, s)
	case s.Op.Kind == metadata.OpRetention:
		return svc.changeRetention(ctx, s)
	case s.Op.Kind == metadata.OpSeal, s.Op.Kind == metadata.OpUnseal:
		return svc.changeEncryption(ctx, s)
	case s.Op.Step == metadata.StepPlan:
		return svc.planRound(ctx, s)
	case s.Op.Step == metadata.StepClose:
		return svc.closeRound(ctx, s)
	case s.Op.Step == metadata.StepOpen:
		return svc.openRound(ctx, s)
	}
	return fmt.Errorf("operation %d has no step %d", s.Op.Kind, s.Op.Step)
}

// commit records a step. A command that no longer applies is not an error: the metadata has moved on,
// and the next step follows from its new state.
func (svc *Service) commit(ctx context.Context, at fault.Point, c metadata.Command) error {
	if _, err := svc.propose(ctx, c); err != nil && stream.CodeOf(err) != stream.CodeInvalidArgument {
		return err
	}
	return svc.fault(at)
}

func (svc *Service) finishCreation(ctx context.Context, s *metadata.Stream) error {
	if err := svc.prepare(ctx, s, s.Shards()); err != nil {
		return err
	}
	if err := svc.fault(fault.CreatePrepared); err != nil {
		return err
	}
	if s.Restoring() { // the restore opens each shard after its parents
		return svc.commit(ctx, fault.CreateRecorded, &metadata.Opened{Stream: s.ID})
	}
	if err := svc.open(ctx, s.Shards()); err != nil {
		return err
	}
	if err := svc.fault(fault.CreateOpened); err != nil {
		return err
	}
	return svc.commit(ctx, fault.CreateRecorded, &metadata.Opened{Stream: s.ID})
}

func (svc *Service) finishDeletion(ctx context.Context, s *metadata.Stream) (err error) {
	if s.Settings().Kept.DeletedMs != 0 {
		err = svc.sendKeep(ctx, s, inAllGroups(s.Shards()))
	} else {
		err = svc.DropShards(ctx, s.Shards(), false)
	}
	if err != nil {
		return err
	}
	if err := svc.fault(fault.DeleteShards); err != nil {
		return err
	}
	return svc.commit(ctx, fault.DeleteRecorded, &metadata.Removed{Stream: s.ID})
}

// changeRetention updates the data groups before the metadata, because the request returns once the
// metadata has the change.
func (svc *Service) changeRetention(ctx context.Context, s *metadata.Stream) error {
	if s.Op.Hours < s.RetentionHours && svc.BeforeRetentionCut != nil {
		svc.BeforeRetentionCut(ctx, s, s.Op.Hours)
	}
	_, err := svc.each(ctx, inAllGroups(s.Shards()), func(shards []*metadata.Shard) shardlog.Command {
		if s.Settings().Kept.Hours > 0 {
			return shardlog.KeepShards{Change: keepChange(s), RetentionHours: s.Op.Hours, Shards: shardIDs(shards)}
		}
		return shardlog.SetRetention{Shards: shardIDs(shards), Hours: s.Op.Hours}
	})
	if err != nil {
		return err
	}
	if err := svc.fault(fault.RetentionSet); err != nil {
		return err
	}
	return svc.commit(ctx, fault.RetentionRecorded, &metadata.RetentionDone{Stream: s.ID, Hours: s.Op.Hours})
}

func (svc *Service) planRound(ctx context.Context, s *metadata.Stream) error {
	children := metadata.Plan(s.OpenShards(), stream.EvenRanges(int(s.Op.Target)))
	if len(children) == 0 {
		return svc.commit(ctx, fault.Finished, &metadata.Finish{Stream: s.ID})
	}
	if err := svc.placeRound(ctx, s, svc.GroupsWithLeader(ctx), children); err != nil {
		return err
	}
	return svc.commit(ctx, fault.ReshardPlanned, &metadata.PlanRound{Stream: s.ID, First: s.NextShard, Children: children})
}

// closeRound prepares the children in their groups, closes the parents, and then switches the shard
// map in one entry. Between the last two steps no shard accepts these hash keys, and puts wait.
func (svc *Service) closeRound(ctx context.Context, s *metadata.Stream) error {
	if err := svc.prepare(ctx, s, s.Round()); err != nil {
		return err
	}
	if err := svc.fault(fault.ReshardPrepared); err != nil {
		return err
	}
	parents, err := svc.parentsOf(ctx, s)
	if err != nil {
		return err
	}
	if planted.On(planted.FlipFirst) {
		early := &metadata.Flip{Stream: s.ID, First: s.Op.First}
		for _, p := range parents {
			early.Endings = append(early.Endings, metadata.Ending{Shard: p.ID.Index, ClosedMs: svc.cluster.MetadataTimeMs()})
		}
		if err := svc.commit(ctx, fault.ReshardFlipped, early); err != nil {
			return err
		}
	}
	flipped := svc.meta.Index() + 1 // the flip comes after everything published so far
	states, err := svc.each(ctx, parents, func(shards []*metadata.Shard) shardlog.Command {
		return shardlog.CloseShards{Shards: shardIDs(shards), MetaIndex: flipped}
	})
	if err != nil {
		return err
	}
	if err := svc.fault(fault.ReshardClosed); err != nil {
		return err
	}
	c := &metadata.Flip{Stream: s.ID, First: s.Op.First}
	for _, p := range parents {
		st := states[p.ID]
		c.Endings = append(c.Endings, metadata.Ending{Shard: p.ID.Index, End: st.EndPosition, ClosedMs: st.ClosedMs})
	}
	return svc.commit(ctx, fault.ReshardFlipped, c)
}

// parentsOf returns the parents of a prepared round, after checking again that all their groups accept
// writes. Closing only some would block their writes for nothing.
func (svc *Service) parentsOf(ctx context.Context, s *metadata.Stream) (parents []*metadata.Shard, err error) {
	answered := make(map[uint32]bool)
	for _, child := range s.Round() {
		answered[child.Group] = true
	}
	var groups []uint32
	for _, index := range s.RoundParents() {
		sh, ok := s.Shard(index)
		if !ok {
			return nil, fmt.Errorf("parent shard %s of the resharding round not found", stream.ShardName(index))
		}
		parents = append(parents, sh)
		if !answered[sh.Group] {
			groups = append(groups, sh.Group)
		}
	}
	return parents, svc.probeGroups(ctx, groups)
}

func (svc *Service) openRound(ctx context.Context, s *metadata.Stream) error {
	if err := svc.open(ctx, s.Round()); err != nil {
		return err
	}
	if err := svc.fault(fault.ReshardOpened); err != nil {
		return err
	}
	return svc.commit(ctx, fault.ReshardRecorded, &metadata.Opened{Stream: s.ID, First: s.Op.First})
}

// prepare creates shards in their groups. They accept no records yet.
func (svc *Service) prepare(ctx context.Context, s *metadata.Stream, shards []*metadata.Shard) error {
	_, err := svc.each(ctx, shards, func(shards []*metadata.Shard) shardlog.Command {
		specs := make([]shardlog.ShardSpec, len(shards))
		for i, sh := range shards {
			specs[i] = specOf(s, sh)
		}
		return shardlog.Prepare{Shards: specs}
	})
	if err == nil && s.Settings().Kept.Hours > 0 { // or an undone cut would leave a gap between a parent and its children
		err = svc.sendKeep(ctx, s, shards)
	}
	if err == nil && s.Settings().Mirror.State == mirror.Copying {
		return svc.sendRole(ctx, s, shards)
	}
	return err
}

func specOf(s *metadata.Stream, sh *metadata.Shard) shardlog.ShardSpec {
	return shardlog.ShardSpec{ID: sh.ID, CreatedSec: sh.CreatedSec, RetentionHours: s.RetentionHours, Sealing: sealingOf(s), UntilRead: stream.BehindDelivery(s.Name)}
}

// open lets shards accept records. No arrival time precedes the shard's entry into the map.
func (svc *Service) open(ctx context.Context, shards []*metadata.Shard) error {
	_, err := svc.each(ctx, shards, func(shards []*metadata.Shard) shardlog.Command {
		openings := make([]shardlog.Opening, len(shards))
		for i, sh := range shards {
			openings[i] = shardlog.Opening{ID: sh.ID, ArrivalFloorMs: sh.OpenedMs}
		}
		return shardlog.OpenShards{Shards: openings}
	})
	return err
}

// DropShards deletes shards from their groups. If expired is set, a leader whose clock is in doubt
// rejects the deletion.
func (svc *Service) DropShards(ctx context.Context, shards []*metadata.Shard, expired bool) error {
	_, err := svc.eachGroup(ctx, inAllGroups(shards), expired, func(shards []*metadata.Shard) shardlog.Command {
		return shardlog.DeleteShards{Shards: shardIDs(shards)}
	})
	return err
}

func shardIDs(shards []*metadata.Shard) []stream.ShardID {
	ids := make([]stream.ShardID, len(shards))
	for i, sh := range shards {
		ids[i] = sh.ID
	}
	return ids
}

// each sends each group one command for its shards, or several if there are very many. Groups are
// handled in parallel. It returns the resulting shard states.
func (svc *Service) each(ctx context.Context, shards []*metadata.Shard, command func([]*metadata.Shard) shardlog.Command) (map[stream.ShardID]shardlog.ShardState, error) {
	return svc.eachGroup(ctx, shards, false, command)
}

func (svc *Service) eachGroup(ctx context.Context, shards []*metadata.Shard, expired bool, command func([]*metadata.Shard) shardlog.Command) (map[stream.ShardID]shardlog.ShardState, error) {
	parts := make(map[uint32][]*metadata.Shard)
	for _, sh := range shards {
		parts[sh.Group] = append(parts[sh.Group], sh)
	}
	type told struct {
		shards  []*metadata.Shard
		answers []shardlog.ShardAnswer
	}
	answers := make(chan told, len(shards)/shardgroup.ShardsPerEntry+len(parts))
	all, ctx := errgroup.WithContext(ctx)
	for group, mine := range parts {
		all.Go(func() error {
			for part := range slices.Chunk(mine, shardgroup.ShardsPerEntry) {
				answer, err := svc.groups.Do(ctx, group, command(part), expired)
				if err != nil {
					return fmt.Errorf("group %d: %w", group, err)
				}
				answers <- told{part, answer.Shards}
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	close(answers)
	states := make(map[stream.ShardID]shardlog.ShardState, len(shards))
	for part := range answers {
		for i, a := range part.answers {
			if part.shards[i].Phase == metadata.Closed && stream.CodeOf(a.Err) == stream.CodeNotFound {
				continue // expired, but still listed in the metadata
			}
			if a.Err != nil {
				return nil, a.Err
			}
			states[a.State.ID] = a.State
		}
	}
	return states, nil
}
