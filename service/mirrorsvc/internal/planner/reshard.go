package planner

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
	"github.com/runnel-io/runnel/stream"
)

const (
	// brokenAfter is how long a source's shards may contradict the copy's. A listing can be out of date,
	// or be taken in the middle of a reshard.
	brokenAfter = 2 * time.Minute
	// maxChildren keeps one reshard within a small log entry.
	maxChildren = 500
)

// reshard opens the children of the shards that have been copied to their ends.
func (f *follower) reshard(ctx context.Context) error {
	if err := f.followNumberPrefix(ctx); err != nil {
		return err
	}
	steps, pending, err := lineage.Next(f.withExpired(), f.remote.Shards)
	if err != nil {
		return f.broken(err)
	}
	f.brokenSince = time.Time{}
	var parents, children []mirror.Shard
	for _, step := range steps {
		if len(children) < maxChildren && !slices.ContainsFunc(step.Parents, f.unfinished) {
			if err := f.reportSkipped(ctx, step); err != nil {
				return err
			}
			parents, children = append(parents, step.Parents...), append(children, step.Children...)
		}
	}
	if len(children) == 0 {
		return f.countPending(ctx, pending)
	}
	for i, parent := range parents {
		if closed, ok := lineage.Find(f.remote.Shards, parent.Index); ok {
			parents[i] = closed // it has the ending sequence number
		}
	}
	if err := f.env.Broker.Mirrors().Reshard(ctx, f.local.ID, parents, children); err != nil {
		return definition.StopIfInvalid(err)
	}
	for _, parent := range parents {
		f.ended.Delete(parent.Index)
	}
	f.poke.Notify()
	return errPendingShards
}

// withExpired returns the shards of the copy, including those that have expired but are not yet removed.
func (f *follower) withExpired() []mirror.Shard {
	all := slices.Clone(f.local.Shards)
	if s, ok := f.env.Broker.Cluster().Metadata().StreamByID(f.local.ID); ok {
		for _, sh := range s.Shards() {
			if _, listed := lineage.Find(f.local.Shards, sh.ID.Index); !listed && sh.ClosedMs != 0 {
				all = append(all, mirror.Shard{Index: sh.ID.Index, Range: sh.Range, Closed: true})
			}
		}
	}
	sorting.Sort(all, func(a, b mirror.Shard) int { return cmp.Compare(a.Index, b.Index) })
	return all
}

// reportSkipped records a gap if a step passes over shards that have expired, which no reader will ever open.
func (f *follower) reportSkipped(ctx context.Context, step lineage.Step) error {
	if !step.Skips(f.remote.Shards) {
		return nil
	}
	var indexes []uint32
	for _, parent := range step.Parents {
		indexes = append(indexes, parent.Index)
	}
	progress, err := f.env.Broker.Mirrors().Progress(ctx, f.local.ID, indexes...)
	if err != nil {
		return err
	}
	nowMs := f.env.Broker.Cluster().NowMs()
	gap := mirror.Gap{After: mirror.Place{ArrivedMs: nowMs}}
	for _, p := range progress {
		parent, _ := lineage.Find(f.local.Shards, p.Shard)
		gap.After.ArrivedMs = min(gap.After.ArrivedMs, max(p.Last.ArrivedMs, parent.OpenedMs))
	}
	horizonMs := nowMs - int64(f.remote.RetentionHours)*time.Hour.Milliseconds()
	for _, child := range step.Children {
		gap.Before.ArrivedMs = max(gap.Before.ArrivedMs, gap.After.ArrivedMs, cmp.Or(child.OpenedMs, horizonMs))
	}
	return f.store.AddGap(ctx, f.m, f.name, definition.Shard{ID: stream.ShardID{Stream: f.local.ID, Index: step.Children[0].Index}}, gap)
}

// followNumberPrefix keeps the numbers of a source that was itself a copy, and has been promoted since.
func (f *follower) followNumberPrefix(ctx context.Context) error {
	if mirror.CompareNumbers(f.remote.NumberPrefix, f.local.NumberPrefix) <= 0 {
		return nil
	}
	return definition.StopIfInvalid(f.env.Broker.Mirrors().(mirror.Numbering).RaiseNumberPrefix(ctx, f.local.ID, f.remote.NumberPrefix))
}

func (f *follower) unfinished(sh mirror.Shard) bool {
	_, ended := f.ended.Load(sh.Index)
	return !ended
}

// broken turns an error of package lineage into a Stop once it has lasted.
func (f *follower) broken(err error) error {
	if definition.HasCode(err, stream.CodeUnavailable) {
		return err
	}
	if f.brokenSince.IsZero() {
		f.brokenSince = time.Now()
	}
	if time.Since(f.brokenSince) < brokenAfter {
		return err
	}
	return &definition.Stop{Cause: definition.Diverged, Message: err.Error()}
}

func (f *follower) countPending(ctx context.Context, pending []mirror.Shard) error {
	f.plan.PendingShards, f.plan.PendingRecords = len(pending), 0
	if len(pending) == 0 || f.source.Runnel == nil {
		return nil
	}
	progress, err := f.source.Runnel.Progress(ctx, f.remote.Stream)
	for _, p := range progress {
		if _, ok := lineage.Find(pending, p.Shard); ok {
			f.plan.PendingRecords += int64(min(p.Records, status.MaxBehind))
		}
	}
	return err
}
