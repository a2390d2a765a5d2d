package kv

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/stream"
)

// Each world goes through this many network partitions, with a power cut in every second one.
const simPartitions = 10

// TestSimulation runs three nodes through network partitions and power cuts in simulated time, while
// clients use the store, a group is added, its partitions move,
// streams are resharded, replicas are rebuilt, and the relay loses responses
// and is down for an hour. It checks that the history is linearizable, that each event is in its
// stream once and in order, and that the replicas end up equal.
//
// RUNNEL_SIM_PARTITIONS and RUNNEL_SIM_POWER_CUTS set the minimum numbers of faults. Package seeded
// explains RUNNEL_SIM_SEED.
func TestSimulation(t *testing.T) {
	testenv.SlowUnderRace(t)
	partitions := max(simcluster.EnvNumber(t, "RUNNEL_SIM_PARTITIONS", simPartitions), 2*simcluster.EnvNumber(t, "RUNNEL_SIM_POWER_CUTS", 0))
	tallies := seeded.Run(t, (partitions+simPartitions-1)/simPartitions, func(world *testing.T, seed uint64) func() (tally, error) {
		if t.Failed() { // one failing seed is enough
			return func() (tally, error) { return nil, nil }
		}
		return simulate(world, seed)
	})
	total := tally{}
	for _, one := range tallies {
		for name, n := range one {
			total[name] += n
		}
	}
	t.Log(total)
	// A run in which little happened proves nothing. Rare events are required of long runs only.
	worlds := len(tallies)
	for name, least := range (tally{
		"applied": 40 * worlds, "failed conditions": 20 * worlds, "reads": 40 * worlds, "events": 40 * worlds,
		"harmful partitions": simPartitions * worlds / 2, "unknown outcomes": worlds / 2, "searches": worlds / 2,
		"reshards": worlds / 2, "snapshots": worlds / 4, "rebuilds": worlds / 8, "moves": 3 * worlds,
	}) {
		if total[name] < least && !t.Failed() {
			t.Errorf("%d worlds had only %d %s, want at least %d", worlds, total[name], name, least)
		}
	}
}

// tally counts what happened in a world.
type tally map[string]int

type simulation struct {
	*world

	rng     *rand.Rand // of the goroutine that causes the faults
	history history
	running context.Context // ends when the load is to stop
	load    sync.WaitGroup

	harmful                   int
	reshards, rebuilds, moves atomic.Int64
}

func simulate(t *testing.T, seed uint64) (judge func() (tally, error)) {
	s := &simulation{rng: rand.New(rand.NewPCG(seed, 1)), world: &world{size: 3, kv: Config{groups: 2}}}
	switch s.rng.IntN(3) { // in two worlds of three, a replica that was away needs a snapshot
	case 0:
		s.truncation = raftlog.Truncation{Trailing: 20, Threshold: 40, Interval: time.Second, Grace: 2 * time.Second}
	case 1:
		s.kv.logBytes, s.truncation.Grace = 4<<10, 2*time.Second
	}
	err := errors.Join(s.run(seed), s.Failure())
	s.Close()
	if err != nil {
		t.Log(s.Log())
	}
	return func() (tally, error) {
		counts := tally{
			"harmful partitions": s.harmful, "searches": int(s.searches.Load()), "snapshots": int(s.Snapshots.Load()),
			"reshards": int(s.reshards.Load()), "rebuilds": int(s.rebuilds.Load()), "moves": int(s.moves.Load()),
		}
		if err != nil {
			return counts, err
		}
		return counts, s.history.check(counts)
	}
}

func (s *simulation) run(seed uint64) error {
	if err := s.form(seed); err != nil {
		return err
	}
	// The other stream appears amid the faults, so its first events have to wait.
	if err := s.createStream(simStreams[0], 2); err != nil {
		return err
	}
	s.Net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond, Loss: 0.0005})
	var stop context.CancelFunc
	s.running, stop = context.WithCancel(context.Background())
	s.interceptPuts(s.unreliablePuts())
	for range 6 {
		c := &simClient{s: s, rng: simcluster.Fork(s.rng), seen: map[Partition]*[simKeys]uint64{}}
		s.load.Go(c.run)
	}
	operator := simcluster.Fork(s.rng)
	s.load.Go(func() { s.operate(operator) })
	for range 2 {
		rng := simcluster.Fork(s.rng)
		s.load.Go(func() { s.moveSlots(rng) })
	}
	err := s.causeFaults()
	stop()
	s.load.Wait()
	if err != nil {
		return err
	}
	s.interceptPuts(nil)
	time.Sleep(10 * time.Second) // transactions with unknown outcomes are then applied or lost for good
	return errors.Join(s.history.collect(s.world), eventually("drop the spare copies", s.noSpareCopies), eventually("compare the replicas", s.compareReplicas))
}

// unreliablePuts throttles some of the relay's puts and loses the responses to others.
func (s *simulation) unreliablePuts() func(put func() error) error {
	var mu sync.Mutex
	rng := simcluster.Fork(s.rng)
	return func(put func() error) error {
		mu.Lock()
		roll := rng.IntN(10)
		mu.Unlock()
		switch roll {
		case 0:
			return stream.Errorf(stream.CodeThroughputExceeded, "rate exceeded")
		case 1, 2:
			return loseResponse(put)
		}
		return put()
	}
}

// anyProcess returns a running process, or nil if the chosen node is down.
func (s *simulation) anyProcess(rng *rand.Rand) *process {
	if p := s.Any(rng); p != nil {
		return p.App.(*process)
	}
	return nil
}

// operate reshards streams and rebuilds key-value replicas. Amid the faults, many attempts fail.
func (s *simulation) operate(rng *rand.Rand) {
	for ; s.running.Err() == nil; time.Sleep(simcluster.UpTo(rng, 4*time.Second)) {
		p := s.anyProcess(rng)
		if p == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(s.running, 5*time.Second)
		if rng.IntN(4) == 0 {
			change := broker.Change{Op: broker.ChangeRebuild, Node: s.Nodes[rng.IntN(s.size)].ID, Group: 2 + rng.Uint32N(2)}
			if p.Broker.Change(ctx, change) == nil {
				s.rebuilds.Add(1)
			}
		} else if _, err := p.Broker.UpdateShardCount(ctx, simStreams[rng.IntN(len(simStreams))], 1+rng.IntN(4)); err == nil {
			s.reshards.Add(1)
		}
		cancel()
	}
}

// moveSlots moves partitions at random, in competition with the cluster's own mover.
func (s *simulation) moveSlots(rng *rand.Rand) {
	for ; s.running.Err() == nil; time.Sleep(simcluster.UpTo(rng, time.Second)) {
		p := s.anyProcess(rng)
		if p == nil || !p.InUse() || !p.cluster.LeadsMetadata() {
			continue
		}
		name, groups := simPartitionNames[rng.IntN(len(simPartitionNames))], p.cluster.Groups(kindID)
		to := slots.Route{Slot: rowform.SlotOf(name), Group: groups[rng.IntN(len(groups))]}
		if to.Group != p.groupOf(name) && p.cluster.Topology().Complete(to.Group) && p.mover.Move(s.running, to) == nil {
			s.moves.Add(1)
		}
	}
}

func (s *simulation) causeFaults() error {
	outageAt := 3 + s.rng.IntN(simPartitions-3)
	for i := range simPartitions {
		time.Sleep(simcluster.UpTo(s.rng, 3*time.Second))
		harmed := s.Net.Harmed()
		s.CutLinks(s.rng)
		time.Sleep(simcluster.UpTo(s.rng, 4*time.Second))
		var err error
		if i%2 == 1 {
			err = s.Restart(s.rng, simcluster.CutPower, i == 5)
		}
		if s.Net.Harmed() > harmed {
			s.harmful++
		}
		s.Net.Heal()
		if err == nil && i == 2 {
			err = s.createStream(simStreams[1], 1)
		}
		if err == nil && i == outageAt {
			err = s.relayOutage()
		}
		if err := errors.Join(err, s.Failure()); err != nil {
			return err
		}
	}
	// Losses end too: a lost piece of a snapshot is sent again only after 30 s, which would look like a stuck replica.
	s.Net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond})
	time.Sleep(5 * time.Second)
	return nil
}

// relayOutage leaves batches stored but unacknowledged until the shards have forgotten them.
func (s *simulation) relayOutage() error {
	s.interceptPuts(loseResponse)
	time.Sleep(5 * time.Second)
	s.interceptPuts(loseRequest)
	defer s.interceptPuts(s.unreliablePuts())
	return s.skipAnHour()
}

// compareReplicas returns an error unless all nodes have the same rows in each key-value group.
func (w *world) compareReplicas(context.Context) error {
	for _, group := range w.at(0).cluster.Groups(kindID) {
		var first []string
		for i := range w.Nodes {
			var rows []string
			err := newMachine(group, nil).Export(w.at(i).Disk, func(k, v []byte) error {
				rows = append(rows, string(k), string(v))
				return nil
			})
			if i == 0 {
				first = rows
			}
			if err != nil || !slices.Equal(rows, first) {
				return errors.Join(err, fmt.Errorf("nodes 0 and %d differ in group %d, with %d and %d rows", i, group, len(first)/2, len(rows)/2))
			}
		}
	}
	return nil
}
