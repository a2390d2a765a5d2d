package placement

import "fmt"

// Replicate returns the replicas that a group shall have next, sorted, and
// says why they differ from those it has, or what is wrong that it cannot
// mend. It changes at most one member, where one that takes the place of
// another counts as one. With nothing wrong the answer is what there is.
//
// A replica on a node that is removed, lost or draining is replaced if an
// active node outside the group is there, missing ones are made up to rf or
// as many as there are active nodes, and one too many is given up. The node
// that is taken is in the zone with the fewest of the group, then the one
// with the fewest replicas of all. A lost or draining replica that nobody can
// replace stays: it may still be needed. Only if the operator wants fewer is
// it given up, and never the last healthy one. What is removed counts for
// nothing and is given up at once.
//
// A group with no majority in reach is left as it is. No change could be
// carried out, and its replicas must be remembered: what a lost node has may
// be the only copy.
//
// The caller puts an answer into all before it asks for the next group, and
// asks with the voters that the group's log has where these are not yet what
// was wanted.
func Replicate(g Replicas, all []Replicas, nodes []Node, rf int, fewer bool) (want []string, why string) {
	return Sizes{}.Replicate(g, all, nodes, rf, fewer)
}

// Replicate prefers reachable nodes on which the group fits, then the best zone, then disks that stay
// below the low watermark.
func (z Sizes) Replicate(g Replicas, all []Replicas, nodes []Node, rf int, fewer bool) (want []string, why string) {
	now := tidy(g.Nodes)
	if rf < 1 {
		return now, ""
	}
	f := z.survey(nodes)
	var others []Replicas
	for _, o := range all {
		if o.Group != g.Group {
			others = append(others, o)
		}
	}
	p := plan{
		fleet: f,
		load:  loadOf(others),
		least: min(rf, len(f.active)),
		most:  rf,
		fewer: fewer,
		bytes: z.Bytes[g.Group],
	}
	want, why = p.next(now)
	if why == "" && len(want) < rf {
		why = fmt.Sprintf("%d of %d replicas: no more active nodes", len(want), rf)
	}
	return want, why
}

// plan is what a group shall come to.
type plan struct {
	fleet
	load        map[string]int // replicas of other groups on each node
	least, most int            // members; fewer than least are made up, more than most given up
	fewer       bool
	bytes       int64 // of one replica
}

// next is one step towards the plan, or members as they are.
func (p plan) next(members []string) (want []string, why string) {
	if len(members) == 0 {
		return p.grow(members)
	}
	if !p.majority(members) {
		return members, fmt.Sprintf("%d of %d replicas are reachable: no quorum, so membership cannot change",
			p.reachable(members), len(members))
	}
	worst := p.worst(members, p.load)
	switch {
	case len(members) > p.most:
		return without(members, worst), fmt.Sprintf("removing %s: %d replicas, target %d", worst, len(members), p.most)
	case !p.isActive(worst):
		return p.heal(members, worst)
	default:
		return p.grow(members)
	}
}

func (p plan) heal(members []string, bad string) (want []string, why string) {
	state := p.state(bad)
	if to, ok := p.spare(members, p.load, p.bytes); ok {
		return with(without(members, bad), to), fmt.Sprintf("%s replaces %s, which is %s", to, bad, state)
	}
	expendable := state == Removed || p.fewer && len(p.healthy(members)) > 0
	if expendable && len(members) > 1 {
		return without(members, bad), fmt.Sprintf("removing %s: it is %s", bad, state)
	}
	return members, fmt.Sprintf("%s is %s, and no active node can replace it", bad, state)
}

func (p plan) grow(members []string) (want []string, why string) {
	if len(members) >= p.least {
		return members, ""
	}
	to, ok := p.spare(members, p.load, p.bytes)
	if !ok {
		return members, ""
	}
	return with(members, to), fmt.Sprintf("adding %s: %d replicas, target %d", to, len(members), p.most)
}
