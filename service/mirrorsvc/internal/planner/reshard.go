package planner

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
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
	steps, pending, err := lineage.Next(f.local.Shards, f.remote.Shards)
	if err != nil {
		return f.broken(err)
	}
	f.brokenSince = time.Time{}
	var parents, children []mirror.Shard
	for _, step := range steps {
		if len(children) < maxChildren && !slices.ContainsFunc(step.Parents, f.unfinished) {
			parents, children = append(parents, step.Parents...), append(children, step.Children...)
		}
	}
	if len(children) == 0 {
		return f.countPending(ctx, pending)
	}
	for _, child := range children {
		if _, ok := lineage.Find(f.local.Shards, uint32(child.Parent)); !ok {
			return &definition.Stop{Cause: definition.Diverged, Message: "the shards between those of the copy and " + stream.ShardName(child.Index) + " have expired at the source"}
		}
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
