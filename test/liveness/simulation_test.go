package liveness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// A cluster has this long to serve again after one link or node has broken, and after any other pattern.
	singleFaultTime = 10 * time.Second
	anyFaultTime    = 20 * time.Second
	alarmTime       = 30 * time.Second
	deliveryTime    = time.Minute
	// callTime is how long a call may take once the cluster has adapted.
	callTime = 3 * time.Second

	// Of consecutive worlds, worldsOfThree share all 128 patterns of three nodes, and the rest have five nodes.
	worldsPerCycle = 48
	worldsOfThree  = 32
	worldPatterns  = 128 / worldsOfThree
)

// tally counts what happened in a world.
type tally = map[string]int

// TestSimulation puts each world's cluster through several patterns. Any 48 worlds in a row cover all 64
// patterns of one-way links among three nodes, for firewalls and for lost packets, and 64 random patterns
// among five nodes.
//
// RUNNEL_SIM_LIVENESS_WORLDS sets their number. Package seeded explains RUNNEL_SIM_SEED.
func TestSimulation(t *testing.T) {
	worlds := simcluster.EnvNumber(t, "RUNNEL_SIM_LIVENESS_WORLDS", testenv.Size(1, 6))
	total := tally{}
	for _, one := range seeded.Run(t, worlds, func(t *testing.T, seed uint64) func() (tally, error) {
		rng, n := rand.New(rand.NewPCG(seed, 0)), seed%worldsPerCycle
		var patterns []pattern
		for i := range uint64(worldPatterns) {
			if n%3 == 0 {
				patterns = append(patterns, randomPattern(5, rng))
			} else { // the odd factor permutes the patterns, so that few worlds have different kinds
				patterns = append(patterns, linkPattern(((n-n/3-1)*worldPatterns+i)*69%128, rng))
			}
		}
		counts, err := simulate(t, patterns[0].size, func(w *world) error {
			for _, p := range patterns {
				if err := w.endure(p); err != nil {
					return fmt.Errorf("%v: %w", p, err)
				}
			}
			return nil
		})
		return func() (tally, error) { return counts, err }
	}) {
		for name, n := range one {
			total[name] += n
		}
	}
	t.Log(total)
	if !t.Failed() && total["patterns"] >= 128 && (total["calls required through a relay"] == 0 || total["unready nodes"] == 0 || total["alarms"] == 0) {
		t.Error("the faults had too little effect to prove anything")
	}
}

// world is a cluster under a steady load.
type world struct {
	cluster
	ledger ledger
	counts tally
	voters map[uint32][]int // of each group, before the current pattern
}

// simulate runs a scenario on a new cluster, and then checks the stored records.
func simulate(t *testing.T, size int, scenario func(*world) error) (tally, error) {
	w := &world{counts: tally{}}
	err := w.form(size)
	if err == nil {
		err = w.createResources(t.Context())
	}
	if err == nil {
		err = w.recover()
	}
	if err == nil {
		stop := w.startLoad()
		err = scenario(w)
		stop()
	}
	if err == nil {
		err = w.recover()
	}
	if err == nil {
		err = w.ledger.audit(t.Context(), w.servers[0], w.counts)
	}
	if err = errors.Join(err, w.close()); err != nil {
		t.Logf("%s\n%v", w.log.String(), err)
	}
	return w.counts, err
}

// startLoad puts through every node to every shard, so that each fault meets puts in flight.
func (w *world) startLoad() (stop func()) {
	stopped := make(chan struct{})
	var writers sync.WaitGroup
	shards, _ := w.servers[0].Broker().Route(context.Background(), streamName)
	for _, s := range w.servers {
		for _, shard := range shards {
			writers.Go(func() {
				for {
					ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
					_ = w.ledger.put(ctx, s, shard) // the ledger keeps the outcome
					cancel()
					select {
					case <-time.After(time.Second):
					case <-stopped:
						return
					}
				}
			})
		}
	}
	return func() {
		close(stopped)
		writers.Wait()
	}
}

// endure freezes a pattern, checks what the cluster promises under it, and lets the cluster recover.
func (w *world) endure(p pattern) error {
	begun := time.Now()
	w.apply(p)
	if p.single() {
		time.Sleep(singleFaultTime)
	} else {
		time.Sleep(anyFaultTime)
	}
	for range 2 {
		served, err := w.checkCalls(p)
		if err = errors.Join(err, w.checkReadiness(p, served)); err != nil {
			return err
		}
	}
	if err := within(time.Until(begun.Add(alarmTime)), func() error { return w.checkAlarms(p) }); err != nil {
		return err
	}
	if slices.ContainsFunc(w.servers, func(s *server) bool { return w.guaranteed(p, w.index(s.ID()), allGroups) }) {
		if err := w.checkDelivery(); err != nil {
			return err
		}
	}
	w.counts["patterns"]++
	return w.recover()
}

// guaranteed reports whether a node must serve a group.
func (w *world) guaranteed(p pattern, node int, group uint32) bool {
	if group == allGroups {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(w.voters)), func(g uint32) bool { return !w.guaranteed(p, node, g) })
	}
	return p.covers(node, w.voters[raftlog.MetadataGroup]) && p.covers(node, w.voters[group])
}

// checkCalls makes every call through every node, once. It returns the groups that each node has served.
func (w *world) checkCalls(p pattern) (served []map[uint32]bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	operations, leaders := w.operations(ctx), w.leaders()
	var mu sync.Mutex
	var calls sync.WaitGroup
	served = make([]map[uint32]bool, p.size)
	for i, s := range w.servers {
		served[i] = map[uint32]bool{}
		for group := range uint32(len(w.voters)) {
			calls.Go(func() {
				if w.findsLeader(ctx, p, i, group) {
					mu.Lock()
					defer mu.Unlock()
					served[i][group] = true
				}
			})
		}
		for _, op := range operations {
			calls.Go(func() {
				failure := op.call(ctx, s)
				mu.Lock()
				defer mu.Unlock()
				if !w.guaranteed(p, i, op.group) {
					return
				}
				w.counts["calls required"]++
				if leader, ok := leaders[op.group]; ok && !p.calls(i, leader) {
					w.counts["calls required through a relay"]++
				}
				if failure != nil {
					err = errors.Join(err, fmt.Errorf("the %s through node %d has failed, with leaders %v: %w", op.name, i, leaders, failure))
				}
			})
		}
	}
	calls.Wait()
	return served, err
}

// checkReadiness checks that a node is unready only if another serves strictly more, and that a load
// balancer finds no node which fails calls while another is guaranteed to serve everything.
func (w *world) checkReadiness(p pattern, served []map[uint32]bool) error {
	for i := range w.servers {
		reason, outdone, complete := w.unready(i), false, false
		for other := range w.servers {
			covered := !slices.ContainsFunc(slices.Collect(maps.Keys(served[i])), func(g uint32) bool { return !served[other][g] })
			outdone = outdone || covered && len(served[other]) > len(served[i])
			complete = complete || w.guaranteed(p, other, allGroups)
		}
		switch {
		case !p.mayElect(w.voters[raftlog.MetadataGroup]):
			if reason == "" {
				return fmt.Errorf("node %d is ready without a metadata quorum", i)
			}
		case reason == "" && outdone && complete:
			return fmt.Errorf("node %d is ready, but the nodes serve %v", i, served)
		case reason != "" && !outdone && served[i][raftlog.MetadataGroup]:
			return fmt.Errorf("node %d is not ready, but the nodes serve %v: %s", i, served, reason)
		case reason != "":
			w.counts["unready nodes"]++
		}
	}
	return nil
}

// checkAlarms checks that each node names exactly its broken links. It need not name a node of which it
// can get no sign of life.
func (w *world) checkAlarms(p pattern) error {
	alarms := 0
	for _, link := range p.pairs() {
		from, to := w.servers[link[0]], w.servers[link[1]]
		text := fmt.Sprintf("node %s cannot reach node %s on port %d", from.ID(), to.ID(), peerPort)
		raised := slices.ContainsFunc(from.alarms(health.PeerLink), func(message string) bool { return strings.Contains(message, text) })
		broken := !p.calls(link[0], link[1])
		if raised && !broken || !raised && broken && (p.reaches(link[0], link[1]) || p.reaches(link[1], link[0])) {
			return fmt.Errorf("the link from node %d to %d is broken: %v; the alarms are %q", link[0], link[1], broken, from.alarms(health.PeerLink))
		}
		if raised {
			alarms++
		}
	}
	w.counts["alarms"] += alarms
	return nil
}

// checkDelivery waits until the records that have been acknowledged so far are in the bucket.
func (w *world) checkDelivery() error {
	due := w.ledger.acknowledged()
	return within(deliveryTime, func() error {
		if due = slices.DeleteFunc(due, w.bucket.has); len(due) > 0 {
			return fmt.Errorf("%d records are not delivered, such as %q", len(due), due[0])
		}
		return nil
	})
}

// recover ends all faults, and waits until the cluster is healthy and has no changes planned.
func (w *world) recover() error {
	healthy := pattern{size: len(w.servers)}
	w.apply(healthy)
	return within(2*time.Minute, func() error {
		status, err := w.servers[0].Broker().ClusterStatus(context.Background())
		if err != nil || status.Stale || len(status.Todo) > 0 {
			return fmt.Errorf("the cluster has not settled: %q, %w", status.Todo, err)
		}
		w.voters = map[uint32][]int{}
		for _, g := range status.Groups {
			for _, m := range g.Members {
				if m.Voter {
					w.voters[g.ID] = append(w.voters[g.ID], w.index(m.Node))
				}
			}
			if n := len(w.voters[g.ID]); n != len(g.Members) || n != 3 && n != len(w.servers) {
				return fmt.Errorf("group %d has the members %v", g.ID, g.Members)
			}
		}
		for i, s := range w.servers {
			if reason := w.unready(i); reason != "" || s.Broker().Cluster().Links().View().Partial() {
				return fmt.Errorf("node %d has not recovered: %s", i, reason)
			}
		}
		_, err = w.checkCalls(healthy)
		return errors.Join(err, w.checkAlarms(healthy))
	})
}

// within repeats check until it returns nil, and returns its last error after the limit.
func within(limit time.Duration, check func() error) error {
	for deadline := time.Now().Add(limit); ; time.Sleep(time.Second) {
		if err := check(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
