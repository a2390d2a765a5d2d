//go:build faults

package function

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testenv"
)

const keys = 32

// checker follows records of the form KEY:ROUND. A record may repeat, but must never overtake another.
type checker struct {
	mu         sync.Mutex
	random     *rand.Rand
	next       [keys]int
	floor      int // rounds before it have been checkpointed
	repeats    int
	violations []string
}

func (c *checker) accept(batch []string) bool {
	time.Sleep(20 * time.Millisecond) // so that kills interrupt invocations
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.random.IntN(10) == 0 {
		return false
	}
	for _, record := range batch {
		var key, round int
		switch _, err := fmt.Sscanf(record, "%d:%d", &key, &round); {
		case err != nil || round > c.next[key] || round < c.floor:
			c.violations = append(c.violations, fmt.Sprintf("got %s, expected a round from %d to %d", record, c.floor, c.next[key]))
		case round < c.next[key]:
			c.repeats++
		default:
			c.next[key]++
		}
	}
	return true
}

func (c *checker) await(w *world, rounds int) {
	w.retry("wait for the function", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.violations) > 0 {
			w.t.Fatal(c.violations[0])
		}
		if slices.Min(c.next[:]) < rounds {
			return fmt.Errorf("the keys are at %v of %d rounds", c.next, rounds)
		}
		return nil
	})
}

func (w *world) putRound(round int) {
	var records []client.Record
	for key := range keys {
		records = append(records, client.Record{PartitionKey: strconv.Itoa(key), Data: fmt.Appendf(nil, "%d:%d", key, round)})
	}
	w.retry("put", func() error {
		results, err := w.PutBatch(w.ctx, source, records)
		for _, r := range results {
			if r.Err != nil {
				return r.Err
			}
		}
		return err
	})
}

func (w *world) reshard(target int) {
	w.retry("reshard", func() error {
		info, err := w.WaitActive(w.ctx, source)
		if err == nil && info.OpenShards != target {
			_, err = w.UpdateShardCount(w.ctx, source, target)
		}
		return err
	})
}

// checkpointed returns nil once a group has no lag. A deployment that was retried can leave an unused one.
func (w *world) checkpointed() error {
	groups, _, err := w.ListGroups(w.ctx, source, "", 100)
	for _, g := range groups {
		info, err := w.DescribeGroup(w.ctx, source, g.Name)
		if err == nil && !slices.ContainsFunc(info.Shards, func(s client.ConsumerGroupShard) bool { return s.LagRecords > 0 }) {
			return nil
		}
	}
	return errors.Join(err, errors.New("the checkpoints are behind"))
}

func TestOrderAndCheckpointsSurviveKills(t *testing.T) {
	w, c := start(t, 2), &checker{random: rand.New(rand.NewPCG(1, 2))}
	w.deploy(c.accept, "--batch-size", "25", "--parallelization", "2")
	rounds := 0
	put := func(n int) {
		for range n {
			w.putRound(rounds)
			rounds++
		}
	}
	kills := testenv.Size(2, 18)
	for i := range kills {
		put(60)
		w.reshard([]int{4, 3, 2}[i%3])
		c.await(w, rounds-55)
		victim := w.nodes[i%len(w.nodes)]
		if i%4 == 2 { // the node wakes up with leases that others have taken
			victim.Signal(syscall.SIGSTOP)
			put(20)
			c.await(w, rounds)
			victim.Signal(syscall.SIGCONT)
			put(20)
		}
		victim.Kill()
		if put(20); i%2 == 1 {
			c.await(w, rounds) // the other nodes must take over
		}
		victim.Start()
		victim.WaitReady()
	}
	c.await(w, rounds)
	w.retry("wait for checkpoints", w.checkpointed)

	for _, n := range w.nodes {
		n.Kill()
	}
	for _, n := range w.nodes {
		n.Start()
	}
	w.nodes[0].WaitReady()
	c.mu.Lock()
	c.floor = rounds
	t.Logf("%d records, %d kills, %d repeats", rounds*keys, kills, c.repeats)
	c.mu.Unlock()
	put(1)
	c.await(w, rounds)
}
