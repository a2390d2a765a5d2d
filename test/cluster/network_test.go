//go:build faults

package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// network joins the namespaces of nodes: each is one wire away from the test,
// which forwards between them. Nodes count from 1.
type network struct {
	t     *testing.T
	hosts map[int]*exec.Cmd // the processes that keep the namespaces
	rules int
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	w := &network{t: t, hosts: map[int]*exec.Cmd{}}
	w.ip("link", "set", "lo", "up")
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.mend)
	return w
}

const (
	grpcPort  = 7070
	adminPort = 7071
	peerPort  = 7072
	awsPort   = 4567
)

func addr(node, port int) string { return fmt.Sprintf("10.77.%d.2:%d", node, port) }

// plug makes the namespace of a node.
func (w *network) plug(node int) {
	w.t.Helper()
	host := exec.Command("sleep", "infinity")
	host.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := host.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		_ = host.Process.Kill()
		_ = host.Wait()
		_ = exec.Command("ip", "link", "del", port(node)).Run() // unless the kernel has been as quick
	})
	w.hosts[node] = host
	w.ip("link", "add", port(node), "type", "veth", "peer", "name", "eth0", "netns", fmt.Sprint(host.Process.Pid))
	w.ip("addr", "add", fmt.Sprintf("10.77.%d.1/24", node), "dev", port(node))
	w.ip("link", "set", port(node), "up")
	for _, args := range []string{
		"link set lo up", fmt.Sprintf("addr add 10.77.%d.2/24 dev eth0", node), "link set eth0 up",
		fmt.Sprintf("route add default via 10.77.%d.1", node),
	} {
		w.inside(node, "ip").MustRun(w.t, strings.Fields(args)...)
	}
}

func port(node int) string { return fmt.Sprintf("node%d", node) }

// inside is a program that runs in the namespace of a node.
func (w *network) inside(node int, binary string) processes.Program {
	space := fmt.Sprintf("--net=/proc/%d/ns/net", w.hosts[node].Process.Pid)
	return processes.Program{Binary: binary, Wrapper: []string{"nsenter", space, "--"}}
}

// dial connects as a program does that runs on the machine of a node. The thread comes back:
// if it ended, so would the processes that it has started (Pdeathsig).
func (w *network) dial(ctx context.Context, node int, addr string) (conn net.Conn, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer home.Close()
	away, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", w.hosts[node].Process.Pid))
	if err != nil {
		return nil, err
	}
	defer away.Close()
	if err := unix.Setns(int(away.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	defer func() {
		if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
			panic(back) // others would run on this thread
		}
	}()
	return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
}

func (w *network) ip(args ...string) {
	w.t.Helper()
	if err := (processes.Program{Binary: "ip"}).Run(w.t, args...).Err(); err != nil {
		w.t.Error(err)
	}
}

// mute drops in silence what one node sends another; the test hears both.
func (w *network) mute(from, to int) {
	w.t.Helper()
	w.rules++
	w.ip("rule", "add", "from", fmt.Sprintf("10.77.%d.2", from), "to", fmt.Sprintf("10.77.%d.2", to),
		"blackhole", "pref", fmt.Sprint(100+w.rules))
}

// part drops what two nodes send each other.
func (w *network) part(a, b int) {
	w.t.Helper()
	w.mute(a, b)
	w.mute(b, a)
}

// mend ends all partitions.
func (w *network) mend() {
	for ; w.rules > 0; w.rules-- {
		w.ip("rule", "del", "pref", fmt.Sprint(100+w.rules))
	}
}
