package control

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/fault"
)

// keepChange returns what the shards of a stream with an operation must keep.
func keepChange(s *metadata.Stream) shardstate.KeepChange {
	kept := &s.Settings().Kept
	change := shardstate.KeepChange{Epoch: kept.Epoch, Hidden: kept.DeletedMs != 0, Hours: kept.Hours}
	if s.Op.Kind == metadata.OpKeep && s.Op.Hours != 0 {
		change.Hours, change.Restore = 0, true
	}
	return change
}

// sendKeep sends what a stream keeps to the groups of some of its shards.
func (svc *Service) sendKeep(ctx context.Context, s *metadata.Stream, shards []*metadata.Shard) error {
	_, err := svc.each(ctx, shards, func(shards []*metadata.Shard) shardlog.Command {
		return shardlog.KeepShards{Change: keepChange(s), Shards: shardIDs(shards)}
	})
	return err
}

// changeKeep is the only step of an OpKeep: an undelete, or the end of keeping records after a retention cut.
func (svc *Service) changeKeep(ctx context.Context, s *metadata.Stream) error {
	if err := svc.sendKeep(ctx, s, inAllGroups(s.Shards())); err != nil {
		return err
	}
	if err := svc.fault(fault.KeepSent); err != nil {
		return err
	}
	return svc.commit(ctx, fault.KeepRecorded, &metadata.KeepDone{Stream: s.ID, Epoch: s.Settings().Kept.Epoch})
}

// FinishPurge deletes the shards of a deleted stream that is being purged, and then forgets it. Call it on the
// metadata leader.
func (svc *Service) FinishPurge(ctx context.Context, s *metadata.Stream) error {
	if err := svc.DropShards(ctx, s.Shards(), false); err != nil {
		return err
	}
	_, err := svc.propose(ctx, &metadata.Purged{Stream: s.ID})
	return err
}
