package streamrestore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/core/servicegroup"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// shard is where a shard's records are in the backup.
type shard struct {
	*metadata.Shard
	extents     []extent     // by span and position; they do not overlap
	checkpoints []checkpoint // by position
	horizonMs   int64        // records that arrived earlier had expired
	copies      copies
}

// extent is a range of a shard's positions whose records are all in one container.
type extent struct {
	in          *container
	first, last stream.Position
	// packs lists the packs that have its blocks, as uvarint differences between their positions. Other
	// packs can have blocks of the shard too, which were rejected.
	packs []byte
	span  int        // its number in the shard's history; stored positions of copies do not rise across groups
	runs  copiedRuns // of the container's group
}

type checkpoint struct {
	group string
	shardlog.Checkpoint
}

// indexer collects what the data groups' states say about a stream.
type indexer struct {
	*Source
	byIndex map[uint32]*shard
	lostMs  []int64 // the last arrival time of each lost object
}

func (src *Source) index(ctx context.Context, meta *metadata.Machine) error {
	x := &indexer{Source: src, byIndex: make(map[uint32]*shard)}
	x.groupFilters = map[string]string{}
	for _, sh := range src.Stream.Shards() {
		if sh.Phase == metadata.Planned {
			return damaged("stream %s was being resharded", src.Stream.Name)
		}
		x.byIndex[sh.ID.Index] = &shard{Shard: sh}
		src.shards = append(src.shards, x.byIndex[sh.ID.Index])
	}
	src.timeMs = meta.TimeMs()
	for i, g := range src.Manifest.Groups {
		if int(g.Group) != i {
			return damaged("the manifest lists group %d where group %d is expected", g.Group, i)
		}
		if i == 0 || meta.GroupKind(g.Group) != metadata.KindShards {
			continue
		}
		if err := x.readGroup(ctx, g); err != nil {
			return fmt.Errorf("backup %s, group %d: %w", src.Manifest.ID, g.Group, err)
		}
	}
	// The cluster and the machine that took the backup must agree that a record had expired.
	src.timeMs = min(src.timeMs, src.Manifest.BegunMs)
	x.finish()
	return nil
}

// finish sorts the index, and drops what had expired.
func (x *indexer) finish() {
	slices.Sort(x.groups)
	x.groups = slices.Compact(x.groups)
	horizonMs := x.Stream.HorizonMs(x.timeMs)
	x.shards = slices.DeleteFunc(x.shards, func(sh *shard) bool { return sh.Phase == metadata.Closed && sh.ClosedMs < horizonMs })
	for _, sh := range x.shards {
		retainedMs := x.timeMs - int64(x.Stream.RetentionHours)*3_600_000
		sh.horizonMs, sh.copies.horizonMs = max(sh.horizonMs, retainedMs), max(sh.copies.horizonMs, retainedMs)
		sh.extents = slices.DeleteFunc(sh.extents, func(e extent) bool { return e.in.lastMs < sh.horizonMs })
		sorting.Sort(sh.extents, compareExtents)
		sorting.Sort(sh.checkpoints, func(a, b checkpoint) int { return cmp.Compare(a.Next, b.Next) })
	}
	for _, ms := range x.lostMs {
		if ms >= horizonMs {
			x.LostObjects++
		}
	}
}

func compareExtents(a, b extent) int {
	return cmp.Or(cmp.Compare(a.span, b.span), cmp.Compare(a.first, b.first))
}

// runRow is a row of a shard's index in its group.
type runRow struct {
	shard stream.ShardID
	first stream.Position
	value []byte
}

// addGroups notes the consumer groups that a data group coordinates.
func (x *indexer) addGroups(m *shardlog.Machine) error {
	groups, err := m.ConsumerGroups(shardlog.ConsumerGroup{Stream: x.Stream.ID}, math.MaxInt)
	if err != nil {
		return damaged("%w", err)
	}
	for _, g := range groups {
		if x.groups = append(x.groups, g.Name); g.Filter != "" {
			x.groupFilters[g.Name] = g.Filter
		}
	}
	return nil
}

func (x *indexer) readGroup(ctx context.Context, g backup.Group) error {
	var runs []runRow
	var needed []storage.Span
	for _, bounds := range []func(uint32) (lo, hi []byte){key.GroupStateBounds, key.ShardBounds, key.AllSegmentsBounds} {
		lo, hi := bounds(g.Group)
		needed = append(needed, storage.Span{Lo: lo, Hi: hi})
	}
	keep := func(k, v []byte) bool {
		if _, id, first, err := key.ParseShardSegment(k); err == nil {
			if id.Stream == x.Stream.ID {
				runs = append(runs, runRow{id, first, bytes.Clone(v)})
			}
			return false
		}
		if _, id, _, err := key.ParseCheckpoint(k); err == nil {
			return id.Stream == x.Stream.ID
		}
		if _, id, _, err := key.ParseConsumerGroup(k); err == nil {
			return id == x.Stream.ID
		}
		return slices.ContainsFunc(needed, func(s storage.Span) bool { return s.Has(k) })
	}
	return withRows(ctx, x.from, g.State, keep, func(state storage.Reader) error {
		m := shardlog.New(shardlog.Config{Group: g.Group, Store: state, Cache: tailcache.New(0)})
		if err := m.Restore(state); err != nil {
			return damaged("%w", err)
		}
		x.timeMs = max(x.timeMs, m.GroupTimeMs())
		if err := x.addGroups(m); err != nil {
			return err
		}
		extents, err := localExtents(g, m, runs)
		if err != nil {
			return err
		}
		if err := x.addTieredExtents(ctx, g, state, extents); err != nil {
			return err
		}
		for _, sh := range x.shards {
			st, ok := m.Shard(sh.ID)
			if ok && st.Phase != shardlog.Deleting {
				sh.horizonMs = max(sh.horizonMs, st.FloorMs)
				sh.addExtents(g.Group, sh.copies.add(&st), extents[sh.ID.Index])
			}
			if sh.Group == g.Group && sh.Phase == metadata.Open && st.Phase != shardlog.Open {
				return damaged("%s is open in the metadata, but not in its group", sh.ID.Name())
			}
		}
		return x.addCheckpoints(g.Group, m)
	})
}

func (x *indexer) addCheckpoints(group uint32, m *shardlog.Machine) error {
	return m.EachCheckpoint(func(of shardlog.ConsumerGroup, c shardlog.Checkpoint) bool {
		if c.Finished {
			c.Next = stream.MaxPosition
		}
		if servicegroup.Is(of.Name) {
			c.Note = nil // it describes unfinished work by the original's positions
		}
		// A group that the shard has left keeps an outdated copy.
		if sh := x.byIndex[c.Shard]; sh != nil && sh.Group == group && (c.Next > 0 || len(c.Note) > 0) {
			sh.checkpoints = append(sh.checkpoints, checkpoint{of.Name, c})
		}
		return true
	})
}

// localExtents returns the extents in a group's segments, by shard. Their ends are still unknown.
func localExtents(g backup.Group, m *shardlog.Machine, runs []runRow) (map[uint32][]extent, error) {
	lastMs := make(map[shardlog.SegmentID]int64)
	for _, s := range m.Segments() {
		lastMs[s.SegmentID] = s.LastArrivalMs
	}
	segments := make(map[shardlog.SegmentID]*container)
	for _, s := range g.Segments {
		id := shardlog.SegmentID{Class: s.Class, Segment: s.Segment}
		if ms, ok := lastMs[id]; ok {
			segments[id] = &container{name: fmt.Sprintf("%s in group %d", id, g.Group), lastMs: ms, increments: s.Increments()}
		}
	}
	extents := make(map[uint32][]extent)
	for _, row := range runs {
		if st, ok := m.Shard(row.shard); !ok || st.Phase == shardlog.Deleting {
			continue
		}
		run, err := m.Run(row.shard, row.first, row.value)
		if err != nil {
			return nil, damaged("index of %s: %w", row.shard.Name(), err)
		}
		e := extent{in: segments[run.Segment], first: run.First, last: stream.MaxPosition}
		if e.in == nil {
			return nil, damaged("%s is missing", run.Segment)
		}
		var previous stream.Position
		for _, p := range run.Packs {
			e.packs, previous = binary.AppendUvarint(e.packs, uint64(p-previous)), p
		}
		extents[row.shard.Index] = append(extents[row.shard.Index], e)
	}
	return extents, nil
}

func (x *indexer) addTieredExtents(ctx context.Context, g backup.Group, state storage.Reader, extents map[uint32][]extent) error {
	evicted, err := broker.EvictedObjects(state, g.Group, x.Stream.ID)
	if err != nil {
		return damaged("%w", err)
	}
	copies := make(map[string]backup.Object)
	for _, o := range g.Objects {
		copies[o.Name] = o
	}
	for _, row := range evicted {
		if row.Lost() {
			x.lostMs = append(x.lostMs, row.LastArrivalMs)
			continue
		}
		ref := row.Ref(g.Group)
		object, ok := copies[ref.Name].As(ref)
		if !ok {
			return damaged("object %s is missing", ref.Name)
		}
		runs, err := object.Runs(ctx, x.from)
		if err != nil {
			return objectError(err)
		}
		in := &container{name: "object " + ref.Name, lastMs: row.LastArrivalMs, object: &object}
		for _, r := range runs {
			extents[r.Shard] = append(extents[r.Shard], extent{in: in, first: r.First, last: r.Last})
		}
	}
	return nil
}

// addExtents adds a group's extents, cut to the spans during which the shard was in that group. A run
// continues across an absence if the shard has returned to the same segment.
func (sh *shard) addExtents(group uint32, runs copiedRuns, extents []extent) {
	sorting.Sort(extents, compareExtents)
	after := runs.stored(sh.History.Dropped())
	for n, span := range append(slices.Clone(sh.History.Earlier()), spans.Span{Group: sh.Group, Last: stream.MaxPosition}) {
		span.Last = runs.stored(span.Last)
		for i, e := range extents {
			if i+1 < len(extents) {
				e.last = min(e.last, extents[i+1].first-1)
			}
			e.first, e.last = max(e.first, after+1), min(e.last, span.Last)
			if span.Group == group && e.first <= e.last {
				e.packs, e.span, e.runs = packsWithin(e.packs, after, span.Last), n, runs
				sh.extents = append(sh.extents, e)
			}
		}
		after = span.Last
	}
}

// packsWithin returns the part of an extent's list that is in (after, last].
func packsWithin(packs []byte, after, last stream.Position) (kept []byte) {
	var at, previous stream.Position
	for len(packs) > 0 {
		step, n := binary.Uvarint(packs)
		if at, packs = at+stream.Position(step), packs[n:]; at > after && at <= last {
			kept, previous = binary.AppendUvarint(kept, uint64(at-previous)), at
		}
	}
	return kept
}
