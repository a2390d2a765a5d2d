//go:build faults

package delivery

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/freeport"
	"github.com/runnel-io/runnel/internal/testenv"
)

// nodes is the size of the cluster.
const nodes = 3

// cluster is nodes on ports of this machine that share their buckets.
type cluster struct {
	t       *testing.T
	program string
	dir     string
	buckets string
	ports   [nodes][4]string // gRPC, AWS, admin, peers
	running [nodes]*process
}

type process struct {
	cmd   *exec.Cmd
	log   text
	ended chan struct{}
}

// text is what a process says.
type text struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *text) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.b.Len() > 1<<20 {
		l.b.Next(l.b.Len() / 2)
	}
	return l.b.Write(p)
}

func (l *text) tail() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.b.String()
	return all[max(0, len(all)-4000):]
}

func found(t *testing.T, program, buckets string) *cluster {
	t.Helper()
	c := &cluster{t: t, program: program, dir: t.TempDir(), buckets: buckets}
	for n := range nodes {
		for i := range c.ports[n] {
			var err error
			if c.ports[n][i], err = freeport.Addr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for n := range nodes {
		c.start(n)
	}
	for n := range nodes {
		c.ready(n)
	}
	return c
}

// start starts a node, or starts it again, and does not wait until it serves.
func (c *cluster) start(n int) {
	c.t.Helper()
	p := &process{ended: make(chan struct{}), cmd: exec.Command(c.program,
		"server", "--data-dir", filepath.Join(c.dir, fmt.Sprint("node-", n)), "--quotas", "off", "--config", "/dev/null",
		"--grpc", c.ports[n][0], "--http", c.ports[n][1], "--admin", c.ports[n][2], "--peer", c.ports[n][3],
		"--join", strings.Join([]string{c.ports[0][3], c.ports[1][3], c.ports[2][3]}, ","), "--bootstrap-expect", fmt.Sprint(nodes),
		"--delivery-to", c.buckets, "--delivery-local=on",
	)}
	p.cmd.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID="+deliverytest.BucketKey, "AWS_SECRET_ACCESS_KEY="+deliverytest.BucketSecret)
	p.cmd.Stdout, p.cmd.Stderr = &p.log, &p.log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // it is killed, or the log tells
		close(p.ended)
	}()
	c.running[n] = p
	c.t.Cleanup(p.kill)
}

// kill ends a process at once: what it had in memory is gone.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

func (c *cluster) ready(n int) {
	c.t.Helper()
	asking := http.Client{Timeout: time.Second}
	for begun := time.Now(); time.Since(begun) < 90*time.Second; time.Sleep(20 * time.Millisecond) {
		select {
		case <-c.running[n].ended:
			c.t.Fatalf("node %d has ended\n%s", n, c.running[n].log.tail())
		default:
		}
		answer, err := asking.Get("http://" + c.ports[n][2] + "/readyz")
		if err != nil {
			continue
		}
		_ = answer.Body.Close()
		if answer.StatusCode == http.StatusOK {
			return
		}
	}
	c.t.Fatalf("node %d does not get ready\n%s", n, c.running[n].log.tail())
}

// build returns the path of the binary under test.
func build(t *testing.T) string {
	t.Helper()
	program, err := testenv.Binary(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return program
}
