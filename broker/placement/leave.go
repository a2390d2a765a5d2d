package placement

import (
	"fmt"
	"slices"
	"strings"
)

// CanDrain says in words why a node may not be drained, or nil. A node that
// drains already may.
func CanDrain(id string, nodes []Node, all []Replicas, rf int) error {
	f := survey(nodes)
	if _, ok := f.nodes[id]; !ok {
		return fmt.Errorf("node %s is not a member", id)
	}
	switch f.state(id) {
	case Draining:
		return nil
	case Removed:
		return fmt.Errorf("node %s was removed", id)
	case Lost:
		return fmt.Errorf("node %s is lost and cannot be drained; replace it", id)
	}
	left := len(f.active) - 1
	if left == 0 {
		return fmt.Errorf("node %s is the last active node", id)
	}
	if left < rf {
		return fmt.Errorf("only %s would remain without node %s, but every group needs %d replicas", number(left, "active node"), id, rf)
	}
	for _, g := range inOrder(all) {
		if slices.Contains(g.Nodes, id) && !f.majority(tidy(g.Nodes)) {
			return fmt.Errorf("group %d has no reachable quorum and cannot be moved off node %s", g.Group, id)
		}
	}
	return nil
}

// CanRemove says in words why a node may not be removed, or nil. A node that
// was removed already may. In all the caller gives what groups shall have and
// what their logs still say, and the voters of the metadata group: a node that
// is named anywhere stays.
func CanRemove(id string, nodes []Node, all []Replicas) error {
	f := survey(nodes)
	if _, ok := f.nodes[id]; !ok {
		return fmt.Errorf("node %s is not a member", id)
	}
	if f.state(id) == Removed {
		return nil
	}
	if len(without(f.active, id)) == 0 {
		return fmt.Errorf("without node %s there is no active node", id)
	}
	var held, stopped []uint32
	for _, g := range inOrder(all) {
		members := tidy(g.Nodes)
		if !slices.Contains(members, id) {
			continue
		}
		held = append(held, g.Group)
		if 2*f.reachable(without(members, id)) <= len(members) {
			stopped = append(stopped, g.Group)
		}
	}
	switch {
	case len(stopped) > 0:
		return fmt.Errorf("without node %s there would be no quorum in %s", id, list(stopped))
	case len(held) > 0:
		return fmt.Errorf("node %s still holds replicas of %s", id, list(held))
	case f.isActive(id):
		return fmt.Errorf("node %s is active and can still be assigned replicas; drain it first", id)
	}
	return nil
}

func number(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// list names a few groups, each once, and counts the others.
func list(groups []uint32) string {
	const shown = 5
	groups = slices.Compact(groups)
	var b strings.Builder
	b.WriteString("group")
	if len(groups) > 1 {
		b.WriteString("s")
	}
	for i, g := range groups[:min(shown, len(groups))] {
		if i > 0 {
			b.WriteString(",")
		}
		fmt.Fprintf(&b, " %d", g)
	}
	if more := len(groups) - shown; more > 0 {
		fmt.Fprintf(&b, " and %d more", more)
	}
	return b.String()
}
