//go:build faults

package function

import (
	"context"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

func TestOrderAndCheckpointsSurviveKills(t *testing.T) {
	w, f := start(t, 2), workload.NewFunction(t)
	w.deploy(f.Accept, "--batch-size", "25", "--parallelization", "2")
	rounds := &workload.Rounds{Client: w.Client, Stream: source}
	put := func(n int) {
		for range n {
			workload.Must(t, timeout, rounds.Put)
		}
	}
	await := func(n int) {
		t.Helper()
		workload.Must(t, timeout, func(ctx context.Context) error { return f.Await(ctx, n) })
	}
	kills := testenv.Size(2, 18)
	for i := range kills {
		put(60)
		workload.Reshard(t, w.Client, source, []int{4, 3, 2}[i%3])
		await(rounds.Done() - 55)
		victim := w.nodes[i%len(w.nodes)]
		if i%4 == 2 { // the node wakes up with leases that others have taken
			victim.Freeze()
			put(20)
			await(rounds.Done())
			victim.Thaw()
			put(20)
		}
		victim.Kill()
		if put(20); i%2 == 1 {
			await(rounds.Done()) // the other nodes must take over
		}
		victim.Start()
	}
	await(rounds.Done())
	testenv.Within(t, timeout, "every record is checkpointed", func() error { return workload.Checkpointed(w.ctx, w.Client, source) })

	w.nodes.Kill()
	f.ForbidRepeats(rounds.Done())
	w.nodes.Start()
	put(1)
	await(rounds.Done())
	t.Logf("%d kills; %v", kills, f)
}
