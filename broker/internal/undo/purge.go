package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	passEvery = 2 * time.Second
	warnEvery = time.Minute
)

// Purge gives up what a stream of Streams keeps, and logs why. It does nothing if that has changed since s was read.
// docs/operations/undo.md says when the space becomes free.
func (svc *Service) Purge(ctx context.Context, s *metadata.Stream, reason string) error {
	_, err := svc.control.ProposeSetting(ctx, &metadata.PurgeKept{Stream: s.ID, Epoch: s.Settings().Kept.Epoch})
	if err != nil {
		return err
	}
	message := "purged the records that a retention cut had hidden; the cut can no longer be undone"
	if s.Status == metadata.Deleting {
		message = "purged a deleted stream; it can no longer be undeleted"
	}
	log := svc.cluster.Logger().Warn
	if reason == periodOver {
		log = svc.cluster.Logger().Info
	}
	log(message, "stream", s.Name, "id", uint64(s.ID), "reason", reason)
	return nil
}

const periodOver = "its undo period has ended"

// purgeAll purges streams, also after one has failed.
func (svc *Service) purgeAll(ctx context.Context, streams []*metadata.Stream, reason string) (err error) {
	for _, s := range streams {
		if failed := svc.Purge(ctx, s, reason); stream.CodeOf(failed) != stream.CodeFenced { // another node was first
			err = errors.Join(err, failed)
		}
	}
	return err
}

// Run purges until ctx ends. Each node watches its own disk, and the metadata leader does the rest.
func (svc *Service) Run(ctx context.Context) {
	tick := time.NewTicker(passEvery)
	defer tick.Stop()
	var warned time.Time
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := svc.pass(ctx); err != nil && ctx.Err() == nil && time.Since(warned) > warnEvery {
			warned = time.Now()
			svc.cluster.Logger().Warn("cannot purge kept data; will retry", "error", err)
		}
	}
}

func (svc *Service) pass(ctx context.Context) (err error) {
	if svc.meta.Topology().Version < metadata.VersionStrictAuth {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	if svc.shortOfSpace() {
		err = svc.purgeAll(ctx, svc.storedHere(), "this node's disk is nearly full")
	}
	if !svc.cluster.LeadsMetadata() || svc.meta.Frozen(svc.cluster.MetadataTimeMs()) {
		return err
	}
	err = errors.Join(err, svc.purgeAll(ctx, svc.overdue(), periodOver))
	err = errors.Join(err, svc.purgeAll(ctx, svc.surplus(), "the deleted streams have more shards than the cluster's shard limit"))
	for _, s := range svc.meta.Deleted() {
		if s.Settings().Kept.Purging {
			err = errors.Join(err, svc.control.FinishPurge(ctx, s))
		}
	}
	return err
}

// maxMarginBytes keeps a large disk with plenty of free space from giving up every undo. It is more than the margin at
// which video uploads fail.
const maxMarginBytes = 8 << 30

// shortOfSpace reports whether at most 5% of the disk, and at most maxMarginBytes, is left above its reserve. That leaves
// time to free the kept data before puts fail.
func (svc *Service) shortOfSpace() bool {
	_, total, spare, err := svc.cluster.Store().Space()
	return err == nil && spare <= int64(min(total/20, maxMarginBytes)) || svc.cluster.Health().Disks().Full()
}

// storedHere returns the streams with kept data that have shards in a group with a replica on this node.
func (svc *Service) storedHere() []*metadata.Stream {
	topology, self := svc.meta.Topology(), svc.cluster.NodeID()
	here := func(group uint32) bool {
		return svc.groups.Get(group) != nil || slices.Contains(topology.Replicas(group), self)
	}
	return slices.DeleteFunc(svc.Streams(), func(s *metadata.Stream) bool {
		return !slices.ContainsFunc(s.Shards(), func(sh *metadata.Shard) bool { return slices.ContainsFunc(sh.Groups(), here) })
	})
}

// overdue returns the streams whose undo period has ended. It returns none after a clock jump, which also pauses expiry.
func (svc *Service) overdue() []*metadata.Stream {
	off := svc.meta.Topology().UndoPeriodMs() == 0
	if !off && slices.ContainsFunc(svc.groups.All(), (*shardgroup.Group).DoubtsClock) {
		return nil
	}
	nowMs := svc.cluster.NowMs()
	return slices.DeleteFunc(svc.Streams(), func(s *metadata.Stream) bool { return !off && nowMs < svc.describe(s).UntilMs })
}

// surplus returns deleted streams without which the rest are within maxShards. Their shards do not count against the
// shard limit, but take as much memory on every node. The account that has the most gives up those first
// that had the shortest lives, so that the temporary streams of tests do not push out one that matters.
func (svc *Service) surplus() (streams []*metadata.Stream) {
	if len(svc.meta.Deleted()) == 0 {
		return nil
	}
	accountOf := func(s *metadata.Stream) string {
		realm, _ := svc.home.Split(s.Name)
		return realm.Account
	}
	deleted := slices.DeleteFunc(svc.Streams(), func(s *metadata.Stream) bool { return s.Status != metadata.Deleting })
	slices.SortStableFunc(deleted, func(a, b *metadata.Stream) int { return cmp.Compare(sinceMs(a)-a.CreatedMs, sinceMs(b)-b.CreatedMs) })
	shards, total := map[string]int{}, 0
	for _, s := range deleted {
		shards[accountOf(s)] += len(s.OpenShards())
		total += len(s.OpenShards())
	}
	for total > svc.maxShards && len(deleted) > 1 {
		at := 0
		for i, s := range deleted {
			if shards[accountOf(s)] > shards[accountOf(deleted[at])] {
				at = i
			}
		}
		s := deleted[at]
		shards[accountOf(s)] -= len(s.OpenShards())
		total -= len(s.OpenShards())
		streams, deleted = append(streams, s), slices.Delete(deleted, at, at+1)
	}
	return streams
}

// reclaimTime is how long the removal of undelivered direct puts waits for purged data to leave the disk.
const reclaimTime = 5 * time.Minute

// HoldsCrowdedTrim is called before a leader removes undelivered direct puts from a crowded disk. It purges the kept
// data on that disk instead, and reports true until the space has had time to become free.
func (svc *Service) HoldsCrowdedTrim() bool {
	if streams := svc.storedHere(); len(streams) > 0 {
		ctx, cancel := context.WithTimeout(svc.cluster.Context(), cluster.OperationTimeout)
		defer cancel()
		if svc.purgeAll(ctx, streams, "this node's disk is so full that undelivered records would be removed") == nil {
			svc.heldUntil.Store(int64(svc.cluster.Elapsed() + reclaimTime))
		}
	}
	return int64(svc.cluster.Elapsed()) < svc.heldUntil.Load() && !svc.shortOfSpace()
}
