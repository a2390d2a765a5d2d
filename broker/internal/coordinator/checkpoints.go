package coordinator

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// GroupCheckpoint is the progress of a lease's holder.
type GroupCheckpoint struct {
	HeldLease
	Next     stream.Position // all earlier records are processed
	Finished bool
	Note     []byte
}

// Checkpoint implements broker.Broker.Checkpoint, which documents it.
func (svc *Service) Checkpoint(ctx context.Context, name, group, member string, at []GroupCheckpoint) (errs []error, err error) {
	s, err := svc.groups.StreamNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	errs = make([]error, len(at))
	places := make(map[uint32][]int) // in at, by shard
	for i, c := range at {
		var sh *metadata.Shard
		if sh, errs[i] = svc.shardNamed(ctx, &s, c.Shard); errs[i] == nil {
			places[sh.ID.Index] = append(places[sh.ID.Index], i)
			errs[i] = errShardExpired // stays if newer metadata lacks the shard
		}
	}
	ctx, cancel := withHalfDeadline(ctx)
	defer cancel()
	// Every failure is in errs, including that of a shard that is still moving at the end.
	_ = svc.atHeads(ctx, s, slices.Sorted(maps.Keys(places)), func(ctx context.Context, head uint32, shards []uint32) ([]uint32, error) {
		command := shardlog.SaveCheckpoints{Of: shardlog.ConsumerGroup{Stream: s.ID, Name: group}, Member: member}
		var sent []int
		for _, index := range shards {
			for _, i := range places[index] {
				sent, command.Saves = append(sent, i), append(command.Saves, at[i].save(index))
			}
		}
		a, err := svc.groups.Do(ctx, head, command, false)
		for n, i := range sent {
			if errs[i] = asRetryable(err); err == nil && a.Checkpoints[n].Refused != nil {
				errs[i] = a.Checkpoints[n].Refused
			}
		}
		return slices.Compact(leftShards(a.Checkpoints)), nil
	})
	return errs, nil
}

var errShardExpired = stream.Errorf(stream.CodeNotFound, "the shard no longer exists")

func (c *GroupCheckpoint) save(shard uint32) shardlog.Save {
	return shardlog.Save{ExpectedLease: shardlog.ExpectedLease{Shard: shard, Epoch: c.Epoch}, Next: c.Next, Finished: c.Finished, Note: c.Note}
}

// withHalfDeadline returns a context with half of the remaining time, so that the caller still
// receives a partial result.
func withHalfDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(end)/2)
}

// shardNamed finds a shard of a stream, which may have been opened a moment ago.
func (svc *Service) shardNamed(ctx context.Context, s **metadata.Stream, name string) (*metadata.Shard, error) {
	index, err := stream.ParseShardName(name)
	if err != nil {
		return nil, svc.account.NoShard(name, (*s).Name)
	}
	sh, ok := (*s).Shard(index)
	if !ok && !svc.cluster.Standalone() {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		if now, there := svc.meta.StreamByID((*s).ID); there {
			*s = now
			sh, ok = now.Shard(index)
		}
	}
	if !ok {
		return nil, svc.account.NoShard(name, (*s).Name)
	}
	return sh, nil
}
