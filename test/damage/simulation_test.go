package damage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// TestSimulation checks the promise: while a majority of a group is reachable with its Raft state intact,
// and each record has one good copy, no reader gets an error and no writer is stopped.
//
// In each round all three nodes get damaged records. One of them, the victim, also gets damage anywhere
// else, and is killed or replaced.
func TestSimulation(t *testing.T) {
	t.Parallel()
	first := testenv.Seed(t)
	for i := range simcluster.EnvNumber(t, "RUNNEL_DAMAGE_SEEDS", testenv.Size(3, 60)) {
		seed := first + uint64(i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, 3, []layout{rows, packs, journal}[seed%3], nil, func(c *cluster) {
				rng := rand.New(rand.NewPCG(seed, 0))
				c.put(1500)
				if rng.IntN(3) > 0 {
					c.upgrade()
					c.putItems()
				}
				for range 3 {
					c.put(300)
					c.restart(nil)
					c.round(rng)
				}
				c.compareReplicas()
				c.inspect()
			})
		})
	}
}

func (c *cluster) round(rng *rand.Rand) {
	victim := c.nodes[rng.IntN(3)]
	survivors := c.others(victim)
	damaged := map[string]*member{}
	for range 2 + rng.IntN(6) {
		c.damageRecord(rng, survivors[rng.IntN(2)], damaged)
		c.damageRecord(rng, victim, map[string]*member{})
	}
	stop := c.load(survivors[0], survivors[1])
	defer stop()
	time.Sleep(simcluster.UpTo(rng, time.Second))
	if rng.IntN(2) == 0 {
		c.eventually("a reshard", func() error {
			_, err := survivors[0].broker().UpdateShardCount(c.t.Context(), "s", 2+rng.IntN(3))
			return err
		})
	}
	c.moveShards(rng, survivors[0])
	victim.kill(rng, rng.IntN(101))
	if rng.IntN(3) == 0 {
		c.replace(victim)
	} else {
		files := slices.Concat(victim.files(".sst"), victim.files(".log"), victim.files("MANIFEST-"))
		for range rng.IntN(3) {
			p := files[rng.IntN(len(files))]
			p.at = rng.IntN(len(p.content))
			victim.inflict(faults[rng.IntN(len(faults))], p)
		}
		time.Sleep(simcluster.UpTo(rng, 5*time.Second))
		c.start(victim)
	}
	c.verifyWhole()
}

var markers = regexp.MustCompile(`<record \d+>`)

// damageRecord inflicts a fault at a random record, unless it may hit one that another member has lost.
func (c *cluster) damageRecord(rng *rand.Rand, m *member, damaged map[string]*member) {
	f := []fault{flip, flip, flip, sector, sector, lostFile}[rng.IntN(6)]
	for _, p := range m.find(marker(rng.IntN(c.next))) {
		p.at += 100
		reach := map[fault]int{flip: 200, sector: 5 << 10, lostFile: len(p.content)}[f]
		if strings.HasSuffix(p.path, ".sst") {
			reach += 64 << 10 // a table is checked by blocks, and its index is at its end
			if len(p.content)-p.at < 5<<10 {
				reach = len(p.content)
			}
		}
		hit := markers.FindAllString(string(p.content[max(0, p.at-reach):min(len(p.content), p.at+reach)]), -1)
		if slices.ContainsFunc(hit, func(record string) bool { return damaged[record] != nil && damaged[record] != m }) {
			continue
		}
		for _, record := range hit {
			damaged[record] = m
		}
		m.inflict(f, p)
	}
}

// load writes through one node and reads through another until stop is called.
func (c *cluster) load(writer, reader *member) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var all sync.WaitGroup
	repeat := func(every time.Duration, f func()) {
		all.Go(func() {
			for ctx.Err() == nil && !c.t.Failed() {
				f()
				time.Sleep(every)
			}
		})
	}
	writes, reads, stored := writer.broker(), reader.broker(), time.Now()
	repeat(400*time.Millisecond, func() {
		// A put that a dying leader has received has an unknown outcome.
		err := c.putBatch(c.t.Context(), writes)
		if err != nil && stream.CodeOf(err) != stream.CodeUnknownOutcome || time.Since(stored) > 10*time.Second {
			c.t.Errorf("%v after the last put: %v", time.Since(stored), err)
		}
		if err == nil {
			stored = time.Now()
		}
	})
	time.Sleep(time.Millisecond)
	repeat(1500*time.Millisecond, func() {
		if missing, err := c.read(reads); err != nil || len(missing) > 0 {
			c.t.Errorf("at %v, a reader misses %d records: %v", time.Now(), len(missing), err)
		}
	})
	return func() {
		cancel()
		all.Wait()
	}
}
