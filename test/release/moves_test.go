//go:build release

package release

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const flowStream = "flow"

// TestReleasedStreamsMove upgrades a released cluster and adds a node. No shard may move before format version 6.
// After finalize all must be able to, while the release's client, and the work that the release left open, continue.
func TestReleasedStreamsMove(t *testing.T) { forEachRelease(t, testReleasedStreamsMove) }

func testReleasedStreamsMove(t *testing.T, r release) {
	current, site := currentProgram(t), newSite(t, r)
	released := &flow{t: t, program: r.clientProgram(t, "clientflow")}
	c := startCluster(t, r.program(t), site)
	c.admin = c.nodes[0].createAdminKey()
	s, data := c.connect(0), newDataset("old")
	data.populate(s, r)
	s.settled(flowStream, s.CreateStream(s.ctx, flowStream, client.StreamSpec{Shards: 24}))
	released.start(c)
	if r.movesShards() { // The current binary then inherits shards that have a history.
		workload.MoveShards(t, c.nodes[0].connect(client.NewKey{}).Client, s.Client, 1, data.orders(), data.consumed())
	}
	released.stop()

	for _, n := range c.nodes {
		n.Stop()
		n.start(current)
	}
	released.start(c)
	nodes := processes.Cluster(lists.Map(c.nodes, func(n *node) *processes.Node { return n.Node })).Grow(1, site.flags(t)...)
	if !r.movesShards() {
		checkNothingMoves(c, nodes)
	}
	released.waitForProgress()

	cli := nodes.CLI()
	cli.MustRun(t, "cluster", "finalize")
	testenv.Within(t, 2*testenv.WaitTimeout, "the balancer moves shards", func() error { return workload.CountMoves(nodes).Include(flowStream) })
	released.waitForProgress()

	cli.MustRun(t, "cluster", "balance", "off")
	s = c.connect(1)
	streams := decode[struct{ StreamNames []string }](t, s.aws("kinesis:ListStreams", "{}")).StreamNames
	// The shards of a mirror's copy cannot move.
	streams = slices.DeleteFunc(streams, func(name string) bool { return name == data.mirror() || name == data.standby() })
	for offset := range 2 { // A shard may be in its first target already.
		workload.MoveShards(t, c.nodes[0].connect(client.NewKey{}).Client, s.Client, offset, append(streams, data.remote())...)
		released.waitForProgress()
	}
	check(t, workload.CountMoves(nodes).Include(append(streams, data.remote())...))
	t.Logf("moved shards: %v", workload.CountMoves(nodes))
	data.resume(s)
	data.observe(c.connect(2))

	// The next run reads across all moves, and resumes from checkpoints that have moved.
	released.stop()
	released.start(c)
	released.stop()
	for _, n := range nodes {
		n.Stop()
		current.MustRun(t, "inspect", n.Dir)
	}
}

// checkNothingMoves asks for moves in both ways, in a cluster that has grown but is not finalized.
func checkNothingMoves(c *cluster, nodes processes.Cluster) {
	if out := nodes.CLI().MustRun(c.t, "cluster", "balance"); !strings.Contains(out, "finalize") {
		c.t.Errorf("cluster balance must name finalize; it printed: %s", out)
	}
	groups := c.status().Groups
	added := groups[len(groups)-1]
	if r := nodes.CLI().Run(c.t, "cluster", "move", flowStream, "0", fmt.Sprint(added.ID)); r.Code == 0 || !strings.Contains(r.Stderr, "finalize") {
		c.t.Errorf("cluster move must fail and name finalize; it exited with code %d: %s", r.Code, r.Stderr)
	}
	if moves := workload.CountMoves(nodes); len(moves) > 0 || added.Shards > 0 {
		c.t.Fatalf("before finalize, %v have moved, and the new group has %d shards", moves, added.Shards)
	}
}

// flow runs ./clientflow, which checks its own records.
type flow struct {
	t       testing.TB
	program processes.Program
	process *processes.Process
	earlier int // rounds of the runs that have ended
}

func (f *flow) start(c *cluster) {
	f.t.Helper()
	f.process = f.program.Spawn(f.t, c.nodes[0].GRPC, flowStream, c.admin.ID, c.admin.Secret, strconv.Itoa(f.earlier))
	f.waitForProgress()
}

func (f *flow) rounds() int { return f.earlier + strings.Count(f.process.Log(), "\n") }

func (f *flow) waitForProgress() {
	f.t.Helper()
	want := f.rounds() + 5
	testenv.Eventually(f.t, "the released client makes progress", func() bool { return f.rounds() >= want || !f.process.Running() })
	if !f.process.Running() {
		f.t.Fatalf("the released client exited with code %d", f.process.Wait())
	}
}

func (f *flow) stop() {
	f.t.Helper()
	f.process.Stop()
	f.earlier = f.rounds()
}
