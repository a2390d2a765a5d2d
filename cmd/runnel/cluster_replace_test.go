package main

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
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
		old := nodes[slices.IndexFunc(nodes, func(n clustercmd.NodeView) bool { return n.GRPC != getenv(t, "RUNNEL_ENDPOINT") })]

		var out strings.Builder
		waiting, code := &firstWrite{written: make(chan struct{})}, make(chan int)
		go func() {
			code <- runIn(t.Context(), t, []string{"cluster", "replace", old.ID}, cli.Stdio{In: strings.NewReader(""), Out: &out, Err: waiting})
		}()
		<-waiting.written
		addr := testnet.Addr(t)
		runNodeCommand(t, t.TempDir(), "server", "--peer", addr, "--groups-per-node", "1", "--join", old.Peer, "--log-level", "error")
		if c := <-code; c != cli.ExitOK || !strings.Contains(out.String(), "has been replaced and removed") {
			t.Fatalf("replace: code %d, %q", c, out.String())
		}
		v := clusterNow(t)
		added := v.Nodes[slices.IndexFunc(v.Nodes, func(n clustercmd.NodeView) bool { return n.Peer == addr })]
		for _, g := range v.Groups {
			if !slices.ContainsFunc(g.Members, func(m clustercmd.MemberView) bool { return m.Node == added.ID && m.Voter }) {
				t.Errorf("the new node does not vote in group %d: %+v", g.ID, g.Members)
			}
		}
	})
}
