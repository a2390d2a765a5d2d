package placement

import (
	"cmp"
	"math"
	"slices"
)

// Lead finds one leadership to hand over. Those of draining nodes, and of
// nodes that are no longer meant to be replicas, go first; then the numbers
// of leaders on active nodes are evened out where they differ by more than
// one. leaders has the current ones; a group that is not in it, or whose
// leader is out of reach, waits for its election. caughtUp tells whether
// a replica could take over at once.
//
// A node with too many may share no group with the one that has too few, so
// that a hand-over in between has to make room: the answer is then the last
// step of the shortest such way. No step makes the numbers worse, and when
// none is left, no other choice among the replicas would be more even.
func Lead(
	all []Replicas, leaders map[uint32]string, nodes []Node, caughtUp func(group uint32, node string) bool,
) (group uint32, to string, ok bool) {
	return Sizes{}.Lead(all, leaders, nodes, caughtUp)
}

// Lead makes the numbers of leaders proportional to the weights.
func (z Sizes) Lead(
	all []Replicas, leaders map[uint32]string, nodes []Node, caughtUp func(group uint32, node string) bool,
) (group uint32, to string, ok bool) {
	f := survey(nodes)
	c := court{sizes: z, led: make(map[string]int), heirs: make(map[string][]claim)}
	var leaving []claim
	for _, g := range inOrder(all) {
		leader := leaders[g.Group]
		claims := f.claims(g, leader, caughtUp)
		switch {
		case leader == "" || f.reachable([]string{leader}) == 0:
		case !f.isActive(leader) || !slices.Contains(g.Nodes, leader):
			leaving = append(leaving, claims...)
		default:
			c.heirs[leader] = append(c.heirs[leader], claims...)
		}
		if f.isActive(leader) {
			c.led[leader]++
		}
	}
	if len(leaving) > 0 {
		best := c.lightest(leaving)
		return best.group, best.node, true
	}
	best, ok := c.shortest(f.active)
	return best.group, best.node, ok
}

// claim is a group that a node could lead.
type claim struct {
	group uint32
	node  string
}

// claims are those of the replicas that could follow a leader.
func (f fleet) claims(g Replicas, leader string, caughtUp func(uint32, string) bool) []claim {
	var out []claim
	for _, id := range tidy(g.Nodes) {
		if id != leader && f.isActive(id) && caughtUp(g.Group, id) {
			out = append(out, claim{g.Group, id})
		}
	}
	return out
}

// court knows who leads how much, and who could follow whom.
type court struct {
	sizes Sizes
	led   map[string]int
	heirs map[string][]claim // by the present leader, in order of groups and names
}

// lastCost returns the cost of the last group that a node leads, and nextCost that of one more.
func (c court) lastCost(node string) float64 { return c.sizes.Cost(node, c.led[node]) }
func (c court) nextCost(node string) float64 { return c.sizes.Cost(node, c.led[node]+1) }

// lightest is, of the claims to the first group, that of the node which leads
// the least.
func (c court) lightest(claims []claim) claim {
	best := claims[0]
	for _, other := range claims[1:] {
		if other.group == best.group && c.nextCost(other.node) < c.nextCost(best.node) {
			best = other
		}
	}
	return best
}

// shortest returns the last step of the shortest way from a node to one that
// leads at least two less; of equally short ones, where the difference is
// greatest. After it the way is one step shorter or, if it was the only one,
// the numbers are more even. Other steps of the way are not disturbed: each
// is about a group that another node leads.
//
// The most burdened nodes go first. With unequal weights a step in the middle of a way can make the
// numbers worse for a moment, and in any other order the next step could reverse it.
func (c court) shortest(active []string) (claim, bool) {
	var best way
	floor := math.Inf(1) // a node below it has no way, or a less urgent one than best
	for _, id := range active {
		floor = min(floor, c.nextCost(id))
	}
	sources := slices.DeleteFunc(slices.Clone(active), func(id string) bool { return c.lastCost(id) <= floor })
	slices.SortStableFunc(sources, func(a, b string) int { return cmp.Compare(c.lastCost(b), c.lastCost(a)) })
	for _, from := range sources {
		if c.lastCost(from) < floor {
			break
		}
		if w, ok := c.search(from); ok && (best.steps == 0 || w.before(best)) {
			best, floor = w, c.lastCost(from)
		}
	}
	return best.last, best.steps > 0
}

// way leads from a node with more leaderships to one with fewer.
type way struct {
	last  claim
	steps int
	gap   float64
}

func (w way) before(o way) bool {
	return w.steps < o.steps || w.steps == o.steps && w.gap > o.gap
}

// search looks for the shortest way from a node, breadth first.
func (c court) search(from string) (way, bool) {
	seen := map[string]bool{from: true}
	edge := []string{from}
	for steps := 1; len(edge) > 0; steps++ {
		var best way
		var next []string
		for _, id := range edge {
			for _, to := range c.heirs[id] {
				if seen[to.node] {
					continue
				}
				seen[to.node] = true
				next = append(next, to.node)
				w := way{last: to, steps: steps, gap: c.lastCost(from) - c.nextCost(to.node)}
				if w.gap > best.gap {
					best = w
				}
			}
		}
		if best.steps > 0 {
			return best, true
		}
		edge = next
	}
	return way{}, false
}
