package verify

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/stream"
)

// Standby has the consumers of a stream on both sides.
type Standby struct {
	Source, Local []standby.Consumer
	// Mirrored lists the consumers whose local checkpoints must match the source's.
	Mirrored []standby.Item
	// Ends is the progress of the source's shards. It is nil if the copy has all their records.
	Ends []mirror.Progress
}

// Consumers resolves the checkpoints of consumer groups, queues and the like, and proves that
// each standby would continue with the same record as its original. One that is behind is pending.
func (r *Resolver) Consumers(ctx context.Context, s Standby) (all []Checkpoints, _ error) {
	progress, err := r.broker.Mirrors().Progress(ctx, r.copy.ID)
	if err != nil {
		return nil, err
	}
	c := &consumers{Resolver: r, copied: byShard(progress), ends: byShard(s.Ends)}
	local := slices.Clone(s.Local)
	for _, original := range s.Source {
		var twin map[uint32]mirror.Checkpoint
		if slices.ContainsFunc(s.Mirrored, func(i standby.Item) bool { return i.Kind == original.Kind && i.Name == original.Name }) {
			twin = map[uint32]mirror.Checkpoint{}
			if i := slices.IndexFunc(local, func(l standby.Consumer) bool { return l.Kind == original.Kind && l.Name == original.Name }); i >= 0 {
				for _, p := range local[i].Checkpoints {
					twin[p.Shard] = p
				}
				local = slices.Delete(local, i, i+1)
			}
		}
		result, err := c.tally(ctx, original, "", twin)
		if all = append(all, result); err != nil {
			return nil, err
		}
	}
	for _, own := range local {
		result, err := c.tally(ctx, own, " in this cluster", nil)
		if all = append(all, result); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func byShard(all []mirror.Progress) map[uint32]mirror.Progress {
	indexed := make(map[uint32]mirror.Progress, len(all))
	for _, p := range all {
		indexed[p.Shard] = p
	}
	return indexed
}

type consumers struct {
	*Resolver
	copied, ends map[uint32]mirror.Progress
}

// tally compares a consumer with its twin, unless that is nil.
func (c *consumers) tally(ctx context.Context, of standby.Consumer, where string, twin map[uint32]mirror.Checkpoint) (Checkpoints, error) {
	unexpired := slices.DeleteFunc(slices.Clone(of.Checkpoints), func(p mirror.Checkpoint) bool {
		_, copied := c.copied[p.Shard]
		_, listed := c.ends[p.Shard]
		return !copied && !listed
	})
	describe := func(p mirror.Checkpoint) (string, uint32) {
		return "the checkpoint in " + stream.ShardName(p.Shard), p.Shard
	}
	return tally(ctx, of.Kind+" "+of.Name+where, unexpired, describe, func(ctx context.Context, p mirror.Checkpoint) (verdict, error) {
		copied, ok := c.copied[p.Shard]
		if !ok || (p.Finished || p.Next > copied.Last.Position+1) && c.ends[p.Shard].Last.Position > copied.Last.Position {
			return notCopied, nil
		}
		theirs, err := c.next(ctx, p)
		if err != nil || twin == nil || p.Next == twin[p.Shard].Next && p.Finished == twin[p.Shard].Finished {
			return rejected(err)
		}
		local := twin[p.Shard]
		local.Shard = p.Shard
		ours, err := c.next(ctx, local)
		switch {
		case err != nil || ours == theirs:
			return rejected(err)
		case ours < theirs:
			return verdict{true, "is ahead of its standby's"}, nil
		}
		return wrong("is behind its standby's, which would skip the record at position %d", theirs), nil
	})
}

// next returns the position of the first record that a checkpoint has left to process, or else the end
// that the shard had at first.
func (c *consumers) next(ctx context.Context, p mirror.Checkpoint) (stream.Position, error) {
	end := c.copied[p.Shard].Last.Position + 1
	if p.Finished {
		return end, nil
	}
	at, err := c.position(ctx, p.Shard, stream.From{Kind: stream.AtPosition, Position: min(p.Next, end)})
	if err != nil || at == end {
		return at, err
	}
	record, err := c.first(ctx, p.Shard, at)
	return min(cmp.Or(record.position, end), end), err
}
