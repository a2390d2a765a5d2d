package nodetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// TestSimulation mirrors a stream between two clusters of three nodes while it is written and resharded.
// Each world has every fault once, and one more during its planned promotion. Every third world reads
// through the Kinesis API, and the others then reverse the mirror and switch back, with a fault in each step.
// Every second promotes the stream alone, leaving another in the mirror. A single world, as in the quick tests,
// has only some of the faults.
//
// RUNNEL_SIM_MIRROR_WORLDS sets the number of worlds. Package seeded explains RUNNEL_SIM_SEED.
func TestSimulation(t *testing.T) {
	worlds := simcluster.EnvNumber(t, "RUNNEL_SIM_MIRROR_WORLDS", testenv.Size(1, 9))
	tallies := seeded.Run(t, worlds, func(t *testing.T, seed uint64) func() (simTally, error) {
		defer func() {
			if t.Failed() {
				t.Logf("RUNNEL_SIM_SEED=%d", seed)
			}
		}()
		s := &simulation{world: newWorld(t, seed), overKinesis: seed%3 == 0, alone: seed%2 == 0, acknowledged: map[string]stream.Sequence{}}
		s.run(worlds == 1)
		tally, err := s.judge("m")
		if err == nil && !s.overKinesis {
			s.switchBack()
			tally, err = s.judge("back")
		}
		return func() (simTally, error) { return tally, err }
	})
	t.Log(tallies)
	if len(tallies) > 1 && !slices.ContainsFunc(tallies, func(one simTally) bool { return one.Shards > 10 }) {
		t.Error("no world has resharded much under faults")
	}
}

type simTally struct{ Records, Shards int }

const simStream, simOther = "orders", "other"

type simulation struct {
	*world
	source, target *site
	overKinesis    bool
	alone          bool
	acknowledged   map[string]stream.Sequence // by data; only the producer uses it until it has returned
	batch          int                        // likewise
}

func (s *simulation) run(short bool) {
	if s.source = s.site(3); s.overKinesis {
		s.target = s.site(3, blockGRPC)
	} else {
		s.target = s.site(3)
	}
	s.source.createStream(simStream, 2)
	s.source.createStream(simOther, 1)
	s.source.put(simStream, 20)
	s.source.rescale(simStream, 4)
	stop := s.startUsers()
	defer stop()
	time.Sleep(3 * time.Second)
	s.check(s.target.tryMirror("m", &runnelv1.MirrorSpec{From: s.source.httpURL(), Streams: []string{simStream, simOther}}))

	faults := s.faults()
	order := s.rng.Perm(len(faults))
	if short {
		order = order[:3]
	}
	for _, i := range order {
		s.suffer(faults[i])
	}
	if s.overKinesis {
		stop()
	}
	s.await("the promotion begins", func() error {
		if s.alone {
			return s.target.beginPromotionOf("m", false, simStream)
		}
		return s.target.beginPromotion("m", false)
	})
	if !s.overKinesis {
		s.source.awaitRole(simStream, mirror.Stopped)
	}
	s.wait(600 * time.Millisecond)
	s.suffer(faults[s.rng.IntN(len(faults))])
	s.target.awaitStreamState("m", simStream, statePromoted)
	time.Sleep(time.Second) // in which the source must go on rejecting the producer
}

// startUsers writes to the source and reshards it until stop is called.
func (s *simulation) startUsers() (stop func()) {
	var users sync.WaitGroup
	ctx, cancel := context.WithCancel(s.ctx)
	for _, user := range []func(context.Context, *rand.Rand){s.produce, s.reshard} {
		rng := simcluster.Fork(s.rng)
		users.Go(func() { user(ctx, rng) })
	}
	return func() {
		cancel()
		users.Wait()
	}
}

// switchBack makes the old primary follow the new one, and promotes it again.
func (s *simulation) switchBack() {
	s.source, s.target, s.alone = s.target, s.source, false
	defer s.startUsers()()
	faults, id := s.faults(), s.target.broker().Incarnation(simStream)
	reverse := func() error {
		ctx, cancel := context.WithTimeout(s.ctx, 20*time.Second)
		defer cancel()
		return errOf(s.target.reverseSome(ctx, s.source, "back", simStream))
	}
	var interrupted sync.WaitGroup
	interrupted.Go(func() { _ = reverse() }) // it is repeated below
	s.wait(300 * time.Millisecond)
	s.suffer(faults[s.rng.IntN(len(faults))])
	interrupted.Wait()
	s.await("the mirror is reversed", reverse)
	s.suffer(faults[s.rng.IntN(len(faults))])
	s.await("the promotion begins", func() error { return s.target.beginPromotion("back", false) })
	s.source.awaitRole(simStream, mirror.Stopped)
	s.wait(600 * time.Millisecond)
	s.suffer(faults[s.rng.IntN(len(faults))])
	s.target.awaitState("back", statePromoted)
	if s.target.broker().Incarnation(simStream) != id {
		s.t.Error("the old primary's stream has been replaced")
	}
	time.Sleep(time.Second)
}

func (s *simulation) wait(most time.Duration) { time.Sleep(time.Duration(s.rng.Int64N(int64(most)))) }

type simFault struct {
	name  string
	begin func()
}

func (s *simulation) faults() []simFault {
	pick := func(of *site) *server { return of.servers[s.rng.IntN(len(of.servers))] }
	// The node still reaches the other site, so a deposed copier keeps reading, or a deposed leader serving.
	isolate := func(of *site) {
		one := pick(of)
		for _, other := range of.servers {
			if other != one {
				s.fabric.Set(one.host, other.host, testnet.Silent)
				s.fabric.Set(other.host, one.host, testnet.Silent)
			}
		}
	}
	return []simFault{
		{"kill a node of the source", func() { pick(s.source).kill() }},
		{"kill a node of the target", func() { pick(s.target).kill() }},
		{"kill the source", s.source.kill},
		{"kill the target", s.target.kill},
		{"isolate a node of the source", func() { isolate(s.source) }},
		{"isolate a node of the target", func() { isolate(s.target) }},
		{"silence the link", func() { s.link(s.source, s.target, testnet.Silent) }},
		{"reset the link", func() { s.link(s.source, s.target, testnet.Rejecting) }},
	}
}

func (s *simulation) suffer(f simFault) {
	s.logger.Info("mirror simulation: " + f.name)
	f.begin()
	s.wait(6 * time.Second)
	s.fabric.Heal()
	s.source.start()
	s.target.start()
	s.wait(5 * time.Second)
}

func (s *simulation) produce(ctx context.Context, rng *rand.Rand) {
	for ; retry.Sleep(ctx, time.Duration(rng.IntN(300))*time.Millisecond); s.batch++ {
		records := make([]client.Record, 1+rng.IntN(20))
		for i := range records {
			records[i] = client.Record{PartitionKey: fmt.Sprint(rng.IntN(100)), Data: fmt.Appendf(nil, "%d.%d", s.batch, i)}
		}
		call, cancel := context.WithTimeout(ctx, 2*time.Second)
		results, _ := s.source.client.PutBatch(call, simStream, records)
		cancel()
		for i, r := range results {
			if r.Err == nil {
				s.acknowledged[string(records[i].Data)] = r.Sequence
			}
		}
	}
}

func (s *simulation) reshard(ctx context.Context, rng *rand.Rand) {
	for retry.Sleep(ctx, time.Duration(rng.IntN(8000))*time.Millisecond) {
		shards, _ := s.source.client.ListShards(ctx, simStream, client.ShardFilter{})
		open := slices.DeleteFunc(shards, func(sh client.ShardInfo) bool { return sh.Closed })
		if len(open) == 0 {
			continue
		}
		slices.SortFunc(open, func(a, b client.ShardInfo) int { return a.Range.Start.Compare(b.Range.Start) })
		// A fault may fail either call.
		if i := rng.IntN(len(open)); i > 0 && len(open) > 3 {
			_ = s.source.client.MergeShards(ctx, simStream, open[i-1].ID, open[i].ID)
		} else {
			_ = s.source.client.SplitShard(ctx, simStream, open[i].ID, open[i].Range.Middle())
		}
	}
}

// judge compares the promoted copy with the source and with what the producer was told.
func (s *simulation) judge(name string) (tally simTally, _ error) {
	s.awaitEqual(s.source, s.target, simStream) // neither side changes any more, but a group may lack a leader
	var lines []string
	s.await("the copy is readable", func() (err error) {
		lines, err = s.target.dump(simStream)
		return err
	})
	copied := map[string]string{}
	for _, line := range lines {
		if stamp, data, isRecord := strings.Cut(line, "data="); !isRecord {
			tally.Shards++
		} else if copied[data] != "" {
			return tally, fmt.Errorf("the copy has record %s twice", data)
		} else {
			copied[data] = stamp
		}
	}
	for data, sequence := range s.acknowledged {
		if !strings.HasPrefix(copied[data], sequence.String()) {
			return tally, fmt.Errorf("record %s was acknowledged as %v, but the copy has %q", data, sequence, copied[data])
		}
	}
	if s.target.status(name).GetUnacknowledgedGaps() > 0 {
		return tally, errors.New("the mirror reports a gap, but nothing has expired")
	}
	if tally.Records = len(s.acknowledged); tally.Records < 100 || s.fabric.Harmed() == 0 {
		return tally, fmt.Errorf("too little has happened: %+v", tally)
	}
	s.await("the copy takes puts", func() error { return s.target.tryPut(simStream, 20) })
	if s.alone {
		s.await("the source takes puts into the other stream", func() error { return s.source.tryPut(simOther, 20) })
		s.awaitEqual(s.source, s.target, simOther)
		s.wantError(s.target.tryPut(simOther, 1), stream.CodeInUse, "read-only copy")
	}
	return tally, nil
}
