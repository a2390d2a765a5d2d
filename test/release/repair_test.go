//go:build release

package release

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestReleasedDataIsRepaired damages other records on each node of a release. The current binary must
// repair them before finalize, and in a way that the release can still read.
func TestReleasedDataIsRepaired(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		released, current := r.program(t), currentProgram(t)
		nodes := processes.StartCluster(t, released, 3)
		m := workload.Marked{Stream: "old", Records: 120, RecordBytes: 20 << 10}
		m.Fill(t, workload.Connect(t, nodes.Endpoint()), 1)
		for _, n := range nodes {
			n.Stop()
		}
		for i, n := range nodes {
			m.Damage(t, n.Dir, 10+10*i, 50+10*i)
			if got := current.Run(t, "inspect", n.Dir); got.Code != 7 {
				t.Fatalf("inspect does not see the damage: %+v", got)
			}
			n.Program = current
		}
		nodes.Start()
		records, err := workload.Records(t.Context(), workload.Connect(t, nodes.Endpoint()), m.Stream)
		check(t, err)
		check(t, m.Check(records))
		nodes.CLI().MustRun(t, "cluster", "verify")
		for _, n := range nodes {
			n.Stop()
			current.MustRun(t, "inspect", n.Dir)
			released.MustRun(t, "inspect", n.Dir)
		}
	})
}

// Peers of the second release cannot send the first upgraded node a copy, so one of them must serve the
// read. Later releases send the copy.
func TestDamageDuringAnUpgradeStopsNoReader(t *testing.T) {
	forEachReleaseSince(t, secondRelease, testDamageDuringAnUpgradeStopsNoReader)
}

func testDamageDuringAnUpgradeStopsNoReader(t *testing.T, r release) {
	nodes := processes.StartCluster(t, r.program(t), 3)
	m := workload.Marked{Stream: "old", Records: 40, RecordBytes: 20 << 10}
	m.Fill(t, workload.Connect(t, nodes.Endpoint()), 1)
	upgraded := nodes[0]
	upgraded.Stop()
	m.Damage(t, upgraded.Dir, 10)
	upgraded.Program = currentProgram(t)
	upgraded.Start()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	// Rebalancing may move the group before the read. Every read must succeed.
	testenv.EventuallyNoError(t, "a read meets the damage", func() error {
		if err := upgraded.CLI().Run(t, "cluster", "transfer", "1", upgraded.Peer, "--wait=off").Err(); err != nil {
			return err
		}
		records, err := workload.Records(ctx, workload.Connect(t, nodes.Endpoint()), m.Stream)
		check(t, err)
		if check(t, m.Check(records)); !strings.Contains(upgraded.Log(), "found corrupt data") {
			return errors.New("another node has served it")
		}
		return nil
	})
}
