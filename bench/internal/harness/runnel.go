package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// Runnel is one "runnel dev" process or a cluster of "runnel server" processes.
type Runnel struct {
	Program string
	Dir     string // holds a folder for each node
	Nodes   int
	Quotas  bool     // the Kinesis quotas apply
	Flags   []string // further flags of every node

	// Network and Disk, if set, delay the traffic between the nodes of a cluster, and their syncs.
	Network *delay.Network
	Disk    *delay.Disk

	// Start sets the rest. The addresses are host:port, one for each node.
	Servers
	GRPC, HTTP, Admin []string
	peers, advertised []string
}

// Start launches the nodes, and waits until they are ready and their groups are balanced. After Stop,
// it starts them again with the same data and addresses.
func (r *Runnel) Start(ctx context.Context) (err error) {
	if r.peers == nil {
		if err := r.chooseAddresses(); err != nil {
			return err
		}
	}
	quotas := "off"
	if r.Quotas {
		quotas = "on"
	}
	commands := make([]Command, r.Nodes)
	for i := range commands {
		args := []string{"dev"}
		if r.Nodes > 1 {
			args = []string{
				"server", "--peer", r.peers[i], "--advertise-peer", r.advertised[i],
				"--join", strings.Join(r.advertised, ","), "--bootstrap-expect", strconv.Itoa(r.Nodes),
			}
		}
		args = append(args, "--data-dir", "data", "--grpc", r.GRPC[i], "--http", r.HTTP[i], "--admin", r.Admin[i],
			"--quotas", quotas, "--shard-limit", "100000", "--pprof=on", "--log-level", "warn")
		commands[i] = Command{Program: r.Program, Args: append(args, r.Flags...), Dir: filepath.Dir(r.DataDir(i)), Disk: r.Disk}
	}
	if r.Servers, err = Start(ctx, r.ready, commands...); err != nil || r.Nodes == 1 {
		return err
	}
	if err = r.balance(ctx); err != nil {
		r.Kill()
	}
	return err
}

func (r *Runnel) chooseAddresses() (err error) {
	for _, addrs := range []*[]string{&r.GRPC, &r.HTTP, &r.Admin, &r.peers} {
		if *addrs, err = freeport.Addrs(r.Nodes); err != nil {
			return err
		}
	}
	for _, addr := range r.peers {
		if r.Network != nil {
			if addr, err = r.Network.Proxy(addr); err != nil {
				return err
			}
		}
		r.advertised = append(r.advertised, addr)
	}
	return nil
}

// DataDir returns the data directory of a node. Nodes are numbered from 0.
func (r *Runnel) DataDir(node int) string {
	return filepath.Join(r.Dir, fmt.Sprint("node-", node+1), "data")
}

func (r *Runnel) ready(ctx context.Context) error {
	for _, addr := range r.Admin {
		if _, err := Get(ctx, addr, "/readyz"); err != nil {
			return err
		}
	}
	return nil
}

// balancedAfter is how long no replica or leader must have moved in a cluster that has just started.
const balancedAfter = 4 * time.Second

func (r *Runnel) balance(ctx context.Context) error {
	c, err := r.Connect(1)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if err := c.Balance(ctx); err != nil {
		return err
	}
	last, since := "", time.Now()
	return r.Await(ctx, readyTimeout, func(ctx context.Context) error {
		status, err := c.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		placement := ""
		for _, g := range status.Groups {
			placement += fmt.Sprint(g.Leader, g.Members)
		}
		if placement != last || len(status.Todo) > 0 {
			last, since = placement, time.Now()
		}
		if time.Since(since) < balancedAfter {
			return errors.New("replicas or leaders are still moving")
		}
		return nil
	})
}

// Connect returns a client with the given number of connections to each node.
func (r *Runnel) Connect(connections int) (*client.Client, error) {
	return Connect(r.GRPC[0], client.WithConnections(connections))
}

// Connect returns a client that does not repeat a slow put, which would store its records twice.
func Connect(addr string, options ...client.Option) (*client.Client, error) {
	return client.New(addr, append(options, client.WithTimeout(time.Minute), client.WithAttemptTimeout(time.Minute))...)
}

// Metrics returns the nodes' metrics by name, each summed over all nodes and labels.
func (r *Runnel) Metrics(ctx context.Context) (map[string]float64, error) {
	sums := map[string]float64{}
	for _, addr := range r.Admin {
		page, err := Get(ctx, addr, "/metrics")
		if err != nil {
			return nil, err
		}
		for line := range strings.SplitSeq(string(page), "\n") {
			end := strings.IndexAny(line, "{ ")
			if end < 0 || line[0] == '#' {
				continue
			}
			value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			if err != nil {
				return nil, fmt.Errorf("metric %s: %w", line[:end], err)
			}
			sums[line[:end]] += value
		}
	}
	return sums, nil
}

// Get returns a page of the HTTP server at addr. Any status but 200 is an error.
func Get(ctx context.Context, addr, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", path, resp.Status)
	}
	return io.ReadAll(resp.Body)
}
