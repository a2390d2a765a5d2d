package simcluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
)

// EnvNumber returns the number in an environment variable, which sets the size of a simulation.
func EnvNumber(t testing.TB, name string, otherwise int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// UpTo returns a random positive duration.
func UpTo(rng *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(1 + rng.Int64N(int64(most)))
}

// Fork returns a generator for another goroutine.
func Fork(rng *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(rng.Uint64(), 0)) }

// CutLinks partitions three nodes in a random way, until Net.Heal is called.
func (c *Cluster) CutLinks(rng *rand.Rand) {
	state := []simnet.State{simnet.Refused, simnet.Silent, simnet.Held}[rng.IntN(3)]
	order := rng.Perm(len(c.Nodes))
	x, y, z := c.Nodes[order[0]].ID, c.Nodes[order[1]].ID, c.Nodes[order[2]].ID
	switch rng.IntN(5) {
	case 0:
		c.Net.Isolate(x, state)
	case 1:
		c.Net.Link(x, y, state)
		c.Net.Link(x, z, state)
	case 2:
		c.Net.Link(y, x, state)
		c.Net.Link(z, x, state)
	case 3:
		c.Net.Partition(state, []string{x}, []string{y})
	case 4:
		c.Net.Partition(state, []string{x}, []string{y}, []string{z})
	}
}

// CutPower silences the nodes, and leaves on their disks what was synced and some of what was not.
func CutPower(rng *rand.Rand, nodes ...*Node) {
	crash(rng, nodes, func() int { return rng.IntN(101) })
}

// Kill silences the nodes, and leaves on their disks everything that was written.
func Kill(rng *rand.Rand, nodes ...*Node) { crash(rng, nodes, func() int { return 100 }) }

func crash(rng *rand.Rand, nodes []*Node, keptPercent func() int) {
	for _, n := range nodes {
		n.process.Load().Dead.Store(true)
	}
	for _, n := range nodes {
		_ = n.process.Load().net.Close()
	}
	for _, n := range nodes {
		n.links.Lock()
		n.disk = n.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: keptPercent(), RNG: rng})
		n.links.Unlock()
	}
}

// Restart applies CutPower or Kill to a random node or to all, if possible in the middle of a disk
// operation, and starts them again.
func (c *Cluster) Restart(rng *rand.Rand, fault func(*rand.Rand, ...*Node), all bool) error {
	first := rng.IntN(len(c.Nodes))
	victims := c.Nodes[first : first+1]
	if all {
		victims = c.Nodes
	}
	forked, done := Fork(rng), make(chan struct{})
	cut := sync.OnceFunc(func() {
		fault(forked, victims...)
		close(done)
	})
	c.At(first).cut.Store(&cut)
	c.At(first).cutAfter.Store(1 + rng.Int64N(50))
	select {
	case <-done:
	case <-time.After(2 * time.Second):
		cut()
	}
	for _, n := range victims {
		c.End(n)
	}
	time.Sleep(UpTo(rng, 3*time.Second))
	for _, n := range victims {
		if err := c.Start(n); err != nil {
			return fmt.Errorf("restart %s: %w", n.ID, err)
		}
	}
	return nil
}
