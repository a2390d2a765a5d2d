// Package lineage derives the reshards that take a copy through the history of its source.
//
// It relies on one fact: of two shards that share a hash key, the later has the higher index. That still
// holds when shards have expired on either side.
package lineage

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// Step replaces open shards of a copy by their successors, which cover the same hash keys.
type Step struct{ Parents, Children []mirror.Shard }

// First returns the oldest shards of a source, by index.
func First(source []mirror.Shard) ([]mirror.Shard, error) {
	first := oldest(source)
	if !coverAll(byKey(first)) {
		return nil, errors.New("the oldest shards of the source do not cover each hash key once")
	}
	return first, nil
}

// Next returns the steps that a copy can take once their parents are drained, and all shards of the
// source that the copy has yet to open. Both arguments are ordered by index. copied should include the expired
// shards whose indexes are still in use.
func Next(copied, source []mirror.Shard) (steps []Step, pending []mirror.Shard, _ error) {
	open := byKey(openOnly(copied))
	if !coverAll(open) {
		return nil, nil, stream.Errorf(stream.CodeUnavailable, "the copy is being resharded")
	}
	if !coverAll(byKey(openOnly(source))) {
		return nil, nil, errors.New("the open shards of the source do not cover each hash key once")
	}
	for _, sh := range source {
		twin, known := Find(copied, sh.Index)
		switch holder := open[holderOf(open, sh.Range.Start)]; {
		case sh.Range.End.Compare(sh.Range.Start) < 0:
			return nil, nil, fmt.Errorf("%s of the source has no hash keys", stream.ShardName(sh.Index))
		case known && twin.Range != sh.Range:
			return nil, nil, fmt.Errorf("%s has other hash keys at the source than in the copy", stream.ShardName(sh.Index))
		case sh.Index > holder.Index:
			pending = append(pending, sh)
		case sh.Index < holder.Index && !sh.Closed:
			return nil, nil, fmt.Errorf("%s is open at the source, but the copy already has its successor", stream.ShardName(sh.Index))
		}
	}
	next, err := bridge(open, oldest(pending), func(index uint32) bool {
		_, inCopy := Find(copied, index)
		_, atSource := Find(source, index)
		return inCopy || atSource
	})
	if err != nil {
		return nil, nil, err
	}
	next = byKey(next)
	for from, to := 0, 0; to < len(next); to++ {
		if to > from && next[to].Range.Start != next[to-1].Range.End.Next() {
			from = to
		}
		start, end := next[from].Range.Start, next[to].Range.End
		if first, last := holderOf(open, start), holderOf(open, end); open[last].Range.End == end {
			if open[first].Range.Start == start {
				steps = append(steps, Step{open[first : last+1], next[from : to+1]})
			}
			from = to + 1
		}
	}
	if len(pending) > 0 && len(steps) == 0 {
		return nil, nil, fmt.Errorf("%s of the source does not descend from the shards of the copy", stream.ShardName(pending[0].Index))
	}
	return steps, pending, nil
}

// Find returns the shard with an index from a list that is ordered by index.
func Find(shards []mirror.Shard, index uint32) (mirror.Shard, bool) {
	i, ok := slices.BinarySearchFunc(shards, index, func(sh mirror.Shard, index uint32) int { return cmp.Compare(sh.Index, index) })
	if !ok {
		return mirror.Shard{}, false
	}
	return shards[i], true
}

// oldest returns the shards that have no parent in the list.
func oldest(shards []mirror.Shard) []mirror.Shard {
	listed := func(index int64) bool {
		_, ok := Find(shards, uint32(index))
		return ok && index >= 0
	}
	return slices.DeleteFunc(slices.Clone(shards), func(sh mirror.Shard) bool { return listed(sh.Parent) || listed(sh.Adjacent) })
}

func openOnly(shards []mirror.Shard) []mirror.Shard {
	return slices.DeleteFunc(slices.Clone(shards), func(sh mirror.Shard) bool { return sh.Closed })
}

func byKey(shards []mirror.Shard) []mirror.Shard {
	return sorting.Sorted(slices.Values(shards), func(a, b mirror.Shard) int { return a.Range.Start.Compare(b.Range.Start) })
}

// holderOf returns the position of the shard with a key, among sorted shards that cover all keys.
func holderOf(sorted []mirror.Shard, key stream.HashKey) int {
	i, _ := slices.BinarySearchFunc(sorted, key, func(sh mirror.Shard, key stream.HashKey) int { return sh.Range.End.Compare(key) })
	return i
}

func coverAll(sorted []mirror.Shard) bool {
	var next stream.HashKey
	for i, sh := range sorted {
		if sh.Range.Start != next || sh.Range.End.Compare(next) < 0 {
			return false
		}
		if sh.Range.End == (stream.HashKey{Hi: math.MaxUint64, Lo: math.MaxUint64}) {
			return i == len(sorted)-1
		}
		next = sh.Range.End.Next()
	}
	return false
}
