package lineage

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// history returns all shards of a stream after random splits and merges.
func history(rng *rand.Rand, first, reshards int) (all []mirror.Shard) {
	add := func(r stream.HashRange, parent, adjacent int64) {
		all = append(all, mirror.Shard{Index: uint32(len(all)), Range: r, Parent: parent, Adjacent: adjacent})
	}
	for _, r := range stream.EvenRanges(first) {
		add(r, -1, -1)
	}
	for range reshards {
		open := byKey(openOnly(all))
		i := rng.IntN(len(open))
		sh := open[i]
		if all[sh.Index].Closed = true; i > 0 && rng.IntN(3) > 0 {
			all[open[i-1].Index].Closed = true
			add(stream.HashRange{Start: open[i-1].Range.Start, End: sh.Range.End}, int64(sh.Index), int64(open[i-1].Index))
			continue
		}
		low, high, _ := sh.Range.Split(sh.Range.Middle())
		add(low, int64(sh.Index), -1)
		add(high, int64(sh.Index), -1)
	}
	return all
}

func TestStepsInAnyOrderOpenEachShardOnce(t *testing.T) {
	rng := testenv.Rand(t)
	for range 200 {
		source := history(rng, 1+rng.IntN(4), rng.IntN(20))
		first, err := First(source)
		var copied []mirror.Shard // closed shards expire from it at once
		opened := 0
		for steps := []Step{{Children: first}}; len(steps) > 0; steps, _, err = Next(copied, source) {
			step := steps[rng.IntN(len(steps))]
			copied = slices.DeleteFunc(copied, func(sh mirror.Shard) bool { return slices.Contains(step.Parents, sh) })
			for _, child := range step.Children {
				for _, parent := range []int64{child.Parent, child.Adjacent} {
					if parent >= 0 && !slices.ContainsFunc(step.Parents, func(sh mirror.Shard) bool { return int64(sh.Index) == parent }) {
						t.Fatalf("step %v lacks parent %d", step, parent)
					}
				}
				child.Closed = false
				copied, opened = append(copied, child), opened+1
			}
			slices.SortFunc(copied, func(a, b mirror.Shard) int { return cmp.Compare(a.Index, b.Index) })
		}
		if err != nil || opened != len(source) || !slices.Equal(copied, openOnly(source)) {
			t.Fatalf("opened %d of %d shards, and ended with %v, %v", opened, len(source), copied, err)
		}
	}
}

func TestContradictions(t *testing.T) {
	rng := testenv.Rand(t)
	one, two, split := history(rng, 1, 0), history(rng, 2, 0), history(rng, 1, 1)
	for want, c := range map[string]struct{ copied, source []mirror.Shard }{
		"other hash keys":           {one, two},
		"already has its successor": {split, one},
		"do not cover":              {one, split[:2]},
	} {
		if _, _, err := Next(c.copied, c.source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestDamagedListsGiveOnlyStepsThatKeepAllKeys(t *testing.T) {
	rng := testenv.Rand(t)
	for range 3000 {
		copied, source := history(rng, 3, 0), history(rng, 3, 5)
		for range 2 {
			sh, other := &source[rng.IntN(len(source))], source[rng.IntN(len(source))]
			[]func(){
				func() { sh.Range.End = other.Range.End },
				func() { sh.Range.Start = other.Range.Start },
				func() { sh.Parent = other.Parent },
				func() { sh.Index = other.Index },
			}[rng.IntN(4)]()
		}
		steps, _, _ := Next(copied, source)
		for _, step := range steps {
			rest := slices.DeleteFunc(slices.Clone(copied), func(sh mirror.Shard) bool { return slices.Contains(step.Parents, sh) })
			if !coverAll(byKey(append(rest, step.Children...))) {
				t.Fatalf("step %v from %v", step, source)
			}
		}
	}
}
