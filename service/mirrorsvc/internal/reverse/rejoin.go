package reverse

import (
	"context"
	"io"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/stream"
)

func (r *reversal) rejoiner() mirror.Rejoiner { return r.Broker.Mirrors().(mirror.Rejoiner) }

// divergence returns why the new primary's stream does not continue the local one, or "" if it does: if it has
// each local shard, and began its own records after exactly the local ones. It reads no records, because a
// mirror copies them in order.
func (r *reversal) divergence(ctx context.Context, ours []mirror.Progress) (string, error) {
	for _, p := range ours {
		name := stream.ShardName(p.Shard)
		local, _ := lineage.Find(r.local.Shards, p.Shard)
		remote, listed := lineage.Find(r.remote.Shards, p.Shard)
		switch {
		case !listed && local.Closed: // it has expired there, or its children show the difference
		case !listed:
			return "the new primary does not have its " + name, nil
		case r.uncopied(p):
			return "it has records that the new primary lacks", nil
		case remote.Range != local.Range || remote.Parent != local.Parent || remote.CreatedSec != local.CreatedSec || local.Closed && !remote.Closed:
			return "its " + name + " differs from the new primary's", nil
		case p.Last.Position < r.copied[p.Shard]:
			return "it lacks records that the new primary has copied from it", nil
		}
	}
	switch err := r.rejoiner().CheckRejoin(ctx); {
	case err == nil:
		return "", nil
	case stream.CodeOf(err).Retryable():
		return "", err
	}
	return "this cluster has not been finalized since its upgrade", nil
}

// keep deletes nothing, but the copy will follow the new primary's retention. If that is shorter, it first exports
// the records that have expired there.
func (r *reversal) keep(ctx context.Context, files exports) (result Result, err error) {
	if r.remote.RetentionHours < r.local.RetentionHours {
		result, err = files.write(ctx, func(w io.Writer) error { return r.export(ctx, w) })
	}
	result.Kept, result.Source = r.local.ID, r.remote.Identity
	return result, err
}

// Rejoin makes a stream that Prepare has kept the copy of a stored mirror, so that no copy is ever without one.
// It compares the two streams again, and returns false if they no longer allow it.
//
// The resources that read the stream become standbys first. Until then only the stop holds them back.
func Rejoin(ctx context.Context, cfg Config, local, remote, mirrorID string) (joined bool, _ error) {
	r, err := inspect(ctx, cfg, local, remote)
	if err != nil || r.removed || r.diverged != "" || r.local.Role.State != mirror.Stopped {
		return err == nil && r.local.Role.Mirror == mirrorID, err
	}
	if err := r.Standby.Stop(ctx, local); err != nil {
		return false, err
	}
	if err := r.Standby.Adopt(ctx, local, r.snapshot); err != nil {
		return false, err
	}
	return true, r.rejoiner().Rejoin(ctx, mirror.Rejoin{Stream: r.local.ID, Epoch: r.local.Role.Epoch, Mirror: mirrorID, Source: r.remote.Identity})
}
