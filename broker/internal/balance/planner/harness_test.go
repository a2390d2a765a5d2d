package planner

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/stream"
)

const mib, gib = 1 << 20, 1 << 30

// failer is a testing.TB or a rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// world is a cluster with a controller, in which moves take no time.
type world struct {
	Input
	rng         *rand.Rand
	zones       int
	copiedBytes int64
}

func newWorld(seed uint64, zones int, weights ...int) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0)), zones: zones}
	w.Samples, w.Layout = Window, &layout.Layout{
		Leaders: map[uint32]string{},
		Sizes:   placement.Sizes{Weights: map[string]int{}, Disks: map[string]placement.Disk{}, Bytes: map[uint32]int64{}},
	}
	w.join(weights...)
	return w
}

func nodeID(i int) string { return fmt.Sprintf("n%04d", i) }

func (w *world) addNode(weight int) string {
	l := w.Layout
	n := placement.Node{ID: nodeID(len(l.Nodes))}
	if w.zones > 0 {
		n.Zone = fmt.Sprint(len(l.Nodes) % w.zones)
	}
	l.Nodes, l.Sizes.Weights[n.ID] = append(l.Nodes, n), weight
	return n.ID
}

func (w *world) addGroup(nodes ...string) {
	l := w.Layout
	id := uint32(len(l.Groups) + 1)
	l.Groups, l.Leaders[id] = append(l.Groups, placement.Replicas{Group: id, Nodes: nodes}), nodes[0]
}

// join adds nodes at the same moment, with their groups.
func (w *world) join(weights ...int) {
	for _, weight := range weights {
		id := w.addNode(weight)
		for range weight {
			w.addGroup(id)
		}
	}
	w.replicate()
}

func (w *world) replicate() {
	l := w.Layout
	for i := range l.Groups {
		for range 3 {
			l.Groups[i].Nodes, _ = l.Sizes.Replicate(l.Groups[i], l.Groups, l.Nodes, 3, false)
		}
	}
}

// create adds a stream whose shards are dealt to the first groups.
func (w *world) create(id stream.StreamID, shards, groups int) {
	for i := range shards {
		w.Shards = append(w.Shards, Shard{ID: stream.ShardID{Stream: id, Index: uint32(i)}, Group: uint32(i%groups + 1)})
	}
}

// run adds samples, in which each shard's load varies by up to the fraction noise.
func (w *world) run(samples int, noise float64, load func(shard int) float64) {
	for range samples {
		for i := range w.Shards {
			s := &w.Shards[i]
			copy(s.Load[1:], s.Load[:])
			s.Load[0] = load(i) * (1 + noise*(2*w.rng.Float64()-1))
			s.Volume += 5 * s.Load[0]
		}
	}
}

func idle(int) float64    { return 0 }
func uniform(int) float64 { return mib }

// zipf returns loads that fall with the rank of each shard, in random order.
func (w *world) zipf(exponent float64) func(int) float64 {
	ranks := w.rng.Perm(len(w.Shards))
	return func(i int) float64 { return 100 * mib / math.Pow(float64(ranks[i]+1), exponent) }
}

// settle carries out plans until one is empty. It returns that plan and the number of moves of all kinds.
func (w *world) settle(t failer) (last Plan, moves int) {
	t.Helper()
	for range 100 {
		switch p := Make(w.Input); {
		case len(p.Expected) > 0:
			moves += w.take(p.Expected)
		case len(p.Steps) > 0:
			moves += w.take(p.Steps)
			if step, ok := w.Layout.NextLeader(nil); ok && !p.Steps[0].Replica {
				t.Fatalf("the controller responds to %v with %v", p.Steps, step)
			}
		case len(p.Shards) > 0:
			moves += len(p.Shards)
			w.move(t, p.Shards)
		default:
			return p, moves
		}
	}
	t.Fatalf("moves do not end: %+v", Make(w.Input))
	return last, moves
}

func (w *world) take(steps []layout.Step) int {
	for _, s := range steps {
		w.Layout = w.Layout.After(s)
		if s.Replica {
			w.copiedBytes += w.Layout.Sizes.Bytes[s.Group]
		}
	}
	return len(steps)
}

func (w *world) move(t failer, moves []ShardMove) {
	rest := w.Shards // moves are in the same order
	for _, m := range moves {
		rest = rest[slices.IndexFunc(rest, func(s Shard) bool { return s.ID == m.Shard }):]
		if rest[0].Pinned || rest[0].Group != m.From || m.From == m.To {
			t.Fatalf("invalid move %+v of %+v", m, rest[0])
		}
		rest[0].Group = m.To
	}
}

// peak returns the highest ratio of the load that a node leads to its fair share.
func (w *world) peak(load func(int) float64) (ratio float64) {
	l, led, total, weight := w.Layout, map[string]float64{}, 0.0, 0
	for i, s := range w.Shards {
		led[l.Leaders[s.Group]] += load(i)
		total += load(i)
	}
	for _, n := range l.Nodes {
		if n.State == placement.Active {
			weight += l.Sizes.Weight(n.ID)
		}
	}
	for node, load := range led {
		ratio = max(ratio, load/total*float64(weight)/float64(l.Sizes.Weight(node)))
	}
	return ratio
}

func (w *world) replicasOn(node int) (count int) {
	for _, g := range w.Layout.Groups {
		if slices.Contains(g.Nodes, nodeID(node)) {
			count++
		}
	}
	return count
}

// doubled returns a loaded cluster whose shards are all on half of its nodes.
func doubled(nodes, shards int) (*world, func(int) float64) {
	w := newWorld(1, 5)
	for i := range nodes {
		id := w.addNode(2)
		for range 2 {
			w.addGroup(id, nodeID((i+1)%nodes), nodeID((i+2)%nodes))
		}
	}
	w.create(1, shards, nodes)
	load := w.zipf(0.2)
	w.run(Window, 0.2, load)
	return w, load
}

func BenchmarkMake(b *testing.B) {
	for _, size := range []struct{ nodes, shards int }{{30, 10_000}, {1000, 100_000}} {
		w, _ := doubled(size.nodes, size.shards)
		for _, state := range []string{"doubled", "steady"} {
			b.Run(fmt.Sprintf("nodes=%d/%s", size.nodes, state), func(b *testing.B) {
				for b.Loop() {
					Make(w.Input)
				}
			})
			w.settle(b)
		}
	}
}
