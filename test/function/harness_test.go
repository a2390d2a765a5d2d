//go:build faults

package function

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testenv"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/processes"
)

const source = "source"

// world is three nodes with a stream.
type world struct {
	*client.Client
	t       testing.TB
	ctx     context.Context
	nodes   processes.Cluster
	program string
}

func start(t testing.TB, shards int) *world {
	program, err := testenv.Binary(t.TempDir())
	must(t, err)
	t.Setenv("RUNNEL_BINARY", program)
	w := &world{t: t, ctx: t.Context(), program: program, nodes: processes.Start(t, 3, nil, "--function-uploads")}
	w.Client, err = client.New(w.nodes.Addresses())
	must(t, err)
	t.Cleanup(func() { _ = w.Close() })
	w.retry("create the stream", func() error {
		if err := w.CreateStream(w.ctx, source, client.StreamSpec{Shards: shards}); err != nil && stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		_, err := w.WaitActive(w.ctx, source)
		return err
	})
	return w
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// retry repeats f until it succeeds, because any call can meet an election.
func (w *world) retry(what string, f func() error) {
	w.t.Helper()
	for began, err := time.Now(), f(); err != nil; err = f() {
		if time.Since(began) > 3*time.Minute {
			w.t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(100 * time.Millisecond)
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
	w.retry("deploy", func() error {
		out, err := exec.CommandContext(w.ctx, w.program, append([]string{
			"function", "deploy", "report", "testdata/report.py", "--endpoint", w.nodes.Addresses(), "--timeout", "60s",
			"--env", fmt.Sprint("PORT=", listener.Addr().(*net.TCPAddr).Port), "--stream", source,
		}, flags...)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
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
