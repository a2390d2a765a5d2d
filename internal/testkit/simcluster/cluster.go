// Package simcluster runs real brokers on simulated disks and a simulated network, and injects
// partitions, kills and power cuts. Tests add the code under test to each node. A cluster must live
// in a testing/synctest bubble.
package simcluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
)

// Config describes a cluster.
type Config struct {
	Size       int
	DataGroups int
	Quotas     bool
	Truncation raftlog.Truncation
	// Register is called while a process opens its broker. It returns the code under test.
	Register func(*Process, *cluster.Cluster) App
}

// App is the code under test in one process.
type App interface {
	// Start is called once the broker is open. The process calls stop before it closes the broker.
	Start() (stop func())
}

// Cluster is a set of nodes. Call Form first and Close last. One goroutine at a time may inject faults.
type Cluster struct {
	Net   *simnet.Net
	Nodes []*Node
	Begun time.Time

	DiskFull  atomic.Bool
	Snapshots atomic.Int64 // installed in groups that hold neither metadata nor shards
	// OnFault, if set, is called at every fault point that a process passes.
	OnFault atomic.Pointer[func(p *Process, at fault.Point, group uint32)]

	cfg     Config
	skipped atomic.Int64
	log     logTail
	ending  sync.WaitGroup // processes that are being closed

	mu       sync.Mutex
	failures []error
}

// Form starts the nodes and waits until they are a cluster.
func (c *Cluster) Form(seed uint64, cfg Config) error {
	c.cfg, c.Begun, c.Net = cfg, time.Now(), simnet.New(rand.New(rand.NewPCG(seed, 0)))
	c.Net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond})
	for i := range cfg.Size {
		c.Nodes = append(c.Nodes, &Node{ID: fmt.Sprintf("%016x", 10+i), disk: storage.NewCrashableMem()})
	}
	for i, n := range c.Nodes {
		err := c.Start(n)
		if err == nil && i > 0 {
			err = Retry("join", func(ctx context.Context) error {
				_, err := c.At(0).Broker.Join(ctx, metadata.Node{ID: n.ID, Supports: metadata.ProgramVersion})
				return err
			})
		}
		if err != nil {
			return err
		}
	}
	for i := range c.Nodes {
		if err := Retry("form the cluster", c.At(i).Broker.Ready); err != nil {
			return err
		}
	}
	return nil
}

// Close ends all processes and waits for them.
func (c *Cluster) Close() {
	for _, n := range c.Nodes {
		c.End(n)
	}
	c.ending.Wait()
	c.Net.Close()
}

// At returns the latest process of a node.
func (c *Cluster) At(node int) *Process { return c.Nodes[node].process.Load() }

// Any returns the process of a random node, or nil if that node is down.
func (c *Cluster) Any(rng *rand.Rand) *Process {
	if p := c.At(rng.IntN(len(c.Nodes))); p.open.Load() && !p.Dead.Load() {
		return p
	}
	return nil
}

// Now returns the time of a clock without skew.
func (c *Cluster) Now() time.Time { return time.Now().Add(time.Duration(c.skipped.Load())) }

// Skip advances all clocks but no timer, as if all machines had been suspended.
func (c *Cluster) Skip(d time.Duration) { c.skipped.Add(int64(d)) }

// Failure returns the fatal errors and the corruption that live processes have reported.
func (c *Cluster) Failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.failures...)
}

func (c *Cluster) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = append(c.failures, err)
}

// Log returns the last lines that the nodes logged.
func (c *Cluster) Log() string {
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	return strings.Join(c.log.lines, "")
}

type logTail struct {
	mu    sync.Mutex
	lines []string
}

func (l *logTail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)-100):], string(line))
	return len(line), nil
}

// Retry repeats f for some simulated minutes.
func Retry(what string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	for {
		err := f(ctx)
		if err == nil {
			return nil
		}
		if !retry.Sleep(ctx, 100*time.Millisecond) {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}
