package planner

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// scatter adds samples in which each shard gets one record on average, by random keys.
func (w *world) scatter(samples int) {
	for range samples {
		loads := make([]float64, len(w.Shards))
		for range loads {
			loads[w.rng.IntN(len(loads))] += mib
		}
		w.run(1, 0, func(i int) float64 { return loads[i] })
	}
}

func TestShardsThatAreHighByChanceAreNotPreferred(t *testing.T) {
	for _, samples := range []int{minSamples, Window} {
		w := newWorld(1, 0, slices.Repeat([]int{1}, 9)...)
		w.create(1, 3000, 3)
		w.scatter(samples)
		if w.settle(t); w.peak(uniform) > overloaded {
			t.Errorf("%d samples: the true peak is %.2f", samples, w.peak(uniform))
		}
		for range 2 * Window {
			w.scatter(1)
			if _, moves := w.settle(t); moves > 0 {
				t.Errorf("%d samples: steady load caused %d moves", samples, moves)
			}
		}
	}
}

// A metadata leader that is elected during growth plans by the fewest samples that it may.
func TestAPlanFromFewSamplesNeedsNoLaterCorrection(t *testing.T) {
	for seed := range uint64(8) {
		w := newWorld(seed, 0, slices.Repeat([]int{2}, 5)...)
		for id := range stream.StreamID(5) {
			w.create(id+1, 1000, 10)
		}
		w.scatter(Window + 1)
		w.join(slices.Repeat([]int{2}, 10)...)
		w.Samples = minSamples
		if w.settle(t); w.peak(uniform) > overloaded-noiseMargin {
			t.Errorf("seed %d: the true peak is %.2f, which noise can carry out of the band", seed, w.peak(uniform))
		}
		for range 2 * Window {
			w.scatter(1)
			w.Samples = min(w.Samples+1, Window)
			if _, moves := w.settle(t); moves > 0 {
				t.Errorf("seed %d: steady load caused %d moves", seed, moves)
			}
		}
	}
}

// Each node has one erratic shard with three quarters of its load. Now and then, a whole window is high by chance.
func TestSwingsOfALargeShardMoveFewSmallOnes(t *testing.T) {
	const nodes, smallPerNode = 3, 100
	w := newWorld(2, 0, 1, 1, 1)
	w.create(1, nodes*(1+smallPerNode), nodes)
	load := func(shard int) float64 {
		if shard < nodes {
			return 6 * smallPerNode * mib * w.rng.Float64()
		}
		return mib
	}
	w.run(Window, 0, load)
	moved, corrections := 0, 0
	for range 1000 {
		w.run(1, 0, load)
		if _, moves := w.settle(t); moves > 0 {
			moved, corrections = moved+moves, corrections+1
		}
	}
	if moved > corrections*smallPerNode/2 {
		t.Errorf("%d corrections moved %d shards", corrections, moved)
	}
}

func TestUnevenFlushesAreNotCalledBalanced(t *testing.T) {
	for _, background := range []float64{0, mib} {
		for _, period := range []int{3, 6, Window} {
			w := newWorld(1, 0, 1, 1, 1)
			w.create(1, 30, 3)
			for i := range 2 * Window {
				w.run(1, 0.1, func(shard int) float64 {
					if i%period == 0 && shard%3 == 0 {
						return 100 * mib
					}
					return background
				})
				if p := Make(w.Input); p.Obstacle == None && len(p.Shards) == 0 {
					t.Fatalf("period %d, background %v: balanced in sample %d", period, background, i)
				}
			}
		}
	}
}

func TestShardsDoNotWaitForReplicasDuringACopy(t *testing.T) {
	w := newWorld(1, 0, 1, 1, 1)
	w.create(1, 40, 3)
	w.join(1)
	w.Layout.Copying = "copying a replica"
	var p Plan
	if l := p.predict(w.Layout); len(p.Expected) == 0 || l != w.Layout {
		t.Errorf("shards are placed for the layout after %+v", p.Expected)
	}
}

func TestBalancedRestsOnSamplesAfterTheLastMove(t *testing.T) {
	w := newWorld(1, 0, 1, 1, 1)
	w.create(1, 3, 3)
	expect := func(beforeMove int, want Obstacle) {
		t.Helper()
		w.BeforeMove = beforeMove
		if got := Make(w.Input).Obstacle; got != want {
			t.Errorf("%d samples before the move: obstacle %d, want %d", beforeMove, got, want)
		}
	}
	expect(Window, None) // counts need no samples
	w.run(Window, 0, uniform)
	expect(Window-minSamples+1, TooFewSamples)
	expect(Window-minSamples, None)
	w.run(minSamples, 0, func(i int) float64 { return mib * []float64{1.4, 0.8, 0.8}[i] })
	expect(Window-minSamples, TooFewSamples)
}
