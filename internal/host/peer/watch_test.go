package peer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// mesh is nodes that only watch their links.
type mesh struct {
	fabric   *testnet.Fabric
	ids      []string
	hosts    []*testnet.Host
	peers    []*Peers
	tables   []*links.Table
	received atomic.Int64 // bytes of requests and responses, at all servers
}

func (m *mesh) HandleRPC(_ context.Context, s stats.RPCStats) {
	switch s := s.(type) {
	case *stats.InPayload:
		m.received.Add(int64(s.WireLength))
	case *stats.OutPayload:
		m.received.Add(int64(s.WireLength))
	}
}
func (*mesh) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*mesh) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*mesh) HandleConn(context.Context, stats.ConnStats)                       {}

// startMesh starts nodes in a synctest bubble. The old ones have neither probes nor tunnels.
func startMesh(t *testing.T, size int, old ...int) *mesh {
	m := &mesh{fabric: testnet.NewFabric(time.Millisecond)}
	for i := range size {
		m.ids, m.hosts = append(m.ids, fmt.Sprintf("n%02d", i)), append(m.hosts, m.fabric.AddHost())
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // gRPC's timers outlive the connections
	for i, host := range m.hosts {
		p, err := New(Config{
			Node: m.ids[i], Cluster: func() string { return ours }, Dial: host.Dial,
			Member: func(node string) (string, bool) { return "", slices.Contains(m.ids, node) },
			Address: func(node string) string {
				if at := slices.Index(m.ids, node); at >= 0 {
					return m.hosts[at].Addr(7072)
				}
				return ""
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		listener, err := host.Listen(7072)
		if err != nil {
			t.Fatal(err)
		}
		server, table := grpc.NewServer(append(p.ServerOptions(), grpc.StatsHandler(m))...), new(links.Table)
		server.RegisterService(who("test.Who"), nil)
		ctx, cancel := context.WithCancel(context.Background())
		var watching sync.WaitGroup
		if !slices.Contains(old, i) {
			p.Register(server)
			watching.Go(func() {
				p.Watch(ctx, Watched{Members: func() (all, voters []string) { return m.ids, m.ids[:3] }, Table: table, Meter: new(links.Meter)})
			})
		}
		go func() { _ = server.Serve(listener) }() // fails when the test crashes the host
		t.Cleanup(func() {
			m.fabric.Heal()
			cancel()
			watching.Wait()
			if err := p.Close(); err != nil {
				t.Error(err)
			}
			server.Stop()
		})
		m.peers, m.tables = append(m.peers, p), append(m.tables, table)
	}
	return m
}

func (m *mesh) cut(from int, to ...int) {
	for _, i := range to {
		m.fabric.Set(m.hosts[from], m.hosts[i], testnet.Filtered)
	}
}

// call returns whom the target takes for the caller.
func (m *mesh) call(t *testing.T, from, to int) (string, error) {
	cc, err := m.peers[from].Conn(m.ids[to])
	if err != nil {
		t.Fatal(err)
	}
	return ask(t, cc, whoCall)
}

func TestRelayReachesAnOlderNodeAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMesh(t, 4, 1, 2)
		m.cut(0, 1)
		time.Sleep(15 * time.Second)
		if caller, err := m.call(t, 0, 1); caller != "n00" {
			t.Errorf("through the relay, the caller is %q: %v", caller, err)
		}
		if got := fmt.Sprint(m.peers[0].Broken()); !strings.HasPrefix(got, "[node n00 cannot reach node n01 on port 7072 of 127.77.0.2 (") ||
			!strings.HasSuffix(got, "so its calls go through node n03]") {
			t.Errorf("the broken links are %s", got)
		}
		m.fabric.Heal()
		time.Sleep(5*time.Second + drainTime)
		if broken, tunnels := m.peers[0].Broken(), m.peers[3].tunnels.Load(); len(broken) > 0 || tunnels > 0 {
			t.Errorf("after the repair, %v are broken and %d tunnels are open", broken, tunnels)
		}
	})
}

func TestLostRelayIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMesh(t, 5)
		m.cut(0, 1)
		time.Sleep(15 * time.Second)
		m.cut(slices.Index(m.ids, m.peers[0].Broken()[0].Via), 1)
		time.Sleep(6 * time.Second)
		if _, err := m.call(t, 0, 1); err != nil {
			t.Error(err)
		}
	})
}

// A wrong DNS entry leads to a node that responds, but only to reject the call.
func TestAddressOfAnotherNodeIsABrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMesh(t, 3)
		m.peers[0].Learn("n01", m.hosts[2].Addr(7072))
		time.Sleep(10 * time.Second)
		if _, err := m.call(t, 0, 1); err != nil || !strings.Contains(fmt.Sprint(m.peers[0].Broken()), "this address belongs to node n02") {
			t.Errorf("the call returned %v, and the broken links are %v", err, m.peers[0].Broken())
		}
	})
}

func TestNoCallTakesTwoRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMesh(t, 4) // leaves the chain 0, 1, 2, 3
		m.cut(0, 2, 3)
		m.cut(1, 3)
		time.Sleep(20 * time.Second)
		if _, err := m.call(t, 1, 3); err != nil {
			t.Error(err)
		}
		if _, err := m.call(t, 0, 3); err == nil || !strings.Contains(err.Error(), "node n00 cannot reach node n03 on port 7072") {
			t.Errorf("the call returned %v", err)
		}
	})
}

func TestRelayDialsOnlyOtherMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMesh(t, 3)
		for _, target := range []string{"stranger", m.hosts[2].Addr(7072), "n01", "", strings.Repeat("x", 1<<20)} {
			conn, err := m.peers[0].dialThrough(t.Context(), "n01", target)
			if conn != nil || !strings.Contains(err.Error(), "has no peer") || len(err.Error()) > 200 {
				t.Errorf("a tunnel to %.20q: %.200v", target, err)
			}
		}
	})
}

func TestNodeThatIsDownIsNoBrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := startMesh(t, 3)
		time.Sleep(5 * time.Second)
		m.hosts[2].Crash()
		for range 30 {
			time.Sleep(time.Second)
			if view := m.tables[0].View(); len(m.peers[0].Broken()) > 0 || view.Avoided("n00") || view.Avoided("n01") {
				t.Fatalf("%v are broken, and the reports are %+v", m.peers[0].Broken(), view.Reports())
			}
		}
	})
}

func TestTrafficOfANodeDoesNotGrowWithTheCluster(t *testing.T) {
	perNode := func(size int) (bytes int64) {
		synctest.Test(t, func(t *testing.T) {
			m := startMesh(t, size)
			m.cut(0, 1)
			m.hosts[size-1].Crash()
			time.Sleep(30 * time.Second)
			for i, table := range m.tables[:size-1] {
				if view := table.View(); view.Direct("n00", "n01") || !view.Reaches("n00", "n01") || !view.Rank(m.ids[size-1]).Gone {
					t.Errorf("node %d of %d has the reports %+v", i, size, view.Reports())
				}
			}
			before := m.received.Load()
			time.Sleep(10 * time.Second)
			bytes = (m.received.Load() - before) / int64(size)
		})
		return bytes
	}
	if small, large := perNode(5), perNode(20); large > small*5/4 {
		t.Errorf("a node sends %d bytes in a cluster of 5, and %d in one of 20", small, large)
	}
}
