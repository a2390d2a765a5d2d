//go:build faults

package cluster

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestLeaderKills kills the leader of a data group again and again, and tells how
// long writes were gone.
func TestLeaderKills(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	kills := size(t, "RUNNEL_LEADER_KILLS", 3)
	var times []time.Duration
	for range kills {
		victim := c.leads()
		c.nodes[victim].Kill()
		times = append(times, l.back(c.but(victim)...))
		c.start(victim)
		l.back(1, 2, 3)
	}
	slices.Sort(times)
	p99 := times[(len(times)*99+99)/100-1]
	t.Logf("MEASURED %d kills of a leader: writes were back through every node that was left after p50 %v, p99 %v, worst %v",
		kills, times[len(times)/2].Round(time.Millisecond), p99.Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond))
	if p99 > tolerated {
		t.Errorf("p99 is %v, promised are %v", p99, promised)
	}
	l.verify(1, 2, 3)
	c.stop()
}

// TestCatchUp has a node away while a lot is written. It catches up while the load
// goes on.
func TestCatchUp(t *testing.T) {
	const promised = 60 * time.Second
	megabytes := size(t, "RUNNEL_CATCH_UP_MIB", 96)
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	away := 1 + c.random.IntN(founders)
	c.nodes[away].Kill()
	left := c.but(away)
	l.back(left...)
	begun := time.Now()
	c.bulk(left, megabytes)
	wrote := time.Since(begun)
	begun = time.Now()
	c.start(away)
	id := c.id(away)
	eventually(t, 3*promised, "the node has caught up", func() bool {
		s := c.status(left[0])
		n, ok := s.Node(id)
		for _, g := range s.Groups {
			r, has := n.Replica(g.ID)
			ok = ok && has && g.Leader != "" && r.Applied+128 >= g.Last
		}
		return ok
	})
	took := time.Since(begun)
	l.back(1, 2, 3)
	t.Logf("MEASURED a node was away for %d MiB, written in %v; it had caught up under load %v after its start; the longest time without a put on some shard meanwhile was %v",
		megabytes, wrote.Round(time.Millisecond), took.Round(time.Millisecond), l.gap(begun, left...).Round(time.Millisecond))
	if took > promised {
		t.Errorf("a node caught up after %v", took)
	}
	l.verify(1, 2, 3)
	c.stop()
}

// bulk writes a lot through nodes, to a stream of its own.
func (c *cluster) bulk(nodes []int, megabytes int) {
	c.t.Helper()
	const batch = 1 << 20
	const recordBytes = 4096
	var left atomic.Int64
	left.Store(int64(megabytes) << 20 / batch)
	var writers sync.WaitGroup
	for _, n := range nodes {
		cl := workload.Connect(c.t, addr(n, grpcPort), client.WithRetryUnknown())
		for range 2 {
			writers.Go(func() {
				for left.Add(-1) >= 0 {
					data := testenv.Noise(strconv.Itoa(c.random.IntN(1<<30)), batch)
					records := make([]client.Record, batch/recordBytes)
					for i := range records {
						records[i] = client.Record{PartitionKey: strconv.Itoa(c.random.IntN(1 << 20)), Data: data[i*recordBytes:][:recordBytes]}
					}
					if _, err := cl.PutMany(context.WithoutCancel(c.t.Context()), otherStream, records); err != nil {
						c.t.Errorf("write a lot: %v", err)
						return
					}
				}
			})
		}
	}
	writers.Wait()
}

// TestIdle has a cluster with many shards do nothing.
func TestIdle(t *testing.T) {
	const mostCPU, mostMiB = 0.15, 300 // the goal is 0.05, which only an idle machine can tell
	c := found(t, nil)
	c.create(size(t, "RUNNEL_IDLE_SHARDS", 1000) / 2) // of each stream
	time.Sleep(10 * time.Second)                      // until what creation began has ended
	begun := time.Now()
	before := map[int]time.Duration{}
	for _, n := range c.running() {
		before[n] = cpu(t, c.nodes[n])
	}
	time.Sleep(time.Duration(size(t, "RUNNEL_IDLE_SECONDS", 15)) * time.Second)
	for _, n := range c.running() {
		share := float64(cpu(t, c.nodes[n])-before[n]) / float64(time.Since(begun))
		mib := stat(t, c.nodes[n]).ResidentMemory() >> 20
		t.Logf("MEASURED idle: node %d takes %.1f %% of a core and %d MiB", n, 100*share, mib)
		if share > mostCPU || mib > mostMiB {
			t.Errorf("node %d idles with %.1f %% of a core and %d MiB", n, 100*share, mib)
		}
	}
	c.stop()
}

// cpu is what the process has used so far.
func cpu(t *testing.T, n *processes.Node) time.Duration {
	return time.Duration(stat(t, n).CPUTime() * float64(time.Second))
}

func stat(t *testing.T, n *processes.Node) (s procfs.ProcStat) {
	t.Helper()
	p, err := procfs.NewProc(n.PID())
	if err == nil {
		s, err = p.Stat()
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}
