// Package fanout asks all nodes of a cluster at once, for state that each node keeps to itself:
//
//	for _, r := range fanout.Ask(ctx, fanout.Nodes(c), ask) {
//		// Merge r.Value, or tell the user that r.Node is missing if r.Err is set.
//	}
//
// Give ctx a short deadline, because a node that hangs delays the results of the others.
package fanout

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
)

// Nodes returns the ID of this node, followed by those of the others that have not been removed.
func Nodes(c *cluster.Cluster) []string {
	nodes := []string{c.NodeID()}
	for _, n := range c.Topology().Nodes {
		if !c.Standalone() && n.State != metadata.NodeRemoved && n.ID != c.NodeID() {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// Peers is like Nodes, but leaves out this node.
func Peers(c *cluster.Cluster) []string { return Nodes(c)[1:] }

// Result is the response of one node.
type Result[T any] struct {
	Node  string
	Value T
	Err   error
}

// Ask calls ask for all nodes concurrently, and returns the results in the order of the nodes.
func Ask[T any](ctx context.Context, nodes []string, ask func(node string) (T, error)) []Result[T] {
	results := make([]Result[T], len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		r := &results[i]
		call := supervise.ErrFunc(ctx, func() (err error) {
			r.Value, err = ask(node)
			return err
		})
		calls.Go(supervise.Func(ctx, func() { r.Node, r.Err = node, call() }))
	}
	calls.Wait()
	return results
}
