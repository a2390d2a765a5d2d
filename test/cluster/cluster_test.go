//go:build faults

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	streamName = "ledger"
	// otherStream is for what the checker is not told of: he knows all that is in his.
	otherStream = "other"
	founders    = 3
	metadata    = 0 // the group
)

// cluster is the nodes that found one, and those that join.
type cluster struct {
	t      *testing.T
	net    *network
	random *rand.Rand
	dirs   map[int]string
	nodes  map[int]*processes.Node
	// programs are of nodes that do not run the one that ships.
	programs map[int]string
	// settings are more arguments of nodes.
	settings map[int][]string
}

// found starts a cluster of three; dirs are of nodes that do not have their data
// below the test's own directory.
func found(t *testing.T, dirs map[int]string) *cluster {
	t.Helper()
	return foundWith(t, dirs, nil)
}

// foundWith is found with more arguments of nodes.
func foundWith(t *testing.T, dirs map[int]string, settings map[int][]string) *cluster {
	t.Helper()
	program(t)
	c := &cluster{
		t: t, net: newNetwork(t), random: testenv.Rand(t), dirs: map[int]string{},
		nodes: map[int]*processes.Node{}, programs: map[int]string{}, settings: settings,
	}
	for n := 1; n <= founders; n++ {
		if c.dirs[n] = dirs[n]; c.dirs[n] == "" {
			c.dirs[n] = filepath.Join(t.TempDir(), fmt.Sprintf("node-%d", n))
		}
		c.net.plug(n)
		c.launch(n)
	}
	c.ready(1, 2, 3)
	return c
}

// launch starts a node, or starts it again.
func (c *cluster) launch(n int) {
	c.t.Helper()
	args := []string{"server", "--log-level", "debug", "--join", strings.Join([]string{addr(1, peerPort), addr(2, peerPort), addr(3, peerPort)}, ",")}
	if n <= founders {
		args = append(args, "--bootstrap-expect", fmt.Sprint(founders))
	}
	if c.nodes[n] == nil {
		c.nodes[n] = processes.NewNode(c.t, processes.Program{})
	}
	node := c.nodes[n]
	node.Program, node.Dir, node.Args = c.net.inside(n, c.program(n)), c.dirs[n], append(args, c.settings[n]...)
	node.HTTP, node.GRPC, node.Admin, node.Peer = addr(n, awsPort), addr(n, grpcPort), addr(n, adminPort), addr(n, peerPort)
	node.Launch()
}

// program is what a node runs.
func (c *cluster) program(n int) string {
	c.t.Helper()
	if run := c.programs[n]; run != "" {
		return run
	}
	return program(c.t)
}

// ready waits until nodes serve.
func (c *cluster) ready(nodes ...int) {
	c.t.Helper()
	for _, n := range nodes {
		c.nodes[n].WaitReady()
	}
}

// start starts nodes again and waits until they serve.
func (c *cluster) start(nodes ...int) {
	c.t.Helper()
	for _, n := range nodes {
		c.launch(n)
	}
	c.ready(nodes...)
}

// running are the nodes whose processes run, frozen ones too.
func (c *cluster) running() (nodes []int) {
	for n := 1; n <= len(c.nodes); n++ {
		if p := c.nodes[n]; p != nil && p.Running() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// but are the running nodes without some.
func (c *cluster) but(without ...int) (nodes []int) {
next:
	for _, n := range c.running() {
		for _, w := range without {
			if n == w {
				continue next
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// leader is the node that was the last to win a group.
func (c *cluster) leader(group int) int {
	c.t.Helper()
	leader, term := 0, uint64(0)
	for _, n := range c.running() {
		if at := lastTerm(c.nodes[n], group); at > term {
			leader, term = n, at
		}
	}
	if leader == 0 {
		c.t.Fatalf("nobody leads group %d", group)
	}
	return leader
}

var electionWon = regexp.MustCompile(`msg="election won".* group=(\d+) .*term=(\d+)`)

// lastTerm returns the last term in which a node's process led a group, or 0.
func lastTerm(n *processes.Node, group int) (term uint64) {
	for _, m := range electionWon.FindAllStringSubmatch(n.Log(), -1) {
		if m[1] == strconv.Itoa(group) {
			term, _ = strconv.ParseUint(m[2], 10, 64)
		}
	}
	return term
}

// leads is a node that leads a data group.
func (c *cluster) leads() int {
	c.t.Helper()
	return c.leader(1 + c.random.IntN(founders))
}

// anyNode stands for a client that finds the leaders by itself.
const anyNode = 0

// connect makes a client of a node, which forwards what others lead, or of any. It never
// tries again: each put has one outcome.
func (c *cluster) connect(n int, opts ...client.Option) *client.Client {
	c.t.Helper()
	opts = append(opts, workload.NoRetries())
	addrs := addr(n, grpcPort)
	if n == anyNode {
		addrs = addr(1, grpcPort) + "," + addr(2, grpcPort) + "," + addr(3, grpcPort)
	} else {
		opts = append(opts, client.WithGivenNodes())
	}
	return workload.Connect(c.t, addrs, opts...)
}

// operate makes a client on the machine of a node: only there clusters are run.
func (c *cluster) operate(n int) *client.Client {
	c.t.Helper()
	return c.connect(n, client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return c.net.dial(ctx, n, addr)
	})))
}

func (c *cluster) bounded() context.Context {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) create(shards int) {
	c.t.Helper()
	cl := c.connect(1)
	for _, name := range []string{streamName, otherStream} {
		if err := cl.CreateStream(c.bounded(), name, client.StreamSpec{Shards: shards}); err != nil {
			c.t.Fatal(err)
		}
		if _, err := cl.WaitActive(c.bounded(), name); err != nil {
			c.t.Fatal(err)
		}
	}
}

// stop ends all nodes cleanly and has what they leave inspected.
func (c *cluster) stop() {
	c.t.Helper()
	for _, n := range c.running() {
		c.nodes[n].Stop()
	}
	for n, dir := range c.dirs {
		if err := (processes.Program{Binary: c.program(n)}).Run(c.t, "inspect", dir).Err(); err != nil {
			c.t.Errorf("what node %d left: %v", n, err)
		}
	}
}

// upTo returns a random duration below d.
func upTo(random *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(d)))
}
