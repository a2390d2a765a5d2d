package raftlog_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

var (
	simNodes  = []string{"a", "b", "c"}
	simGroups = []raftlog.GroupID{0, 7}
)

// What one cluster goes through before it is checked and thrown away.
const (
	partitionsPerWorld = 20
	cutsPerWorld       = 10
)

// TestSimulation runs clusters of three nodes through partitions, power cuts and
// restarts of groups, in simulated time. RUNNEL_SIM_PARTITIONS says how many
// partitions. Package seeded says what RUNNEL_SIM_SEED repeats.
func TestSimulation(t *testing.T) {
	testenv.SlowUnderRace(t)
	partitions := testenv.Size(20, 60)
	if s := os.Getenv("RUNNEL_SIM_PARTITIONS"); s != "" {
		n, err := strconv.Atoi(s)
		if err != nil {
			t.Fatal(err)
		}
		partitions = n
	}
	var total tally
	for _, y := range seeded.Run(t, (partitions+partitionsPerWorld-1)/partitionsPerWorld, judgedWorld) {
		total.add(y)
	}
	t.Logf("%+v", total)
	total.check(t)
}

func judgedWorld(t *testing.T, seed uint64) func() (tally, error) {
	got, err := runWorld(t, seed, func(fs storage.FS) storage.FS { return fs })
	return func() (tally, error) { return got, err }
}

// TestSimulationNoticesALie proves that TestSimulation would notice a sync that
// was left out: the same on disks that do not sync the log.
func TestSimulationNoticesALie(t *testing.T) {
	testenv.SlowUnderRace(t)
	lie := func(fs storage.FS) storage.FS {
		return faultfs.DropSyncsOf(fs, func(path string) bool { return strings.HasSuffix(path, ".log") })
	}
	for seed := range uint64(10) {
		var err error
		synctest.Test(t, func(t *testing.T) { _, err = runWorld(t, seed, lie) })
		if err != nil {
			t.Logf("seed %d: noticed: %v", seed, err)
			return
		}
	}
	t.Error("disks that do not sync the log have passed")
}

// tally counts what a run has done.
type tally struct {
	Partitions, Cuts, AllCuts, Restarts, Transfers int
	Effective                                      int // of those
	Installs, Cutting                              int // of snapshots; worlds that need them
	Acknowledged, Verified                         int
}

func (y *tally) add(o tally) {
	y.Partitions += o.Partitions
	y.Cuts += o.Cuts
	y.AllCuts += o.AllCuts
	y.Restarts += o.Restarts
	y.Transfers += o.Transfers
	y.Effective += o.Effective
	y.Installs += o.Installs
	y.Cutting += o.Cutting
	y.Acknowledged += o.Acknowledged
	y.Verified += o.Verified
}

// check fails a run that proves nothing.
func (y *tally) check(t *testing.T) {
	faults := y.Partitions + y.Cuts + y.AllCuts + y.Restarts
	if 10*y.Effective < 9*faults {
		t.Errorf("only %d of %d faults took effect", y.Effective, faults)
	}
	if y.Installs < y.Cutting {
		t.Errorf("only %d snapshots were installed in %d clusters", y.Installs, y.Cutting)
	}
	if y.Acknowledged < 20*faults || y.Verified < faults {
		t.Errorf("only %d entries were acknowledged and %d reads verified amid %d faults", y.Acknowledged, y.Verified, faults)
	}
}

// world is a cluster, its network and what has happened.
type world struct {
	t        *testing.T
	rng      *rand.Rand // of the goroutine that makes the faults
	net      *simnet.Net
	nodes    []*simNode
	register *register
	disk     func(storage.FS) storage.FS // what is between a node and its disk
	fresh    bool                        // the groups do not exist yet

	truncation raftlog.Truncation
	tally      tally

	mu    sync.Mutex
	seeds *rand.Rand
	tombs sync.WaitGroup // lives that are being closed
}

func runWorld(t *testing.T, seed uint64, disk func(storage.FS) storage.FS) (tally, error) {
	w := &world{
		t: t, rng: rand.New(rand.NewPCG(seed, 1)), seeds: rand.New(rand.NewPCG(seed, 2)),
		register: newRegister(simGroups), disk: disk,
	}
	if w.rng.IntN(2) == 0 { // who was away for long gets a snapshot
		w.truncation = raftlog.Truncation{Trailing: 10, Threshold: 20, Interval: time.Second, Grace: 2 * time.Second}
		w.tally.Cutting++
	}
	w.net = simnet.New(rand.New(rand.NewPCG(seed, 3)))
	w.net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond, Loss: 0.001})
	for _, id := range simNodes {
		w.nodes = append(w.nodes, &simNode{w: w, id: id, disk: storage.NewCrashableMem()})
	}
	defer w.close()
	err := w.found()
	if err == nil {
		err = w.faults()
	}
	if err == nil {
		err = w.settle()
	}
	w.tally.Installs = int(w.register.installs.Load())
	w.tally.Acknowledged, w.tally.Verified = w.register.acks, w.register.reads
	return w.tally, errors.Join(w.register.errors(), err)
}

// rand is a source of chances of its own.
func (w *world) rand() *rand.Rand {
	w.mu.Lock()
	defer w.mu.Unlock()
	return rand.New(rand.NewPCG(w.seeds.Uint64(), 0))
}

// between is a time of day of the simulation.
func (w *world) between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(w.rng.Int64N(int64(hi-lo)))
}

// found makes the cluster: groups of one voter, to which the others come.
func (w *world) found() error {
	w.fresh = true
	for _, n := range w.nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	w.fresh = false
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, id := range simGroups {
		g := w.nodes[0].life.groups[id].get()
		if err := g.Ready(ctx); err != nil {
			return err
		}
		for _, n := range w.nodes[1:] {
			if err := errors.Join(g.AddLearner(ctx, n.id, 0), g.Promote(ctx, n.id, 0)); err != nil {
				return err
			}
		}
	}
	return nil
}

// faults makes all faults of the world, one after the other and into each other.
func (w *world) faults() error {
	for i := range partitionsPerWorld {
		time.Sleep(w.between(0, 2*time.Second))
		before := w.net.Harmed()
		w.cutLinks()
		w.tally.Partitions++
		time.Sleep(w.between(50*time.Millisecond, 3*time.Second))
		if i%2 == 0 && i/2 < cutsPerWorld {
			if err := w.cutPower(i/2%5 == 4); err != nil {
				return err
			}
		}
		if w.rng.IntN(4) == 0 {
			if err := w.restartGroup(); err != nil {
				return err
			}
		}
		time.Sleep(w.between(0, 2*time.Second))
		if w.net.Harmed() > before {
			w.tally.Effective++
		}
		w.net.Heal()
		if w.rng.IntN(4) == 0 {
			w.transfer()
		}
		if err := w.register.errors(); err != nil {
			return err
		}
	}
	return nil
}

// cutLinks makes a partition of some kind.
func (w *world) cutLinks() {
	state := []simnet.State{simnet.Refused, simnet.Silent, simnet.Held}[w.rng.IntN(3)]
	order := w.rng.Perm(len(simNodes))
	a, b, c := simNodes[order[0]], simNodes[order[1]], simNodes[order[2]]
	if l := w.leader(); l != "" && w.rng.IntN(2) == 0 {
		for a != l {
			a, b, c = b, c, a
		}
	}
	switch w.rng.IntN(5) {
	case 0:
		w.net.Isolate(a, state)
	case 1: // one way
		w.net.Link(a, b, state)
		w.net.Link(a, c, state)
	case 2: // the other way
		w.net.Link(b, a, state)
		w.net.Link(c, a, state)
	case 3: // two that do not hear each other, and one that hears both
		w.net.Partition(state, []string{a}, []string{b})
	case 4:
		w.net.Partition(state, []string{a}, []string{b}, []string{c})
	}
}

// leader is a node that leads some group, "" if there is none.
func (w *world) leader() string {
	for _, i := range w.rng.Perm(len(w.nodes)) {
		n := w.nodes[i]
		for _, id := range simGroups {
			if leads, _ := n.life.groups[id].get().Leadership(); leads {
				return n.id
			}
		}
	}
	return ""
}

// cutPower takes the power from one node or all, at once or amid an operation of
// a disk, and has them start again.
func (w *world) cutPower(all bool) error {
	victims := []*simNode{w.nodes[w.rng.IntN(len(w.nodes))]}
	if l := w.leader(); l != "" && w.rng.IntN(2) == 0 {
		victims = []*simNode{w.nodes[l[0]-'a']}
	}
	first := victims[0]
	if all {
		victims = w.nodes
	}
	cut := make(chan struct{})
	var once sync.Once
	pull := func() { once.Do(func() { w.pull(victims); close(cut) }) }
	if w.rng.IntN(3) > 0 {
		first.life.amid.Store(&pull)
		first.life.ops.Store(1 + w.rng.Int64N(60))
		late := time.NewTimer(2 * time.Second)
		select {
		case <-cut:
		case <-late.C:
		}
		late.Stop()
	}
	pull()
	if all {
		w.tally.AllCuts++
	} else {
		w.tally.Cuts++
	}
	for _, n := range victims {
		w.bury(n.life)
	}
	time.Sleep(w.between(0, 3*time.Second))
	for _, n := range victims {
		if err := n.start(); err != nil {
			return fmt.Errorf("%s does not start: %w", n.id, err)
		}
	}
	w.tally.Effective++
	return nil
}

// pull ends lives. Nothing that they say from now on is heard, before the first
// disk is copied as it is left.
func (w *world) pull(victims []*simNode) {
	w.register.mu.Lock()
	for _, n := range victims {
		n.life.dead = true
	}
	w.register.mu.Unlock()
	for _, n := range victims {
		_ = n.life.net.Close()
	}
	rng := w.rand()
	for _, n := range victims {
		n.disk = n.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
	}
}

func (w *world) bury(v *simLife) { w.tombs.Go(v.end) }

// restartGroup closes a group of a node and opens it again, as a supervisor does.
func (w *world) restartGroup() error {
	v := w.nodes[w.rng.IntN(len(w.nodes))].life
	id := simGroups[w.rng.IntN(len(simGroups))]
	g := v.groups[id]
	if err := g.get().Close(context.Background()); err != nil {
		return err
	}
	w.tally.Restarts++
	w.tally.Effective++
	return v.open(id, g)
}

// transfer asks a leader to hand over, which may fail.
func (w *world) transfer() {
	for _, n := range w.nodes {
		for _, id := range simGroups {
			g := n.life.groups[id].get()
			if leads, _ := g.Leadership(); leads {
				w.tally.Transfers++
				ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
				_ = g.Transfer(ctx, cmp.Or(simNodes[w.rng.IntN(3)], ""))
				cancel()
				return
			}
		}
	}
}

// settle lets the cluster heal and compares what the nodes have.
func (w *world) settle() error {
	w.net.Heal()
	// Losses end too: a lost piece of a snapshot is sent again only after 30 s, which would look like a stuck replica.
	w.net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond})
	time.Sleep(20 * time.Second)
	before := map[raftlog.GroupID]uint64{}
	for _, id := range simGroups {
		before[id] = w.register.acked(id)
	}
	time.Sleep(10 * time.Second)
	for _, n := range w.nodes {
		n.life.stop()
		n.life.load.Wait()
	}
	for _, id := range simGroups {
		if w.register.acked(id) == before[id] {
			return fmt.Errorf("group %d does not take entries any more", id)
		}
		if err := w.compare(id); err != nil {
			return err
		}
	}
	return nil
}

// compare waits until all replicas have applied the same entries. The library waits up
// to ten seconds before it sends a state again that could not be sent.
func (w *world) compare(id raftlog.GroupID) error {
	var seen [3]uint64
	for range 300 {
		for i, n := range w.nodes {
			seen[i], _ = n.life.groups[id].state().seen()
		}
		if seen[0] == seen[1] && seen[1] == seen[2] && seen[0] >= w.register.acked(id) {
			for _, n := range w.nodes {
				w.register.settled(n.life, id, seen[0])
			}
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	for _, n := range w.nodes {
		w.t.Logf("%s: %+v", n.id, n.life.groups[id].get().Status())
	}
	return fmt.Errorf("group %d: replicas have applied %v, acknowledged is %d", id, seen, w.register.acked(id))
}

func (w *world) close() {
	for _, n := range w.nodes {
		if n.life != nil {
			w.bury(n.life)
		}
	}
	w.tombs.Wait()
	w.net.Close()
}
