package node

import (
	"go/ast"
	"go/parser"
	"go/token"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// points are those at which nodes have been crashed.
type points struct {
	mu  sync.Mutex
	all map[fault.Point]int
}

// passed counts crashes of who passes a point; inBothRoles, at which a leader and a follower were crashed.
var passed, inBothRoles = points{all: map[fault.Point]int{}}, points{all: map[fault.Point]int{}}

func (p *points) note(at fault.Point) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all[at]++
}

func (p *points) count(at fault.Point) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.all[at]
}

// declared are the points that package fault names.
func declared(t *testing.T) (all []fault.Point) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), "../internal/lib/fault/fault.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
			if lit, ok := spec.Values[0].(*ast.BasicLit); ok {
				name, err := strconv.Unquote(lit.Value)
				if err != nil {
					t.Fatal(err)
				}
				all = append(all, fault.Point(name))
			}
		}
		return true
	})
	slices.Sort(all)
	return all
}

// elsewhere are points that other tests crash at.
var elsewhere = map[fault.Point]string{
	fault.JournalCheckpointed: "TestJournalModel in storage",
	fault.JournalReplayed:     "TestJournalModel in storage",
	fault.JournalPrepared:     "TestJournalModel in storage",
	fault.JournalSwitched:     "TestJournalModel in storage",

	fault.ExpireShards:   "TestCrashWhileShardsAreForgotten in broker: a shard expires after a day",
	fault.ExpireRecorded: "TestCrashWhileShardsAreForgotten in broker",
	fault.SpansRetired:   "TestRetentionAndDeletionReachEverySpan in broker",
	fault.SpansDropped:   "TestRetentionAndDeletionReachEverySpan in broker",

	fault.TierClosed:    "TestCrashAtEveryTierStep in broker",
	fault.TierAnnounced: "TestCrashAtEveryTierStep in broker",
	fault.TierWriting:   "TestCrashAtEveryTierStep in broker",
	fault.TierUploaded:  "TestCrashAtEveryTierStep in broker",
	fault.TierCommitted: "TestCrashAtEveryTierStep in broker",
	fault.TierChecked:   "TestCrashAtEveryTierStep in broker",
	fault.TierEvicted:   "TestCrashAtEveryTierStep in broker",
	fault.TierDiscarded: "TestCrashAtEveryTierStep in broker",
	fault.TierExpired:   "TestCrashAtEveryTierStep in broker",
	fault.TierDeleted:   "TestCrashAtEveryTierStep in broker",
	fault.TierForgotten: "TestCrashAtEveryTierStep in broker",
}

// These points are tested in one role: a cluster has no roles while it is bootstrapped, and only a
// deposed leader cuts a suffix off its log.
var (
	identityPoints = []fault.Point{
		fault.IdentityBegun, fault.IdentityKept, fault.MembershipBegun, fault.MembershipKept,
		fault.BootstrapBegun, fault.BootstrapTerm, fault.Bootstrapped, fault.BootstrapChecked,
	}
	foundingPoints = []fault.Point{
		fault.FoundingBegun, fault.FoundingJoined, fault.FoundingPlaced, fault.FoundingFinished,
		fault.GroupBegun, fault.GroupReady, fault.GroupCompleted, fault.NodeJoined, fault.ClusterFormed, fault.ClusterGrown,
	}
	suffixPoints = []fault.Point{fault.SuffixLowered, fault.SuffixCut}
)

// TestFaultPoints crashes nodes of a cluster under load at every fault point, as
// leader and as follower of the group that the point concerns. Where only one role
// passes a point, a node of the other role is crashed in that same moment. What is left of
// the disk starts again, and then everything that was acknowledged is there, in
// order, once, and the same on all replicas.
func TestFaultPoints(t *testing.T) {
	testenv.IntegrationOnly(t)
	testenv.Slow(t)
	all := declared(t)
	scenes := map[string]func(*testing.T){
		"log and state": crashInLog,
		"truncation":    crashInTruncation,
		"elections":     crashInElections,
		"suffixes":      crashInSuffixes,
		"identities":    func(t *testing.T) { crashInFoundings(t, identityPoints...) },
		"reclaiming":    crashInReclaiming,
		"foundings":     func(t *testing.T) { crashInFoundings(t, foundingPoints...) },
	}
	for name, scene := range map[string]func(*testing.T, bool){
		"transfers": crashInTransfers, "rebuilds": crashInRebuilds, "drains": crashInDrains, "operations": crashInOperations,
		"moves": crashInMoves,
	} {
		scenes[name] = func(t *testing.T) { scene(t, false) }
		scenes[name+" in the other role"] = func(t *testing.T) { scene(t, true) }
	}
	var running sync.WaitGroup
	var ran atomic.Int32 // -run may leave some out
	slots := make(chan struct{}, 2*runtime.GOMAXPROCS(0))
	for name, scene := range scenes {
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) {
				ran.Add(1)
				onClock(t, scene)
			})
		})
	}
	running.Wait()
	whole := !t.Failed() && int(ran.Load()) == len(scenes)
	for _, at := range all {
		n, both := passed.count(at), inBothRoles.count(at) > 0
		t.Logf("%-32s %d crashes, in both roles: %-5t %s", at, n, both, elsewhere[at])
		switch {
		case !whole || elsewhere[at] != "":
		case n == 0:
			t.Errorf("no node was crashed at %q", at)
		case !both && !slices.Contains(slices.Concat(identityPoints, foundingPoints, suffixPoints), at):
			t.Errorf("nodes were crashed at %q in only one role, want a leader and a follower", at)
		}
	}
}

// onClock runs a test of a crashCluster. It uses simulated time, in which a busy machine causes no
// timeouts or elections. The full size uses real time, in which more of the requests overlap.
func onClock(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if testenv.Size(true, false) {
		testnet.Simulate(t, test)
	} else {
		test(t)
	}
}

// crashLeaderAt is crashAt for a point that only the metadata leader passes. It arms every node,
// because the leader may change before the point is reached.
func (c *crashCluster) crashLeaderAt(leader *crashNode, at fault.Point, group int, do func(*crashNode)) {
	c.t.Helper()
	c.provoke(c.armAll(at, group, c.insteadOf(leader)), leader, do)
}

// crashAt crashes one node at a point, which do has it pass, and checks what has
// become of the cluster.
func (c *crashCluster) crashAt(n *crashNode, at fault.Point, group int, do func(*crashNode)) {
	c.t.Helper()
	c.provoke(c.arm(n, at, group), n, do)
}

// provoke calls do, which leads a node into the trap, and checks the cluster after the crash.
func (c *crashCluster) provoke(trap *trap, n *crashNode, do func(*crashNode)) {
	c.t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		do(n)
	}()
	c.survive(trap)
	<-done
}

// armAll has the node crash that passes a point first.
func (c *crashCluster) armAll(at fault.Point, group int, instead *crashNode) *trap {
	c.t.Helper()
	first := &trap{at: at, group: group, hit: make(chan struct{}), instead: instead}
	c.mu.Lock()
	for _, n := range c.nodes {
		n.life.trap = first
	}
	c.mu.Unlock()
	return first
}

// insteadOf is who crashes when a node passes a point, nil if that is the node itself. In the other role
// it is the leader of group 1 for a follower, and for the leader of that or the metadata a follower.
func (c *crashCluster) insteadOf(n *crashNode) *crashNode {
	if !c.otherRole {
		return nil
	}
	leader, followers := c.leader(1)
	if leader == n {
		return followers[0]
	}
	return leader
}

// survive waits for the crash of a node, has it start again, and checks what has
// become of the cluster.
func (c *crashCluster) survive(trap *trap) {
	c.t.Helper()
	begun := time.Now()
	if err := c.hit(trap); err != nil {
		c.t.Fatal(err)
	}
	n, crashed := trap.by, time.Now()
	c.again(n)
	c.settle()
	c.verify(n)
	c.t.Logf("%s at %s: passed after %v, served again after %v", trap.at, n.addr, crashed.Sub(begun).Round(time.Millisecond), time.Since(crashed).Round(time.Millisecond))
}

// inRoles crashes the leader of a group at a point, and then a follower.
func (c *crashCluster) inRoles(at fault.Point, group uint32, do func(*crashNode)) {
	c.t.Helper()
	leader, _ := c.leader(group)
	c.crashAt(leader, at, int(group), do)
	_, followers := c.leader(group)
	c.crashAt(followers[c.rng.IntN(len(followers))], at, int(group), do)
	inBothRoles.note(at)
}
