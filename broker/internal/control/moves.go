package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// movesPerRound bounds the shards of a stream whose puts wait at the same time.
const movesPerRound = 64

type moveCall struct {
	Stream stream.StreamID `json:"Stream"`
	Moves  []spans.Move    `json:"Moves"`
}

var callMove = cluster.Call[moveCall, cluster.Empty]{Name: "stream.move", Idempotent: true}

// MoveShards implements broker.Broker.MoveShards, which documents it.
func (svc *Service) MoveShards(ctx context.Context, id stream.StreamID, moves []spans.Move) error {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	if err := svc.meta.CheckVersion(&metadata.BeginMove{}); err != nil { // an older leader would not know the call
		return err
	}
	for round := range slices.Chunk(moves, movesPerRound) {
		if _, err := changeMetadata(ctx, svc, callMove, moveCall{id, round}); err != nil {
			return err
		}
	}
	return nil
}

func (svc *Service) handleMove(ctx context.Context, c moveCall) (done cluster.Empty, err error) {
	if err := cluster.VerifyLeader(ctx, svc.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return done, err
	}
	if err := svc.awaitMoves(ctx, c.Stream); err != nil { // an earlier attempt may have begun them
		return done, err
	}
	s, ok := svc.meta.StreamByID(c.Stream)
	if !ok {
		return done, stream.Errorf(stream.CodeNotFound, "stream incarnation %d does not exist", c.Stream)
	}
	begin := &metadata.BeginMove{Stream: s.ID}
	var groups []uint32
	for _, move := range c.Moves {
		switch sh, ok := s.Shard(move.Shard); {
		case !ok:
			return done, svc.account.NoShard(stream.ShardName(move.Shard), s.Name)
		case !slices.Contains(svc.cluster.Groups(metadata.KindShards), move.To):
			return done, stream.Errorf(stream.CodeInvalidArgument, "group %d does not exist or does not hold shards", move.To)
		case sh.Group != move.To:
			begin.Moves, groups = append(begin.Moves, move), append(groups, sh.Group, move.To)
		}
	}
	if len(begin.Moves) == 0 {
		return done, nil
	}
	// A move is never undone, so one that cannot finish must not begin.
	if err := svc.probeGroups(ctx, groups); err != nil {
		return done, err
	}
	if _, err := svc.propose(ctx, begin); err != nil {
		return done, err
	}
	return done, svc.awaitMoves(ctx, s.ID)
}

func (svc *Service) awaitMoves(ctx context.Context, id stream.StreamID) error {
	return svc.Await(ctx, id, func(s *metadata.Stream) bool { return s.Op == nil || s.Op.Kind != metadata.OpMove })
}

// moveRound is the only step of an OpMove.
func (svc *Service) moveRound(ctx context.Context, s *metadata.Stream) error {
	if err := svc.fault(fault.MoveBegun); err != nil {
		return err
	}
	routes := map[[2]uint32][]*metadata.Shard{}
	for _, sh := range s.Shards() {
		if route := [2]uint32{sh.Group, sh.MovingTo}; sh.MovingTo != 0 {
			routes[route] = append(routes[route], sh)
		}
	}
	var all errgroup.Group
	count := 0
	for _, moving := range routes {
		count += len(moving)
		all.Go(func() error { return svc.moveTogether(ctx, s, moving) })
	}
	if err := all.Wait(); err != nil {
		return err
	}
	svc.log.Info("moved shards", "stream", s.Name, "shards", count)
	return nil
}

// moveTogether moves shards that have the same source and target, and records that at once, so that
// their puts wait for no third group.
func (svc *Service) moveTogether(ctx context.Context, s *metadata.Stream, moving []*metadata.Shard) error {
	targets := make([]*metadata.Shard, len(moving))
	for i, sh := range moving {
		targets[i] = inGroup(sh, sh.MovingTo)
	}
	if err := svc.prepare(ctx, s, targets); err != nil {
		return err
	}
	if err := svc.fault(fault.MovePrepared); err != nil {
		return err
	}
	histories, err := svc.mover.Move(ctx, moving, func(sh *metadata.Shard) shardlog.ShardSpec { return specOf(s, sh) })
	if err != nil {
		return err
	}
	return svc.commit(ctx, fault.MoveRecorded, &metadata.FinishMove{Stream: s.ID, Shards: histories})
}

// inGroup returns a copy of a shard for which each sends its command to another group.
func inGroup(sh *metadata.Shard, group uint32) *metadata.Shard {
	there := *sh
	there.Group = group
	return &there
}

// inAllGroups lists each shard once for every group that has a row for it.
func inAllGroups(shards []*metadata.Shard) (all []*metadata.Shard) {
	for _, sh := range shards {
		for _, group := range sh.AllGroups() {
			all = append(all, inGroup(sh, group))
		}
	}
	return all
}

// dropSpans forgets the spans of a stream that no reader needs, so that their shards can move again.
func (svc *Service) dropSpans(ctx context.Context, s *metadata.Stream, horizonMs int64) error {
	shorter, err := svc.mover.Retire(ctx, s, horizonMs)
	if len(shorter) == 0 {
		return err
	}
	if err := svc.fault(fault.SpansRetired); err != nil {
		return err
	}
	return errors.Join(err, svc.commit(ctx, fault.SpansDropped, &metadata.DropSpans{Stream: s.ID, Shards: shorter}))
}

// auditMoves runs once on each new metadata leader. After a recovery, the metadata and the data groups
// can be from different moments, so it begins a repair of each shard on whose history they disagree.
func (svc *Service) auditMoves(ctx context.Context) {
	for failed := 1; svc.meta.CheckVersion(&metadata.BeginMove{}) == nil; failed++ {
		repairs, complete := svc.mover.Audit(ctx)
		for _, c := range repairs {
			_, err := svc.propose(ctx, c)
			svc.log.Warn("the groups of moved shards disagree; repairing their histories", "stream", uint64(c.Stream), "shards", len(c.Moves), "error", err)
		}
		if complete && len(repairs) == 0 || !retry.Sleep(ctx, retry.Backoff(time.Second, time.Minute, failed)) {
			return
		}
	}
}
