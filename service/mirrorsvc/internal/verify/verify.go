// Package verify compares a copy with its source, shard by shard.
//
// Both sides may grow and expire meanwhile. So a shard is compared up to the record that had been copied
// last when the comparison began, and both sides are read in step, which shows whether a record that only
// one side has can have expired on the other.
package verify

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/cursor"
	"github.com/runnel-io/runnel/stream"
)

const parallelShards = 8

// Report has the shards of both sides, by index.
type Report struct{ Shards []Shard }

// Equal reports whether no shard has a problem.
func (r Report) Equal() bool {
	return !slices.ContainsFunc(r.Shards, func(s Shard) bool { return s.Problem != "" })
}

// Shard is the result for one shard.
type Shard struct {
	Index        uint32
	Source, Copy Sum
	// Pending says that the source has later records, or that the copy does not have the shard yet.
	// After a promotion, such records are a Problem.
	Pending bool
	// Expired counts the records that were left out because one side no longer has them.
	Expired uint64
	// Problem describes the first difference.
	Problem string
}

// Sum describes the compared records of one side.
type Sum struct {
	Records, Bytes uint64
	Checksum       string // of their numbers, arrival times, keys and data
}

type comparison struct {
	broker   *broker.Broker
	src      mirror.Source
	budget   mirror.Budget
	local    mirror.Local
	remote   mirror.Stream
	copied   map[uint32]mirror.Place
	promoted bool
}

// Stream compares the local stream with the stream called remote at src. It reads all records of both.
func Stream(ctx context.Context, b *broker.Broker, local string, src mirror.Source, remote string, budget mirror.Budget) (Report, error) {
	c := &comparison{broker: b, src: src, budget: budget, copied: map[uint32]mirror.Place{}}
	if err := c.describe(ctx, local, remote); err != nil {
		return Report{}, err
	}
	pairs := c.pairs()
	report := Report{Shards: make([]Shard, len(pairs))}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelShards)
	for i, p := range pairs {
		group.Go(supervise.ErrFunc(ctx, func() (err error) {
			report.Shards[i], err = c.shard(ctx, p)
			return err
		}))
	}
	return report, group.Wait()
}

// describe asks the source last, so that it must have everything that the copy has shown.
func (c *comparison) describe(ctx context.Context, local, remote string) (err error) {
	if c.local, err = c.broker.Mirrors().Describe(ctx, local); err != nil {
		return err
	}
	c.promoted = c.local.Role.State != mirror.Copying
	progress, err := c.broker.Mirrors().Progress(ctx, c.local.ID)
	if err != nil {
		return err
	}
	for _, p := range progress {
		c.copied[p.Shard] = p.Copied
	}
	if c.remote, err = c.src.Describe(ctx, remote); err == nil && c.remote.Identity != c.local.Role.Source {
		return stream.Errorf(stream.CodeNotFound, "stream %s is not a copy of the source's stream %s; one of them has been deleted and created again", local, remote)
	}
	return err
}

// pair is a shard on both sides. One of them may be nil.
type pair struct {
	index         uint32
	local, remote *mirror.Shard
	// final says that no more records will be copied: the copy has been promoted, or has a descendant of the shard.
	final bool
}

func (c *comparison) pairs() []*pair {
	byIndex := map[int64]*pair{}
	listed := func(index int64) bool { return byIndex[index] != nil && byIndex[index].remote != nil }
	for _, s := range c.remote.Shards {
		byIndex[int64(s.Index)] = &pair{index: s.Index, remote: &s, final: c.promoted}
	}
	for _, s := range c.local.Shards {
		p := cmp.Or(byIndex[int64(s.Index)], &pair{index: s.Index})
		if p.remote != nil && s.Parent >= 0 && !listed(p.remote.Parent) && !listed(p.remote.Adjacent) {
			p.remote.Parent, p.remote.Adjacent = s.Parent, s.Adjacent // the copy may have passed over expired shards
		}
		if c.promoted && c.copied[s.Index].Position == 0 && (p.remote == nil || difference(&s, p.remote) != "") {
			continue // from a reshard after the promotion
		}
		p.local, byIndex[int64(s.Index)] = &s, p
	}
	pairs := slices.SortedFunc(maps.Values(byIndex), func(a, b *pair) int { return cmp.Compare(a.index, b.index) })
	for _, p := range slices.Backward(pairs) {
		if p.remote == nil || !p.final && p.local == nil {
			continue
		}
		for _, index := range []int64{p.remote.Parent, p.remote.Adjacent} {
			if parent := byIndex[index]; parent != nil {
				parent.final = true
			}
		}
	}
	return pairs
}

// difference compares what never changes in a shard.
func difference(local, remote *mirror.Shard) string {
	switch {
	case local.Range != remote.Range:
		return "the hash key ranges differ"
	case remote.Parent >= 0 && local.Parent != remote.Parent, remote.Adjacent >= 0 && local.Adjacent != remote.Adjacent:
		return "the parent shards differ" // a source may stop naming a parent that has expired
	case remote.CreatedSec != 0 && local.CreatedSec != remote.CreatedSec:
		return "the starting sequence numbers differ"
	}
	return ""
}

func (c *comparison) shard(ctx context.Context, p *pair) (Shard, error) {
	result := Shard{Index: p.index}
	switch {
	case p.local == nil:
		if result.Pending = !p.final; result.Pending {
			return result, nil
		}
	case p.remote == nil:
		if n := len(c.remote.Shards); n == 0 || p.index > c.remote.Shards[n-1].Index { // otherwise it has expired
			result.Problem = "the source does not have this shard"
		}
	case p.local.Closed && !p.remote.Closed && !c.promoted:
		result.Problem = "the shard is closed in the copy but open at the source"
	default:
		result.Problem = difference(p.local, p.remote)
	}
	w := walk{
		result: &result, nowMs: c.broker.Cluster().NowMs, last: c.copied[p.index], whole: p.final,
		source: newSide(&cursor.Cursor{}, c.remote), copy: newSide(&cursor.Cursor{}, c.local.Stream),
	}
	if p.remote != nil {
		w.source.Cursor = cursor.Remote(c.src, c.remote, p.index, c.budget)
		defer w.source.Close()
	}
	if p.local != nil {
		w.copy.Cursor = cursor.Local(c.broker, stream.ShardID{Stream: c.local.ID, Index: p.index}, w.last.Position)
	}
	err := w.run(ctx)
	result.Source, result.Copy = w.source.total(), w.copy.total()
	return result, err
}
