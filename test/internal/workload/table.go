package workload

import (
	"context"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/tabletest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Table runs the conditional writes and the checks of package tabletest.
type Table struct {
	*tabletest.Registers
	client *client.Client
	nodes  processes.Cluster
}

// StartTable creates a table and its change stream, and starts the load through every node.
func StartTable(t testing.TB, nodes processes.Cluster) *Table {
	t.Helper()
	c := Connect(t, nodes.Endpoint())
	CreateStream(t, c, tabletest.Stream, client.StreamSpec{Shards: 2})
	return &Table{Registers: tabletest.Start(t, nodes.URLs(), 50*time.Millisecond), client: c, nodes: nodes}
}

// AwaitProgress waits for writes through every node that is running.
func (tb *Table) AwaitProgress(ctx context.Context) error {
	for i, n := range tb.nodes {
		if n.Running() {
			if err := tb.AwaitWrites(ctx, i, 2); err != nil {
				return err
			}
		}
	}
	return nil
}

// Drain waits until the change stream has as many records as the table has applied writes.
func (tb *Table) Drain(ctx context.Context) error {
	writes, err := tb.Finish(ctx)
	if err != nil {
		return err
	}
	return testenv.Poll(ctx, func() error {
		changes, err := Records(ctx, tb.client, tabletest.Stream)
		if err != nil {
			return err
		}
		return atLeast("change records", len(changes), writes)
	})
}

// Check implements Workload.
func (tb *Table) Check(ctx context.Context) error {
	changes, err := Records(ctx, tb.client, tabletest.Stream)
	if err != nil {
		return err
	}
	return tb.Registers.Check(changes)
}
