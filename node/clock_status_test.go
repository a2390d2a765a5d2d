package node

import (
	"bytes"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/raftlog"
)

func TestHungNodeShiftsNoOtherClock(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var hangs [3]atomic.Bool
		c := startTrio(t, func(i int, cfg *Config) {
			cfg.Broker.Now = func() time.Time {
				if hangs[i].Load() && bytes.Contains(debug.Stack(), []byte(".handleStatus(")) {
					time.Sleep(3 * time.Second)
				}
				return time.Now()
			}
		})
		time.Sleep(5 * time.Second) // the leaders settle
		hung := 0
		if leads, _ := c.nodes[hung].Broker().Cluster().Raft(raftlog.MetadataGroup).Leadership(); leads {
			hung++
		}
		hangs[hung].Store(true)
		status, err := c.nodes[2].Broker().ClusterStatus(t.Context())
		hangs[hung].Store(false)
		if time.Sleep(3 * time.Second); err != nil {
			t.Fatal(err)
		}
		for _, n := range status.Nodes {
			if n.Reached == (n.ID == c.nodes[hung].ID()) || max(n.SkewMs, -n.SkewMs) > 50 {
				t.Errorf("node %s: reached %v, clock off by %d ms", n.ID, n.Reached, n.SkewMs)
			}
		}
	})
}
