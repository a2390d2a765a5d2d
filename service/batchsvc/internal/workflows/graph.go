package workflows

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

// The kinds of resources, as ARNs spell them.
const (
	kindJob      = "job"
	kindCrawler  = "crawler"
	kindTrigger  = "trigger"
	kindWorkflow = "workflow"
)

func arn(of stream.Realm, kind, name string) string { return awsarn.New("glue", of, kind+"/"+name) }

// node is a job, a crawler or a trigger.
type node struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

func (n node) String() string { return n.Kind + " " + n.Name }

func (n node) id() string { return fmt.Sprintf("wnode_%x", sha256.Sum256([]byte(n.String()))) }

// graph is a set of triggers. Edges lead from the nodes of its conditions to a trigger, and from there to
// the nodes of its actions.
type graph []*trigger

func (g graph) find(name string) *trigger {
	for _, t := range g {
		if t.Name == name {
			return t
		}
	}
	return nil
}

func (g graph) actions() (n int64) {
	for _, t := range g {
		n += int64(len(t.Actions))
	}
	return n
}

// starters returns the triggers that can begin a run.
func (g graph) starters() graph {
	return slices.DeleteFunc(slices.Clone(g), func(t *trigger) bool { return t.Type == conditional })
}

// edges returns all nodes in the order of their first mention, and the successors of each.
func (g graph) edges() (nodes []node, successors map[node][]node) {
	successors = map[node][]node{}
	link := func(from, to node) {
		for _, n := range []node{from, to} {
			if _, known := successors[n]; !known {
				nodes, successors[n] = append(nodes, n), nil
			}
		}
		if !slices.Contains(successors[from], to) {
			successors[from] = append(successors[from], to)
		}
	}
	for _, t := range g {
		for _, c := range t.Conditions {
			link(c.node, t.node())
		}
		for _, a := range t.Actions {
			link(t.node(), a.node)
		}
	}
	return nodes, successors
}

// downstream returns the nodes at the end of a path from any of the given ones, each with its
// predecessor on such a path.
func (g graph) downstream(from ...node) map[node]node {
	_, successors := g.edges()
	reached := map[node]node{}
	for queue := slices.Clone(from); len(queue) > 0; queue = queue[1:] {
		for _, next := range successors[queue[0]] {
			if _, seen := reached[next]; !seen {
				reached[next], queue = queue[0], append(queue, next)
			}
		}
	}
	return reached
}

// from returns a trigger and the triggers downstream of it.
func (g graph) from(first *trigger) graph {
	reached := g.downstream(first.node())
	return slices.DeleteFunc(slices.Clone(g), func(t *trigger) bool {
		_, follows := reached[t.node()]
		return !follows && t != first
	})
}

// check verifies a graph that was valid before one trigger was added or changed.
func (g graph) check(changed *trigger) error {
	reached := g.downstream(changed.node())
	if last, cyclic := reached[changed.node()]; cyclic {
		path := []node{last, changed.node()}
		for path[0] != changed.node() {
			path = slices.Insert(path, 0, reached[path[0]])
		}
		return invalid("The triggers would form a cycle: %.2000s.", strings.Join(lists.Map(path, node.String), " -> "))
	}
	if starters := g.starters(); changed.Workflow != "" && len(starters) > 1 {
		return invalid("Workflow %s already starts with trigger %s. Its other triggers must be CONDITIONAL.", changed.Workflow, starters[0].Name)
	}
	if g.actions() > maxActions {
		return stream.Errorf(stream.CodeLimitExceeded, "The triggers of a workflow, or those outside workflows, may have at most %d actions in all.", maxActions)
	}
	if changed.Logical == "AND" && g.joinsSeparateRuns(changed) {
		return invalid("Trigger %s could never fire: all that AND joins must follow from one SCHEDULED or ON_DEMAND trigger.", changed.Name)
	}
	return nil
}

// joinsSeparateRuns reports whether each node that a trigger watches is part of some run, but no run has all
// of them. A node that nothing starts is accepted, because triggers can be created in any order.
func (g graph) joinsSeparateRuns(t *trigger) bool {
	startedBy := func(starters ...*trigger) bool {
		reached := g.downstream(lists.Map(starters, (*trigger).node)...)
		return !slices.ContainsFunc(t.Conditions, func(c condition) bool { return reached[c.node] == node{} })
	}
	return startedBy(g.starters()...) && !slices.ContainsFunc(g.starters(), func(first *trigger) bool { return startedBy(first) })
}
