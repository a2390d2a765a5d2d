package broker

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// GroupLag is how far a consumer group is behind in a shard that this node leads.
type GroupLag struct {
	Stream, Group string
	Shard         uint32
	Records       uint64 // at most
	Ms            int64  // how old the first of them is
}

// maxLags bounds what one look at all lags costs.
const maxLags = 2000

// GroupLags tells how far consumer groups are behind in the shards that this node leads, for
// the first 2,000 of them.
func (b *Broker) GroupLags() []GroupLag {
	var out []GroupLag
	for _, g := range b.groupList() {
		if !g.coalescer.Serving() {
			continue
		}
		err := g.machine.EachCheckpoint(func(of shardlog.ConsumerGroup, p shardlog.Checkpoint) bool {
			s, ok := b.meta.StreamByID(of.Stream)
			if !ok || p.Finished {
				return true
			}
			if records, ms, err := g.lag(of.Stream, p); err == nil {
				out = append(out, GroupLag{Stream: s.Name, Group: of.Name, Shard: p.Shard, Records: records, Ms: ms})
			}
			return len(out) < maxLags
		})
		if err != nil {
			b.log.Warn("cannot read consumer group checkpoints", "group", g.id, "error", err)
		}
	}
	return out
}

// GroupActivity is what happens in a consumer group that this node coordinates.
type GroupActivity struct {
	Stream, Group string
	Members       int
	Rebalances    uint64 // since this node coordinates it
}

// GroupActivities tells of the consumer groups that this node coordinates.
func (b *Broker) GroupActivities() []GroupActivity {
	var out []GroupActivity
	b.coordinators.each(func(of shardlog.ConsumerGroup, members int, rebalances uint64) {
		if s, ok := b.meta.StreamByID(of.Stream); ok {
			out = append(out, GroupActivity{Stream: s.Name, Group: of.Name, Members: members, Rebalances: rebalances})
		}
	})
	return out
}

// tidyGroups forgets consumer groups of streams that are no more, and what this node no
// longer has to know of others.
func (b *Broker) tidyGroups(ctx context.Context) error {
	b.coordinators.sweep(b.cfg.elapsed(), func(k *coordinator) bool {
		g := b.group(coordinatedBy(k.of, b.meta.Founding()))
		if g == nil {
			return false
		}
		leads, term := g.raft.Leadership()
		return leads && term == k.term
	})
	var errs []error
	for _, g := range b.groupList() {
		if g.coalescer.Serving() {
			errs = append(errs, b.dropOrphans(ctx, g))
		}
	}
	return errors.Join(errs...)
}

// dropOrphans deletes the rows of consumer groups whose streams are gone. Their checkpoints
// went with the shards.
func (b *Broker) dropOrphans(ctx context.Context, g *dataGroup) error {
	all, err := g.machine.ConsumerGroups(shardlog.ConsumerGroup{}, maxOrphans)
	if err != nil {
		return err
	}
	gone := map[stream.StreamID]bool{}
	for _, r := range all {
		if _, ok := b.meta.StreamByID(r.Stream); !ok {
			gone[r.Stream] = true
		}
	}
	if len(gone) == 0 {
		return nil
	}
	if err := b.freshen(ctx); err != nil { // a stream may be newer than what this node knew
		return err
	}
	for id := range gone {
		if _, ok := b.meta.StreamByID(id); ok {
			continue
		}
		if _, err := g.coalescer.Do(ctx, shardlog.DropGroups{Stream: id}); err != nil {
			return err
		}
	}
	return nil
}

// maxOrphans bounds how many rows one look reads.
const maxOrphans = 100_000
