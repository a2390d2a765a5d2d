package lineage

import (
	"cmp"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// at returns the shards of a history when it had n of them.
func at(all []mirror.Shard, n int) []mirror.Shard {
	if n < len(all) && all[n].Parent >= 0 && all[n].Parent == all[n-1].Parent {
		n++ // the other half of a split
	}
	shards := slices.Clone(all[:n])
	for i, sh := range shards {
		shards[i].Closed = slices.ContainsFunc(shards, func(c mirror.Shard) bool { return c.Parent == int64(sh.Index) || c.Adjacent == int64(sh.Index) })
	}
	return shards
}

func TestExpiredGenerationsAreBridged(t *testing.T) {
	rng, standIns := testenv.Rand(t), 0
	for range 400 {
		first := 1 + rng.IntN(12)
		all := history(rng, first, 1+rng.IntN(30))
		paused := first + rng.IntN(len(all)-first)
		copied, horizon := at(all, paused), at(all, paused+rng.IntN(len(all)-paused+1))
		source := slices.DeleteFunc(slices.Clone(all), func(sh mirror.Shard) bool { return int(sh.Index) < len(horizon) && horizon[sh.Index].Closed })
		missed := slices.ContainsFunc(horizon[min(len(copied), len(horizon)):], func(sh mirror.Shard) bool { return sh.Closed })
		skipped := false
		for {
			steps, _, err := Next(copied, source)
			if err != nil {
				t.Fatalf("%v\ncopy: %v\nsource: %v", err, copied, source)
			}
			if len(steps) == 0 {
				break
			}
			step := steps[rng.IntN(len(steps))]
			skipped = skipped || step.Skips(source)
			for _, child := range step.Children {
				for _, parent := range step.Parents {
					shares := parent.Range.Start.Compare(child.Range.End) <= 0 && child.Range.Start.Compare(parent.Range.End) <= 0
					if named := child.Parent == int64(parent.Index) || child.Adjacent == int64(parent.Index); named != shares || named && parent.Index >= child.Index {
						t.Fatalf("a consumer cannot follow from %v to %v", parent, child)
					}
				}
				if _, used := Find(copied, child.Index); used {
					t.Fatalf("%v is opened twice", child)
				}
				if _, listed := Find(source, child.Index); !listed {
					standIns++
				}
				child.Closed = false
				copied = append(copied, child)
				slices.SortFunc(copied, func(a, b mirror.Shard) int { return cmp.Compare(a.Index, b.Index) })
			}
			for i := range copied {
				copied[i].Closed = copied[i].Closed || slices.Contains(step.Parents, copied[i])
			}
		}
		same := func(a, b mirror.Shard) bool { return a.Index == b.Index && a.Range == b.Range }
		if !slices.EqualFunc(openOnly(copied), openOnly(source), same) || skipped != missed {
			t.Fatalf("skipped: %t, want %t\ncopy: %v\nsource: %v", skipped, missed, copied, source)
		}
	}
	if standIns == 0 {
		t.Error("no history needed a stand-in")
	}
}
