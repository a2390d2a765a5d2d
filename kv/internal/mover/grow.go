package mover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/kv/internal/rowform"
)

// grow adds a group if there are fewer than active nodes that respond. The cluster's controller then
// gives it replicas, and balances the leaders.
func (m *Mover) grow(ctx context.Context, groups []uint32) (added bool, err error) {
	t := m.cluster.Topology()
	nodes := activeNodes(t)
	if len(nodes) <= len(groups) || len(groups) >= rowform.Slots {
		return false, nil
	}
	reached := m.cluster.Survey(ctx, t)
	nodes = slices.DeleteFunc(nodes, func(n metadata.Node) bool {
		_, ok := reached[n.ID]
		return !ok
	})
	if len(nodes) <= len(groups) {
		return false, nil
	}
	replicas := map[string]int{}
	for _, group := range groups {
		for _, node := range t.Replicas(group) {
			replicas[node]++
		}
	}
	home := slices.MinFunc(nodes, func(a, b metadata.Node) int { return cmp.Compare(replicas[a.ID], replicas[b.ID]) })
	next := metadata.Grow{Group: m.cluster.Metadata().Founded() + 1, Home: home.ID}
	if len(m.cluster.Groups(m.kind)) != len(groups) { // a new leader has just applied its predecessor's command
		return true, nil
	}
	if _, err := m.cluster.ProposeMetadata(ctx, &metadata.GrowKind{Grow: next, Kind: m.kind}); err != nil {
		return false, fmt.Errorf("add group %d: %w", next.Group, err)
	}
	m.faultPoint(fault.KVGrown)
	m.cluster.Logger().Info("added a key-value group", "group", next.Group, "home", next.Home)
	return true, nil
}

func activeNodes(t *metadata.Topology) []metadata.Node {
	return slices.DeleteFunc(slices.Clone(t.Nodes), func(n metadata.Node) bool { return n.State != metadata.NodeActive })
}
