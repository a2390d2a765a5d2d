package links

import (
	"fmt"
	"strings"
)

// MissingRoutes names the nodes that a node cannot call and those that cannot call it, or returns "".
func (v *View) MissingRoutes(node string) string {
	var targets, callers, parts []string
	for _, other := range v.members {
		if !v.Reaches(node, other) {
			targets = append(targets, other)
		}
		if !v.Reaches(other, node) {
			callers = append(callers, other)
		}
	}
	if len(targets) > 0 {
		parts = append(parts, fmt.Sprintf("node %s cannot reach the peer port of %s", node, listNodes(targets)))
	}
	if len(callers) > 0 {
		parts = append(parts, fmt.Sprintf("%s cannot reach the peer port of node %s", listNodes(callers), node))
	}
	return strings.Join(parts, ", and ")
}

func listNodes(ids []string) string {
	const most = 3
	switch {
	case len(ids) == 1:
		return "node " + ids[0]
	case len(ids) > most:
		return fmt.Sprintf("nodes %s and %d more", strings.Join(ids[:most], ", "), len(ids)-most)
	}
	return "nodes " + strings.Join(ids[:len(ids)-1], ", ") + " and " + ids[len(ids)-1]
}
