package main

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// firstWrite closes written at the first write.
type firstWrite struct {
	once    sync.Once
	written chan struct{}
}

func (w *firstWrite) Write(b []byte) (int, error) {
	w.once.Do(func() { close(w.written) })
	return len(b), nil
}

func TestClusterReplaceWaitsForTheNewNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		startDev(t, t.TempDir(), "--nodes", "3", "--log-level", "error")
		nodes := clusterNow(t).Nodes
		old := nodes[slices.IndexFunc(nodes, func(n nodeView) bool { return n.GRPC != getenv(t, "RUNNEL_ENDPOINT") })]

		var out strings.Builder
		waiting, code := &firstWrite{written: make(chan struct{})}, make(chan int)
		go func() {
			code <- runIn(t.Context(), t, []string{"cluster", "replace", old.ID}, stdio{in: strings.NewReader(""), out: &out, err: waiting})
		}()
		<-waiting.written
		addr := testnet.Addr(t)
		runNodeCommand(t, t.TempDir(), "server", "--peer", addr, "--join", old.Peer, "--log-level", "error")
		if c := <-code; c != exitOK || !strings.Contains(out.String(), "has been replaced and removed") {
			t.Fatalf("replace: code %d, %q", c, out.String())
		}
		v := clusterNow(t)
		added := v.Nodes[slices.IndexFunc(v.Nodes, func(n nodeView) bool { return n.Peer == addr })]
		for _, g := range v.Groups {
			if !slices.ContainsFunc(g.Members, func(m memberView) bool { return m.Node == added.ID && m.Voter }) {
				t.Errorf("the new node does not vote in group %d: %+v", g.ID, g.Members)
			}
		}
	})
}

func TestReplaceTellsNodesAtOneAddressApart(t *testing.T) {
	at := func(id string, reached bool) client.NodeStatus {
		return client.NodeStatus{ClusterNode: client.ClusterNode{ID: id, Peer: "host:7072", State: client.NodeActive}, Reached: reached}
	}
	for _, nodes := range [][]client.NodeStatus{{at("new", true), at("lost", false)}, {at("lost", false), at("new", true)}} {
		for reached, want := range map[bool]string{false: "lost", true: "new"} {
			if n, err := nodeOrNamesake(&client.ClusterStatus{Nodes: nodes}, "host:7072", reached); err != nil || n.ID != want {
				t.Errorf("got node %q, want %q: %v", n.ID, want, err)
			}
		}
	}
}
