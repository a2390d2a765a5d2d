package diagnosis

import (
	"slices"

	"github.com/runnel-io/runnel/internal/host/health"
)

// conditions adds a finding for each condition that a node reports, unless another node has reported
// the same problem. node is empty for a standalone node.
func (f *Findings) conditions(node string, conditions []health.Condition) {
	for _, c := range conditions {
		class := c.Kind.Class()
		found := Finding{Check: class.Check, Result: Warn, Seen: c.Message, Do: c.Remedy, Kind: string(c.Kind), Subject: c.Subject}
		if class.Critical {
			found.Result = Fail
		}
		if class.PerNode && node != "" {
			found.Node, found.Seen = node, "node "+node+": "+c.Message
		}
		if !slices.ContainsFunc(*f, found.sameCondition) {
			*f = append(*f, found)
		}
	}
}

func (f Finding) sameCondition(other Finding) bool {
	return f.Kind == other.Kind && f.Node == other.Node && f.Subject == other.Subject
}

func (r Report) has(kind health.Kind) bool {
	return slices.ContainsFunc(r.Conditions, func(c health.Condition) bool { return c.Kind == kind })
}

func nodeName(node string) string {
	if node == "" {
		return "the node"
	}
	return "node " + node
}
