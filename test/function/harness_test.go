//go:build faults

package function

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	source  = "source"
	timeout = 3 * time.Minute
)

// world is three nodes with a stream.
type world struct {
	*client.Client
	t     testing.TB
	ctx   context.Context
	nodes processes.Cluster
}

func start(t testing.TB, shards int) *world {
	nodes := processes.StartCluster(t, processes.Runnel(t), 3, "--function-uploads")
	w := &world{Client: workload.Connect(t, nodes.Endpoint()), t: t, ctx: t.Context(), nodes: nodes}
	workload.CreateStream(t, w.Client, source, client.StreamSpec{Shards: shards})
	return w
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// deploy connects the stream to a Python function that passes each batch to accept, concurrently.
func (w *world) deploy(accept func(batch []string) bool, flags ...string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(w.t, err)
	w.t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn, accept)
		}
	}()
	testenv.Within(w.t, timeout, "the function is deployed", func() error {
		return w.nodes.CLI().Run(w.t, append([]string{
			"function", "deploy", "report", "testdata/report.py", "--timeout", "60s",
			"--env", fmt.Sprint("PORT=", listener.Addr().(*net.TCPAddr).Port), "--stream", source,
		}, flags...)...).Err()
	})
}

func serve(conn net.Conn, accept func([]string) bool) {
	defer conn.Close()
	for lines := bufio.NewReader(conn); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return // the function was killed
		}
		fmt.Fprintln(conn, accept(strings.Fields(line)))
	}
}
