//go:build faults

package cluster

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// counter puts the numbers from 1 on with each of some keys, one after the other, each until
// it is stored.
type counter struct {
	random *rand.Rand
	mu     sync.Mutex
	stored map[string]int
}

func (c *cluster) count(ctx context.Context, keys int) (*counter, *sync.WaitGroup) {
	c.t.Helper()
	n := &counter{random: c.random, stored: map[string]int{}}
	cl := workload.Connect(c.t, addr(1, grpcPort)+","+addr(2, grpcPort)+","+addr(3, grpcPort), client.WithRetryUnknown())
	var all sync.WaitGroup
	for k := range keys {
		all.Go(func() { n.put(ctx, cl, fmt.Sprint("key-", k)) })
	}
	return n, &all
}

func (n *counter) put(ctx context.Context, cl *client.Client, key string) {
	for i := 1; ctx.Err() == nil; {
		if _, err := cl.Put(ctx, streamName, client.Record{PartitionKey: key, Data: []byte(strconv.Itoa(i))}); err == nil {
			n.mu.Lock()
			n.stored[key] = i
			n.mu.Unlock()
			i++
		}
		select {
		case <-time.After(upTo(n.random, 100*time.Millisecond)): // the load's pace
		case <-ctx.Done():
		}
	}
}

func (n *counter) now() map[string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.stored)
}

// TestGroups has members of consumer groups come, go, die and freeze under load, while
// nodes are killed and the stream is resharded. After each of these every group must handle
// all that was stored before it.
func TestGroups(t *testing.T) {
	c := found(t, nil)
	c.create(4)
	crews := []*crew{c.crew("red", 3), c.crew("green", 3), c.crew("blue", 3)}
	ctx, end := context.WithCancel(t.Context())
	defer end()
	load, writers := c.count(ctx, 24)
	steps := size(t, "RUNNEL_HAND_OVERS", 102) / len(crews)
	nodes, shards, begun := 0, 4, time.Now()
	caughtUp := func(what string) {
		t.Helper()
		stored := load.now()
		for _, w := range crews {
			eventually(t, 2*time.Minute, "group "+w.name+" goes on after "+what, func() bool { return w.reached(stored) })
		}
	}
	eventually(t, time.Minute, "there is something to consume", func() bool { return len(load.now()) > 0 })
	caughtUp("the beginning")
	for i := range steps {
		killed := 0
		if i%5 == 3 {
			killed = c.leads()
			c.nodes[killed].Kill()
			nodes++
		}
		if i%12 == 6 {
			shards = 10 - shards // 4, 6, 4 ...
			if _, err := c.connect(c.running()[0]).UpdateShardCount(c.bounded(), streamName, shards); err != nil {
				t.Logf("no reshard this time: %v", err)
			}
		}
		what := step(crews, i)
		if killed != 0 {
			c.start(killed)
		}
		caughtUp(what)
	}
	t.Logf("MEASURED %d hand-overs under load took %v", steps*len(crews), time.Since(begun).Round(time.Second))
	end()
	writers.Wait()
	caughtUp("the load")
	for _, w := range crews {
		t.Logf("group %s: %d records handled, %d again, by %d members; %d nodes were killed", w.name, len(w.by), w.again, w.hired, nodes)
		for len(w.members) > 0 {
			w.retire()
		}
		w.judge()
	}
	c.stop()
}

// step does the same to all groups, so that they wait for sessions to end together.
func step(crews []*crew, i int) (what string) {
	for _, w := range crews {
		switch i % 6 {
		case 0, 2:
			what = "a member has left and another has come"
			w.retire()
			w.hire()
		case 1:
			what = "a member was killed"
			w.kill()
			w.hire()
		case 3, 5:
			what = "a member was frozen or woke"
			w.freeze()
		case 4:
			what = "a member has come and another was killed"
			w.hire()
			w.kill()
		}
	}
	return what
}
