package mover

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/stream"
)

const replicaPoll = 50 * time.Millisecond

// CheckReplicated returns an error unless every replica of a slot applies a revision within callTimeout.
// It may run on any node, and is safe for concurrent use.
func (m *Mover) CheckReplicated(ctx context.Context, slot uint32, revision uint64) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	want := Opening{Route: slots.Route{Slot: slot, Group: m.table().Group(slot)}, Revision: revision}
	t := m.cluster.Topology()
	if len(t.Replicas(want.Group)) < min(int(t.Replication), len(activeNodes(t))) { // a new group takes writes earlier
		return stream.Errorf(stream.CodeUnavailable, "key-value group %d does not have all its replicas yet", want.Group)
	}
	for _, node := range t.Replicas(want.Group) {
		for {
			applied, err := cluster.AtNode(ctx, m.cluster, node, CallApplied, want)
			if applied {
				break
			}
			if err != nil || !retry.Sleep(ctx, replicaPoll) {
				return stream.Errorf(stream.CodeUnavailable, "node %s is down or lags behind in key-value group %d", node, want.Group)
			}
		}
	}
	return nil
}
