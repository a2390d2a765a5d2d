//go:build release

package release

import (
	"testing"

	"github.com/runnel-io/runnel/internal/processes"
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
