package processes

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const anyPort = "127.0.0.1:0"

// Addresses are the listeners of a node, each as host:port.
type Addresses struct{ HTTP, GRPC, Admin string }

// Node is a data directory and a set of addresses, on which one process runs at a time. A test may
// change the exported fields between two runs, for example Binary to upgrade the node. A node must
// not be launched while another goroutine uses it.
type Node struct {
	Program
	Addresses
	Peer string   // the address for other nodes, which "dev" does not use
	Dir  string   // the data directory
	Args []string // "dev" or "server", and further flags, which override the node's own

	*Process // the latest run, or nil before the first

	t    testing.TB
	home string
}

// NewNode returns a node that has not started, with free loopback ports, an empty data directory and
// no quotas. The first of args is "dev" or "server".
func NewNode(t testing.TB, p Program, args ...string) *Node {
	t.Helper()
	free, err := freeport.Addrs(4)
	if err != nil {
		t.Fatal(err)
	}
	return newNode(t, p, free, args)
}

func newNode(t testing.TB, p Program, addrs, args []string) *Node {
	home := t.TempDir()
	n := &Node{
		Program: p, Addresses: Addresses{HTTP: addrs[0], GRPC: addrs[1], Admin: addrs[2]}, Peer: addrs[3],
		Dir: filepath.Join(home, "data"), Args: args, t: t, home: home,
	}
	t.Cleanup(func() {
		if n.Process != nil {
			n.cleanUp()
		}
	})
	return n
}

// NewDev returns a "runnel dev" node that has not started. The system chooses its ports, so flags may
// include --nodes. Its addresses are unknown until WaitAnnounced, which sets those of the first node.
func NewDev(t testing.TB, p Program, flags ...string) *Node {
	return newNode(t, p, []string{anyPort, anyPort, anyPort, anyPort}, append([]string{"dev"}, flags...))
}

// StartDev starts a node of NewDev and waits until it serves.
func StartDev(t testing.TB, p Program, flags ...string) *Node {
	t.Helper()
	n := NewDev(t, p, flags...)
	n.Start()
	return n
}

// Launch starts a process without waiting until it serves.
func (n *Node) Launch() {
	n.t.Helper()
	if n.Process != nil && n.Running() {
		n.t.Fatalf("the node at %s is already running", n.GRPC)
	}
	if n.Process != nil {
		n.checkPanics()
	}
	own := []string{n.Args[0], "--data-dir", n.Dir, "--quotas", "off", "--http", n.HTTP, "--grpc", n.GRPC, "--admin", n.Admin}
	if n.Args[0] == "server" {
		own = append(own, "--peer", n.Peer)
	}
	n.Process = n.spawn(n.t, n.home, slices.Concat(own, n.Args[1:]))
}

// Start launches a process and waits until it is ready.
func (n *Node) Start() {
	n.t.Helper()
	n.Launch()
	n.WaitReady()
}

// WaitReady waits until Ready returns nil, and fails the test if the process exits first.
func (n *Node) WaitReady() {
	n.t.Helper()
	if n.GRPC == anyPort {
		n.WaitAnnounced()
	}
	testenv.Within(n.t, timeout, "the node at "+n.GRPC+" is ready", func() error {
		if !n.Running() {
			n.t.Fatalf("the node at %s exited with code %d before it was ready", n.GRPC, n.Wait())
		}
		return n.Ready()
	})
}

// Ready returns nil if the node's readiness check passes.
func (n *Node) Ready() error {
	_, err := n.AdminPage("/readyz")
	return err
}

// WaitAnnounced waits until the process prints the line that begins with "ready", or exits without
// it, and reports whether it printed the line. A node with corrupt data can print the line and still
// fail its readiness check.
func (n *Node) WaitAnnounced() (announced bool) {
	n.t.Helper()
	testenv.Within(n.t, timeout, "the node announces its start or exits", func() error {
		running := n.Running() // Read this first: the process may print the line and then exit.
		if announced = strings.Contains(n.read(n.stdout), "\nready "); running && !announced {
			return errors.New("it is still starting")
		}
		return nil
	})
	if announced && n.GRPC == anyPort {
		n.Addresses = n.Announced()[0]
	}
	return announced
}

// banner matches the addresses of one node, in the layouts for a single node and for a cluster.
var banner = regexp.MustCompile(`(?s)https?://([\d.]+:\d+).*?([\d.]+:\d+).*?http://([\d.]+:\d+)`)

// Announced returns the addresses that the process has printed, one set for each node that it runs.
func (n *Node) Announced() (nodes []Addresses) {
	for _, m := range banner.FindAllStringSubmatch(n.read(n.stdout), -1) {
		nodes = append(nodes, Addresses{HTTP: m[1], GRPC: m[2], Admin: m[3]})
	}
	return nodes
}

// URL returns the endpoint of the node's AWS API.
func (n *Node) URL() string { return "http://" + n.HTTP }

// CLI returns the node's program, set up to send its commands to this node.
func (n *Node) CLI() Program { return Cluster{n}.CLI() }

// Metric returns the sum of the node's series that have the given name and whose labels include all
// the given ones, such as `state="running"`. It returns an error if there is no such series.
func (n *Node) Metric(name string, labels ...string) (sum float64, err error) {
	text, err := n.AdminPage("/metrics")
	if err != nil {
		return 0, err
	}
	err = fmt.Errorf("the node at %s has no metric %s%v", n.GRPC, name, labels)
	for _, m := range regexp.MustCompile(`(?m)^`+name+`(\{.*\})? (\S+)$`).FindAllStringSubmatch(text, -1) {
		if slices.ContainsFunc(labels, func(label string) bool { return !strings.Contains(m[1], label) }) {
			continue
		}
		var value float64
		if value, err = strconv.ParseFloat(m[2], 64); err != nil {
			return 0, err
		}
		sum += value
	}
	return sum, err
}

// adminClient keeps no connections, because the process at an address changes.
var adminClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// AdminPage returns the body of a page at the admin address, or an error unless its status is 200.
func (n *Node) AdminPage(path string) (string, error) {
	resp, err := adminClient.Get("http://" + n.Admin + path)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s%s: %s: %s", n.Admin, path, resp.Status, body)
	}
	return string(body), err
}
