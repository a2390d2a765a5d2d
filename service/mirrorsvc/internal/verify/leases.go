package verify

import (
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/stream"
)

// Leases resolves those checkpoints of a lease table that belong to one of a mirror's streams.
func (r *Resolver) Leases(ctx context.Context, m *definition.Mirror, name, consumer string, all []leases.Checkpoint) (Checkpoints, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(c leases.Checkpoint) bool { return c.Stream != name })
	describe := func(c leases.Checkpoint) (string, uint32) {
		return fmt.Sprintf("checkpoint %.130q of lease %.200q", c.Value, c.Lease), c.Shard
	}
	return tally(ctx, consumer, all, describe, func(ctx context.Context, c leases.Checkpoint) (verdict, error) {
		// A promoted copy will get no further, and no longer shows whether it is complete.
		switch _, exists := r.copy.Shard(c.Shard); {
		case c.HeldBack && (r.copy.Role.State == mirror.Copying || !c.HasNumber() || !exists):
			return notCopied, nil
		case !c.HasNumber():
			return verdict{}, nil
		}
		return r.number(ctx, c.Shard, c.Value, slices.ContainsFunc(m.Gaps, func(g definition.Gap) bool {
			return g.Stream == name && (g.Shard == "" || g.Shard == stream.ShardName(c.Shard))
		}))
	})
}

// number proves that a read at a sequence number begins with its record, and a read after it with the next.
// If the record has expired, both must begin with the oldest. hasGap allows it to be missing elsewhere too.
func (r *Resolver) number(ctx context.Context, shard uint32, number string, hasGap bool) (verdict, error) {
	at, err := r.position(ctx, shard, stream.From{Kind: stream.AtSequence, Sequence: number})
	if err != nil {
		return rejected(err)
	}
	after, err := r.position(ctx, shard, stream.From{Kind: stream.AfterSequence, Sequence: number})
	if err != nil {
		return rejected(err)
	}
	record, err := r.first(ctx, shard, at)
	if err != nil {
		return verdict{}, err
	}
	if record.number == number {
		return r.follows(ctx, shard, record, after)
	}
	oldest, err := r.first(ctx, shard, 1)
	switch {
	case err != nil || oldest.position == 0:
		return verdict{}, err
	case mirror.CompareNumbers(oldest.number, number) > 0 && max(at, after) <= oldest.position:
		return verdict{}, nil
	case mirror.CompareNumbers(oldest.number, number) >= 0:
		return wrong("skips the record %s", oldest.number), nil
	case record.position != 0 && mirror.CompareNumbers(record.number, number) < 0:
		return wrong("leads to the earlier record %s", record.number), nil
	case hasGap || number == record.shard.OriginEnd:
		return verdict{}, nil
	case record.position == 0 && !record.shard.Closed && r.copy.Role.State == mirror.Copying:
		return notCopied, nil
	}
	return wrong("is not the number of a record in the copy; the table may belong to another stream"), nil
}

// follows proves that a position leads to the successor of a record.
func (r *Resolver) follows(ctx context.Context, shard uint32, record found, after stream.Position) (verdict, error) {
	if after == record.position+1 {
		return verdict{}, nil
	}
	next, err := r.first(ctx, shard, record.position+1)
	if err != nil || after > record.position && after <= next.position {
		return verdict{}, err
	}
	return wrong("does not lead to the record that follows it"), nil
}
