//go:build faults

package processes

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/freeport"
	"github.com/runnel-io/runnel/internal/testenv"
)

// Cluster is a set of nodes, which are killed when the test ends.
type Cluster []*Node

// Node is a data directory and its addresses. It is not safe for concurrent use.
type Node struct {
	GRPC, HTTP, Admin, Peer string
	Dir                     string // the data directory

	t            testing.TB
	command, env []string
	log          string // a file name
	process      *os.Process
	ended        chan struct{}
}

// Start starts a cluster with further environment variables and flags, and waits until it serves.
func Start(t testing.TB, size int, env []string, flags ...string) Cluster {
	t.Helper()
	program, err := testenv.Binary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	var c Cluster
	var peers []string
	for range size {
		n := New(t, program, env, flags...)
		c, peers = append(c, n), append(peers, n.Peer)
	}
	for _, n := range c {
		n.command = append(n.command, "--join", strings.Join(peers, ","), "--bootstrap-expect", fmt.Sprint(size))
		n.Start()
	}
	for _, n := range c {
		n.WaitReady()
	}
	return c
}

// New returns a node that has not started. Its flags must include --join or --bootstrap-expect.
func New(t testing.TB, program string, env []string, flags ...string) *Node {
	t.Helper()
	free := func() string {
		addr, err := freeport.Addr()
		if err != nil {
			t.Fatal(err)
		}
		return addr
	}
	dir := t.TempDir()
	n := &Node{
		GRPC: free(), HTTP: free(), Admin: free(), Peer: free(), Dir: filepath.Join(dir, "data"),
		t: t, env: env, log: filepath.Join(dir, "log"),
	}
	n.command = slices.Concat([]string{
		program, "server", "--data-dir", n.Dir, "--quotas", "off", "--config", "/dev/null",
		"--grpc", n.GRPC, "--http", n.HTTP, "--admin", n.Admin, "--peer", n.Peer,
	}, flags)
	t.Cleanup(func() {
		if n.process == nil {
			return
		}
		if n.Kill(); t.Failed() {
			text, _ := os.ReadFile(n.log)
			t.Logf("the log of %s ends with:\n%s", n.GRPC, text[max(0, len(text)-4000):])
		}
	})
	return n
}

// PID returns the ID of the node's process.
func (n *Node) PID() int { return n.process.Pid }

// Addresses returns the gRPC addresses as client.New takes them.
func (c Cluster) Addresses() string {
	var all []string
	for _, n := range c {
		all = append(all, n.GRPC)
	}
	return strings.Join(all, ",")
}

// Start starts a node that is not running, without waiting until it serves.
func (n *Node) Start() {
	n.t.Helper()
	log, err := os.Create(n.log)
	if err != nil {
		n.t.Fatal(err)
	}
	defer log.Close()
	cmd, ended := exec.Command(n.command[0], n.command[1:]...), make(chan struct{})
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), n.env...), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.process, n.ended = cmd.Process, ended
	go func() {
		_ = cmd.Wait() // it was killed, or its log says why it ended
		close(ended)
	}()
}

// Signal sends a signal to the node's process.
func (n *Node) Signal(s os.Signal) {
	n.t.Helper()
	if err := n.process.Signal(s); err != nil {
		n.t.Fatal(err)
	}
}

// Kill sends SIGKILL and waits for the process to end.
func (n *Node) Kill() {
	_ = n.process.Kill() // it may have ended
	<-n.ended
}

// WaitReady waits until the node serves.
func (n *Node) WaitReady() {
	n.t.Helper()
	client := http.Client{Timeout: time.Second}
	for began := time.Now(); time.Since(began) < 90*time.Second; time.Sleep(20 * time.Millisecond) {
		select {
		case <-n.ended:
			n.t.Fatalf("node %s has ended", n.GRPC)
		default:
		}
		if resp, err := client.Get("http://" + n.Admin + "/readyz"); err == nil {
			if _ = resp.Body.Close(); resp.StatusCode == http.StatusOK {
				return
			}
		}
	}
	n.t.Fatalf("node %s does not become ready", n.GRPC)
}
