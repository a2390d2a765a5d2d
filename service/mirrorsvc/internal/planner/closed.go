package planner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/stream"
)

// closedRetryInterval paces a check of closed shards that fails.
const closedRetryInterval = 3 * time.Second

// checkClosed stops a stream if the source has records after the end of a closed shard of its copy. A recovery
// without a majority can set a shard back that the metadata keeps closed. Its records cannot be copied again,
// because its children already have later ones of the same keys.
//
// A recovery gives the cluster a new ID, so each node checks a copy once for each ID.
func (p *planner) checkClosed(ctx context.Context) {
	for pending := true; pending && ctx.Err() == nil; retry.Sleep(ctx, closedRetryInterval) {
		pending = false
		for _, st := range p.m.Streams {
			if now := p.current().Stream(st.Name); now == nil || now.Stop != nil || p.closedChecked(st.Name) {
				continue
			}
			err := p.compareClosed(ctx, &st)
			if stop, ok := errors.AsType[*definition.Stop](err); ok {
				err = cmp.Or(p.store.Stop(ctx, p.m, st.Name, stop), err)
			}
			if pending = pending || err != nil; err == nil { // the stream's follower reports other errors
				p.checked.Store(st.Copy, p.m.Cluster)
				p.wake.Notify()
			}
		}
	}
}

// closedChecked is true for a copy that this planner has created.
func (p *planner) closedChecked(name string) bool {
	st := p.m.Stream(name)
	if st == nil || st.Copy == 0 {
		return true
	}
	cluster, _ := p.checked.Load(st.Copy)
	return cluster == p.m.Cluster
}

func (p *planner) compareClosed(ctx context.Context, st *definition.Stream) error {
	ours, err := p.env.Broker.Mirrors().Progress(ctx, st.Copy)
	if err != nil {
		return err
	}
	// The metadata decides, because the group that was set back may have forgotten that it closed the shard.
	local := p.store.CopyByID(st.Copy)
	ours = slices.DeleteFunc(ours, func(shard mirror.Progress) bool {
		if local == nil {
			return true
		}
		sh, _ := local.Shard(shard.Shard)
		return !sh.Closed
	})
	if len(ours) == 0 {
		return nil
	}
	remote, err := p.source.Describe(ctx, st.Name)
	if err != nil {
		return err
	}
	if remote.Identity != st.Identity {
		return definition.ErrRecreated
	}
	source, theirs := p.source.Source, []mirror.Progress(nil)
	if p.source.Kinesis != nil {
		source = p.source.Kinesis.ForVerify()
	} else if theirs, err = p.source.Runnel.Progress(ctx, remote); err != nil {
		return err
	}
	for _, shard := range ours {
		same := func(other mirror.Progress) bool {
			return other.Shard == shard.Shard && other.Last.Position <= shard.Last.Position
		}
		if _, listed := lineage.Find(remote.Shards, shard.Shard); !listed || slices.ContainsFunc(theirs, same) {
			continue
		}
		more, err := hasRecords(ctx, source.Open(remote, shard.Shard, shard.Last, p.env.Memory.Share(memory.Mirrors)))
		if err != nil {
			return definition.StopIfInvalid(err)
		}
		if more {
			return &definition.Stop{
				Cause:   definition.Diverged,
				Message: "the copy lacks the last records of the closed " + stream.ShardName(shard.Shard) + ", as after a recovery without a majority",
			}
		}
	}
	return nil
}

// hasRecords closes the reader.
func hasRecords(ctx context.Context, r mirror.Reader) (bool, error) {
	defer r.Close()
	for {
		if page, err := r.Next(ctx); err != nil || len(page.Records) > 0 || page.Ended || page.CaughtUp {
			return len(page.Records) > 0, err
		}
	}
}
