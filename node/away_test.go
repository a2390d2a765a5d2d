package node

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/raftlog"
)

// partials counts the lines of a log that tell of a snapshot that left rows out.
type partials struct{ atomic.Int32 }

func (p *partials) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("received a snapshot")) && bytes.Contains(line, []byte("whole=false")) {
		p.Add(1)
	}
	return len(line), nil
}

// report is how node i's replica of group 1 does; zero if it has none yet.
func (c *trio) report(i int) raftlog.GroupStatus {
	for _, g := range c.nodes[i].host.Status() {
		if g.ID == 1 {
			return g
		}
	}
	return raftlog.GroupStatus{}
}

// shrinkSegments tries to make the segments of group 1 full at 4 MiB, and reports whether it did.
func (c *trio) shrinkSegments(ctx context.Context) bool {
	for _, n := range c.nodes {
		r := n.Broker().Cluster().Replica(1)
		if r == nil {
			continue
		}
		if leader, term := r.Raft.Leadership(); leader {
			at := shardlog.Stamp{Term: term, Ms: r.Machine.(*shardlog.Machine).GroupTimeMs()}
			command := shardlog.Encode(nil, at, shardlog.Configure{SegmentBytes: 64 << 10})
			result, _ := r.Raft.ProposeEncoded(raftlog.NewEntryBuilder(0).Finish(term, command)).Wait(ctx)
			_, done := result.(shardlog.Answer)
			return done
		}
	}
	return false
}

// A node that was away for longer than logs reach keeps its closed segments.
func TestAwayNodeIsSentWhatItLacks(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(_ int, cfg *Config) {
			shortLogs(cfg)
			cfg.Broker.DataGroups = 1
		})
		ctx := testTime(t)
		testenv.Eventually(t, "segments are small", func() bool { return c.shrinkSegments(ctx) })
		c.create(ctx, "s", 1)
		put := func(size int) bool {
			r, err := c.nodes[0].Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: testenv.Noise("", size)}})
			return err == nil && r[0].Err == nil
		}
		for range 6 {
			testenv.Eventually(t, "a record is taken", func() bool { return put(1<<20 - 1) })
		}
		level := func() bool {
			last := c.report(2)
			return last.Applied > 0 && last.Applied >= max(c.report(0).Last, c.report(1).Last)
		}
		testenv.Eventually(t, "the last node has all", level)
		c.close(2)
		had := max(c.report(0).Last, c.report(1).Last)
		testenv.Eventually(t, "the logs are cut", func() bool {
			put(1)
			return min(c.report(0).First, c.report(1).First) > had+100
		})

		var came partials
		before := c.edit
		c.edit = func(i int, cfg *Config) {
			before(i, cfg)
			cfg.Logger = slog.New(slog.NewTextHandler(&came, nil))
		}
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "it has caught up", level)
		if came.Load() == 0 {
			t.Error("no snapshot has left anything out")
		}
	})
}
