package placement

import (
	"cmp"
	"slices"
)

// NodeState is what the cluster knows, or wants, of a node.
type NodeState uint8

// A node that both drains and is out of reach is Lost: it can hand nothing
// over.
const (
	Active   NodeState = iota // takes replicas and leads
	Draining                  // in reach; gives away what it has
	Lost                      // out of reach for longer than the set time; may come back
	Removed                   // never comes back
)

func (s NodeState) String() string {
	switch s {
	case Active:
		return "active"
	case Draining:
		return "draining"
	case Lost:
		return "lost"
	default:
		return "removed"
	}
}

// Node is a member of the cluster.
type Node struct {
	ID    string
	Zone  string // what fails together; "" is a zone of its own
	State NodeState
}

// Replicas are the voters that a group shall have.
type Replicas struct {
	Group uint32
	Nodes []string // sorted
}

// fleet is the nodes, made ready for questions. A node that is not in it
// counts as removed.
type fleet struct {
	nodes  map[string]Node
	active []string // sorted

	Sizes
	meanFill float64 // the used fraction of all active nodes' disks
}

func survey(nodes []Node) fleet {
	f := fleet{nodes: make(map[string]Node, len(nodes))}
	for _, n := range nodes {
		f.nodes[n.ID] = n
		if n.State == Active {
			f.active = append(f.active, n.ID)
		}
	}
	slices.Sort(f.active)
	return f
}

func (f fleet) state(id string) NodeState {
	if n, ok := f.nodes[id]; ok {
		return n.State
	}
	return Removed
}

func (f fleet) count(s NodeState) int {
	sum := 0
	for _, n := range f.nodes {
		if n.State == s {
			sum++
		}
	}
	return sum
}

func (f fleet) isActive(id string) bool { return f.state(id) == Active }

// healthy are the members that are meant to stay.
func (f fleet) healthy(members []string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(id string) bool { return !f.isActive(id) })
}

func (f fleet) allActive(members []string) bool {
	return len(f.healthy(members)) == len(members)
}

// majority tells whether enough members are in reach to change anything.
func (f fleet) majority(members []string) bool {
	return 2*f.reachable(members) > len(members)
}

func (f fleet) reachable(members []string) int {
	sum := 0
	for _, id := range members {
		if s := f.state(id); s == Active || s == Draining {
			sum++
		}
	}
	return sum
}

func (f fleet) sameZone(a, b string) bool {
	zone := f.nodes[a].Zone
	return zone != "" && zone == f.nodes[b].Zone
}

// neighbours counts the other members in the zone of a node. The sum over
// a group is least when its members are as spread as its nodes allow, and
// single moves that lower it lead there.
func (f fleet) neighbours(id string, members []string) int {
	sum := 0
	for _, m := range members {
		if m != id && f.sameZone(m, id) {
			sum++
		}
	}
	return sum
}

// crowding is how many more neighbours a member's place has if another node
// takes it: below zero, the group is better spread afterwards.
func (f fleet) crowding(members []string, from, to string) int {
	return f.neighbours(to, without(members, from)) - f.neighbours(from, members)
}

// spare is the active node that a group had best add, if there is one.
func (f fleet) spare(members []string, load map[string]int, bytes int64) (string, bool) {
	stay := f.healthy(members)
	var free []string
	for _, id := range f.active {
		if !slices.Contains(members, id) {
			free = append(free, id)
		}
	}
	if len(free) == 0 {
		return "", false
	}
	return slices.MinFunc(free, func(a, b string) int {
		return cmp.Or(
			cmp.Compare(f.handicap(a, bytes), f.handicap(b, bytes)),
			cmp.Compare(f.neighbours(a, stay), f.neighbours(b, stay)),
			cmp.Compare(f.overflow(a, bytes), f.overflow(b, bytes)),
			cmp.Compare(f.Cost(a, load[a]+1), f.Cost(b, load[b]+1)),
			cmp.Compare(a, b),
		)
	}), true
}

// worst is the member that a group had best lose.
func (f fleet) worst(members []string, load map[string]int) string {
	stay := f.healthy(members)
	return slices.MaxFunc(members, func(a, b string) int {
		return cmp.Or(
			cmp.Compare(f.state(a), f.state(b)),
			cmp.Compare(f.neighbours(a, stay), f.neighbours(b, stay)),
			cmp.Compare(load[a], load[b]),
			cmp.Compare(a, b),
		)
	})
}

// loadOf counts the replicas on each node.
func loadOf(all []Replicas) map[string]int {
	load := make(map[string]int)
	for _, g := range all {
		for _, id := range tidy(g.Nodes) {
			load[id]++
		}
	}
	return load
}

// inOrder are the groups by number, so that no answer depends on how they
// were given.
func inOrder(all []Replicas) []Replicas {
	return slices.SortedStableFunc(slices.Values(all), func(a, b Replicas) int {
		return cmp.Compare(a.Group, b.Group)
	})
}

// tidy is a copy, sorted, with every member once.
func tidy(members []string) []string {
	out := slices.Clone(members)
	slices.Sort(out)
	return slices.Compact(out)
}

func without(members []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(m string) bool { return m == id })
}

func with(members []string, id string) []string {
	return tidy(append(slices.Clone(members), id))
}
