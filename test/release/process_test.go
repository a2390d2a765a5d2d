//go:build release

package release

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/freeport"
)

// timeout bounds every wait. It is generous because no test measures time.
const timeout = 2 * time.Minute

// command returns a command that runs a runnel binary without the user's
// configuration, environment or credentials.
func command(ctx context.Context, binary string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = []string{"HOME=" + filepath.Join(scratch, "home"), "AWS_EC2_METADATA_DISABLED=true"}
	return cmd
}

type result struct {
	stdout, stderr string
	code           int
}

// run runs a command to its end.
func run(t testing.TB, binary string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := command(ctx, binary, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// mustRun runs a command that must succeed, and returns its output.
func mustRun(t testing.TB, binary string, args ...string) string {
	t.Helper()
	r := run(t, binary, args...)
	if r.code != 0 {
		t.Fatalf("%s %s: exit code %d\n%s%s", filepath.Base(binary), strings.Join(args, " "), r.code, r.stdout, r.stderr)
	}
	return r.stdout
}

// node is a data directory and a set of addresses. Either binary can run on it.
type node struct {
	t                       testing.TB
	dir                     string
	http, grpc, admin, peer string
	args                    []string // the subcommand, and flags other than the above
	logPath                 string

	// These describe the latest process.
	binary string
	cmd    *exec.Cmd
	exited chan struct{}
}

func newNode(t testing.TB, args ...string) *node {
	t.Helper()
	addrs, err := freeport.Addrs(4)
	check(t, err)
	dir := t.TempDir()
	n := &node{
		t: t, dir: filepath.Join(dir, "data"), logPath: filepath.Join(dir, "log"), args: args,
		http: addrs[0], grpc: addrs[1], admin: addrs[2], peer: addrs[3],
	}
	t.Cleanup(func() {
		if n.cmd == nil {
			return
		}
		n.kill()
		if t.Failed() {
			lines := strings.Split(n.log(), "\n")
			t.Logf("end of the log of %s at %s:\n%s", filepath.Base(n.binary), n.grpc, strings.Join(lines[max(0, len(lines)-30):], "\n"))
		}
	})
	return n
}

// launch starts a process without waiting for it to be ready.
func (n *node) launch(binary string) {
	n.t.Helper()
	log, err := os.Create(n.logPath)
	check(n.t, err)
	defer log.Close()
	cmd := command(context.Background(), binary, n.args...)
	cmd.Args = append(cmd.Args, "--data-dir", n.dir, "--http", n.http, "--grpc", n.grpc, "--admin", n.admin, "--quotas", "off")
	if n.args[0] == "server" {
		cmd.Args = append(cmd.Args, "--peer", n.peer)
	}
	cmd.Stdout, cmd.Stderr = log, log
	check(n.t, cmd.Start())
	exited := make(chan struct{})
	n.binary, n.cmd, n.exited = binary, cmd, exited
	go func() {
		_ = cmd.Wait() // The exit code is in cmd.ProcessState.
		close(exited)
	}()
}

func (n *node) start(binary string) {
	n.t.Helper()
	n.launch(binary)
	n.waitReady()
}

func (n *node) waitReady() {
	n.t.Helper()
	eventually(n.t, func() error {
		select {
		case <-n.exited:
			n.t.Fatalf("the node at %s ended before it was ready: %v", n.grpc, n.cmd.ProcessState)
		default:
		}
		status, body, err := get("http://" + n.admin + "/readyz")
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("the node at %s is not ready: %s", n.grpc, body)
		}
		return err
	})
}

// wait returns the exit code of the process.
func (n *node) wait() int {
	n.t.Helper()
	select {
	case <-n.exited:
	case <-time.After(timeout):
		n.t.Fatalf("the node at %s is still running after %v", n.grpc, timeout)
	}
	return n.cmd.ProcessState.ExitCode()
}

// stop shuts the node down as an operator would.
func (n *node) stop() {
	n.t.Helper()
	check(n.t, n.cmd.Process.Signal(syscall.SIGTERM))
	if code := n.wait(); code != 0 {
		n.t.Fatalf("the node at %s stopped with exit code %d", n.grpc, code)
	}
}

func (n *node) kill() {
	_ = n.cmd.Process.Kill() // It may have exited already.
	<-n.exited
}

// log returns the output of the latest process.
func (n *node) log() string {
	text, err := os.ReadFile(n.logPath)
	check(n.t, err)
	return string(text)
}

var httpClient = &http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}

func get(url string) (status int, body string, err error) {
	return readResponse(httpClient.Get(url))
}

func readResponse(resp *http.Response, err error) (status int, body string, _ error) {
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

// eventually calls try until it succeeds.
func eventually(t testing.TB, try func() error) {
	t.Helper()
	for deadline := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("still failing after %v: %v", timeout, err)
		}
	}
}
