//go:build faults

package sql

import (
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const timeout = 3 * time.Minute

// TestKills kills nodes under a running application and reshards its source and an output. The
// output must equal, row by row, that of an undisturbed run over the same records.
func TestKills(t *testing.T) {
	buckets, kills, random := t.TempDir(), testenv.Size(10, 100), testenv.Rand(t)
	nodes := processes.StartCluster(t, processes.Runnel(t), 3, "--delivery-to", buckets)
	c, application := workload.Connect(t, nodes.Endpoint()), workload.StartSQL(t, nodes, buckets, 4)
	sleepUpTo := func(ms int) { time.Sleep(time.Duration(random.IntN(ms)) * time.Millisecond) }
	for i := range kills {
		victim := owner(t, nodes, nil)
		if shards, ok := map[int]int{kills * 3 / 10: 4, kills * 7 / 10: 2}[i]; ok {
			workload.Reshard(t, c, "in", shards)
			workload.Reshard(t, c, "sharded", shards)
		} else {
			sleepUpTo(500)
		}
		switch i % 10 {
		case 1, 4, 9:
			application.Burst()
			sleepUpTo(100)
		case 2, 8:
			victim = nodes[random.IntN(len(nodes))]
		case 5: // the owner wakes up after it has been replaced, and must be fenced
			victim.Freeze()
			successor := owner(t, nodes, victim)
			victim.Thaw()
			time.Sleep(500 * time.Millisecond)
			victim = successor
		}
		victim.Kill()
		sleepUpTo(300)
		victim.Start()
	}
	workload.Must(t, timeout, application.Drain)
	workload.Must(t, timeout, application.Check)
	t.Logf("%d kills; %v", kills, application)
}

// owner waits until a node has produced output for the application.
func owner(t *testing.T, nodes processes.Cluster, except *processes.Node) (found *processes.Node) {
	testenv.Within(t, timeout, "a node runs the application", func() error {
		for _, found = range nodes {
			if found == except {
				continue
			}
			if rows, _ := found.Metric("runnel_sql_output_rows_total", `application="live"`); rows > 0 {
				return nil
			}
		}
		return errors.New("no node has output rows")
	})
	return found
}
