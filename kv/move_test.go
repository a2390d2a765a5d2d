package kv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/floordoc"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/kv/internal/mover"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// inTwoGroups is inWorld with three nodes and two groups, between which only the test moves slots.
func inTwoGroups(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	inWorld(t, &world{size: 3, kv: Config{groups: 2, manual: true}}, test)
}

func (w *world) metadataLeader(t *testing.T) (leader *process) {
	t.Helper()
	check(t, eventually("find the metadata leader", func(ctx context.Context) error {
		for i := range w.Nodes {
			if leader = w.at(i); !leader.Dead.Load() && leader.cluster.LeadsMetadata() {
				return leader.cluster.ReadBarrier(ctx)
			}
		}
		return errors.New("there is none")
	}))
	return leader
}

func (p *process) groupOf(name Partition) uint32 {
	_, group, _ := p.Locate(name)
	return group
}

// move moves partition "p" between the first two groups.
func (p *process) move(ctx context.Context) error {
	groups := p.cluster.Groups(kindID)
	return p.mover.Move(ctx, slots.Route{Slot: rowform.SlotOf("p"), Group: groups[0] + groups[1] - p.groupOf("p")})
}

// once runs f when a node next passes a fault point, and closes done afterwards.
func (w *world) once(point fault.Point, f func(*simcluster.Process)) (done chan struct{}) {
	var passed atomic.Bool
	done = make(chan struct{})
	w.OnFault.Store(new(func(p *simcluster.Process, at fault.Point, _ uint32) {
		if at == point && !p.Dead.Load() && !passed.Swap(true) {
			f(p)
			close(done)
		}
	}))
	return done
}

// noSpareCopies returns an error if a replica has rows of a partition that belongs to another group.
func (w *world) noSpareCopies(context.Context) (err error) {
	for i := range w.Nodes {
		p := w.at(i)
		for _, group := range p.cluster.Groups(kindID) {
			scanErr := slots.EachPartition(p.Disk, rowform.Span(key.KVBounds(group)), func(name string) {
				if p.groupOf(Partition(name)) != group {
					err = fmt.Errorf("node %d has rows of %s in group %d", i, name, group)
				}
			})
			err = cmp.Or(scanErr, err)
		}
	}
	return err
}

func TestCrashAtEveryStepOfAMove(t *testing.T) {
	testenv.SlowUnderRace(t)
	t.Parallel()
	for _, victims := range []string{"the mover", "all nodes"} {
		t.Run(victims, func(t *testing.T) {
			inWorld(t, &world{size: 3, kv: Config{groups: 2}}, func(t *testing.T, w *world) { crashAtEveryStep(t, w, victims == "all nodes") })
		})
	}
}

func crashAtEveryStep(t *testing.T, w *world, all bool) {
	rng := rand.New(rand.NewPCG(1, 1))
	crashAt := func(point fault.Point, cause func() error) {
		victims := w.Nodes
		crashed := w.once(point, func(p *simcluster.Process) {
			if !all {
				victims = []*simcluster.Node{p.Node}
			}
			simcluster.CutPower(rng, victims...)
		})
		check(t, eventually("reach "+string(point), func(context.Context) error {
			err := cause() // a change of leader can abort it early
			select {
			case <-crashed:
				return nil
			case <-time.After(10 * time.Second):
				return cmp.Or(err, errors.New("it was not passed"))
			}
		}))
		for _, n := range victims {
			w.End(n)
			check(t, w.Start(n))
		}
		time.Sleep(10 * time.Second)
	}
	check(t, w.createStream("s", 2))
	crashAt(fault.KVGrown, func() error { return w.at(0).ensureGroups(t.Context()) })
	large, e := strings.Repeat("v", 520<<10), newEvents(t, w) // a page of its own
	first := commit(t, w.at(0), put("a", large))
	last := first
	for _, point := range []fault.Point{
		fault.KVEpoch, fault.KVReceiving, fault.KVFenced, fault.KVLoaded, fault.KVSealed, fault.KVRerouted, fault.KVOpened, fault.KVDropped,
	} {
		w.interceptPuts(loseResponse) // so that a batch moves that is stored but not settled
		e.emit(5)
		revision := commit(t, w.at(0), put("k", string(point)))
		if revision <= last {
			t.Errorf("before %s: revision %d follows %d", point, revision, last)
		}
		last = revision
		time.Sleep(100 * time.Millisecond)
		crashAt(point, func() error { return w.metadataLeader(t).move(t.Context()) })
		if a, k := get(t, w.at(1), "a"), get(t, w.at(2), "k"); string(a.Value) != large || a.Revision != first || string(k.Value) != string(point) || k.Revision != last {
			t.Errorf("%s: a has %d bytes at revision %d, and k is %+v", point, len(a.Value), a.Revision, k)
		}
		e.emit(5)
		w.interceptPuts(nil)
		e.checkArrived()
		check(t, eventually("drop the spare copies", w.noSpareCopies))
	}
	check(t, eventually("compare the replicas", w.compareReplicas))
	if groups := w.at(0).cluster.Groups(kindID); len(groups) != 3 {
		t.Errorf("three nodes have the groups %v", groups)
	}
}

func TestRequestsWaitForAMoveAndStaleRoutesAreRejected(t *testing.T) {
	inTwoGroups(t, func(t *testing.T, w *world) {
		p, keys := w.at(1), [][]byte{[]byte("k")}
		update := put("k", "new")
		update.If = []Condition{{keys[0], commit(t, p, put("k", "old"))}}
		time.Sleep(10 * time.Second) // until the leaders are balanced
		old, committed := p.groupOf("p"), make(chan error, 1)
		w.once(fault.KVSealed, func(*simcluster.Process) {
			go func() {
				_, err := p.Commit(t.Context(), "p", update)
				committed <- err
			}()
			time.Sleep(200 * time.Millisecond)
		})
		check(t, w.metadataLeader(t).move(t.Context()))
		check(t, <-committed)
		for range 2 { // with the spare copy and without
			_, lookupErr := atLeader(t.Context(), p.Store, old, callLookup, lookupRequest{Group: old, Partition: "p", Keys: keys})
			_, scanErr := atLeader(t.Context(), p.Store, old, callScan, scanRequest{Group: old, Partition: "p"})
			_, backlogErr := atLeader(t.Context(), p.Store, old, callBacklog, backlogRequest{old, "p", "s"})
			_, commitErr := p.submitter(old).commit(t.Context(), encodeTxn("p", &update))
			for _, err := range []error{lookupErr, scanErr, backlogErr, commitErr} {
				wantError(t, err, errMoved.Code, "does not serve")
			}
			check(t, eventually("drop the spare copy", w.noSpareCopies))
		}
		if item := get(t, p, "k"); string(item.Value) != "new" {
			t.Errorf("got %+v", item)
		}
	})
}

// While one mover stalls, another moves the slot there and back, and a client writes.
func TestAMoverThatWasReplacedChangesNothing(t *testing.T) {
	inTwoGroups(t, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("k", ""))
		time.Sleep(10 * time.Second)
		p := w.metadataLeader(t)
		for _, point := range []fault.Point{fault.KVEpoch, fault.KVReceiving, fault.KVFenced, fault.KVLoaded, fault.KVSealed, fault.KVRerouted} {
			for moves := 1; moves <= 2; moves++ {
				var revision uint64
				w.once(point, func(*simcluster.Process) {
					for range moves {
						check(t, eventually("move", p.move))
					}
					revision = commit(t, p, put("k", string(point)))
				})
				if err := p.move(t.Context()); err == nil {
					t.Errorf("%s: the replaced mover succeeded", point)
				}
				if item := get(t, p, "k"); item.Revision != revision {
					t.Fatalf("%s: got %+v, want revision %d", point, item, revision)
				}
				check(t, eventually("drop the spare copies", w.noSpareCopies))
			}
		}
	})
}

func TestAMoveAbortsForABackupOrAFullDisk(t *testing.T) {
	inTwoGroups(t, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("k", "v"))
		time.Sleep(10 * time.Second)
		p := w.metadataLeader(t)
		home := p.groupOf("p")
		w.once(fault.KVSealed, func(*simcluster.Process) {
			_, err := p.cluster.ProposeMetadata(t.Context(), &metadata.Freeze{Token: [16]byte{1}, UntilMs: p.cluster.MetadataTimeMs() + 60_000})
			check(t, err)
		})
		wantError(t, p.move(t.Context()), stream.CodeUnavailable, "backup")
		commit(t, p, put("k", "during the backup"))
		w.DiskFull.Store(true)
		time.Sleep(10 * time.Second)
		wantError(t, p.move(t.Context()), stream.CodeDiskFull, "")
		if item := get(t, p, "k"); p.groupOf("p") != home || string(item.Value) != "during the backup" {
			t.Errorf("group %d has %+v, want group %d", p.groupOf("p"), item, home)
		}
	})
}

func TestALargeSlotStays(t *testing.T) {
	testenv.SlowUnderRace(t)
	inWorld(t, &world{size: 1, kv: Config{groups: 2}}, func(t *testing.T, w *world) {
		for i := range mover.MaxSlotBytes / MaxValueBytes {
			commit(t, w.at(0), put(strconv.Itoa(i), strings.Repeat("v", MaxValueBytes)))
		}
		if err := w.at(0).move(t.Context()); !errors.Is(err, mover.ErrTooLarge) || w.at(0).table().Epoch() != 0 {
			t.Errorf("got %v in epoch %d", err, w.at(0).table().Epoch())
		}
	})
}

func TestTheOldCopyStaysWhileAReplicaLacksTheNewOne(t *testing.T) {
	inTwoGroups(t, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("k", "v"))
		time.Sleep(10 * time.Second)
		p := w.metadataLeader(t)
		old := p.groupOf("p")
		w.Net.Isolate(w.Nodes[(slices.Index(w.Nodes, p.Node)+1)%3].ID, simnet.Refused)
		check(t, eventually("move", p.move))
		time.Sleep(20 * time.Second)
		if items, err := ReadOffline(p.Disk, old, "p"); err != nil || len(items) != 1 || p.groupOf("p") == old {
			t.Errorf("the old group has %v, %v", items, err)
		}
		revision := commit(t, p, put("k", "new"))
		wantError(t, p.CheckReplicated(t.Context(), "p", revision), stream.CodeUnavailable, "is down or lags")
		w.Net.Heal()
		check(t, eventually("drop the spare copy", w.noSpareCopies))
		check(t, p.CheckReplicated(t.Context(), "p", revision))
		wantError(t, p.CheckReplicated(t.Context(), "p", revision+1), stream.CodeUnavailable, "is down or lags")
	})
}

func TestPartitionsSpreadOnlyWhileBalancingIsOn(t *testing.T) {
	inWorld(t, &world{size: 3, kv: Config{groups: 1}}, func(t *testing.T, w *world) {
		for i, change := range []metadata.SetDocument{{Value: []byte{1}}, {Version: 1}} {
			change.Name = "cluster/balance-off"
			p := w.metadataLeader(t)
			_, err := p.cluster.ProposeMetadata(t.Context(), &change)
			check(t, err)
			names := []Partition{"work/1", "work/2", "work/3"}
			for _, name := range names {
				_, err := p.Commit(t.Context(), name, put("k", "v"))
				check(t, err)
			}
			time.Sleep(15 * time.Second)
			used := map[uint32]bool{}
			for _, name := range names {
				used[p.groupOf(name)] = true
			}
			if want := []int{1, 3}[i]; len(used) != want {
				t.Errorf("the partitions are in the groups %v, want %d groups", used, want)
			}
		}
	})
}

// A recovery can keep metadata that is older than the groups.
func TestATableFromBeforeTheMoveIsRepaired(t *testing.T) {
	inWorld(t, &world{size: 1, kv: Config{groups: 2}}, func(t *testing.T, w *world) {
		p := w.at(0)
		commit(t, p, put("k", "old"))
		check(t, eventually("move", p.move))
		revision := commit(t, p, put("k", "new"))
		table, _ := p.cluster.Metadata().Document("kv/routes")
		_, err := p.cluster.ProposeMetadata(t.Context(), &metadata.SetDocument{Name: table.Name, Version: table.Version})
		check(t, err)
		powerCycle(t, w)
		if item := get(t, w.at(0), "k"); item.Revision != revision {
			t.Errorf("got %+v, want revision %d", item, revision)
		}
		check(t, eventually("drop the spare copy", w.noSpareCopies))
	})
}

// delayElection leaves a group of one replica without a leader after its next start, until the time that it returns.
func (w *world) delayElection(of uint32) time.Time {
	until := time.Now().Add(15 * time.Second)
	w.OnFault.Store(new(func(_ *simcluster.Process, at fault.Point, group uint32) {
		if at == fault.VoteSynced && group == of {
			time.Sleep(time.Until(until))
		}
	}))
	return until
}

// A recovery can keep a routing table that was written during a move. The mover must not reopen the old copy before
// the target group has reported whether the move was completed.
func TestARecoveredClusterWaitsForTheTargetOfAMove(t *testing.T) {
	inWorld(t, &world{size: 1, kv: Config{groups: 2}}, func(t *testing.T, w *world) {
		p := w.at(0)
		commit(t, p, put("k", "old"))
		var kept *metadata.Document
		fenced := w.once(fault.KVFenced, func(*simcluster.Process) { kept, _ = p.cluster.Metadata().Document("kv/routes") })
		check(t, eventually("move", p.move))
		<-fenced
		revision, target := commit(t, p, put("k", "new")), p.groupOf("p")

		table, _ := p.cluster.Metadata().Document(kept.Name)
		name, floor := floordoc.Encode(1)
		for _, doc := range []*metadata.SetDocument{{Name: name, Value: floor}, {Name: table.Name, Version: table.Version, Value: kept.Value}} {
			_, err := p.cluster.ProposeMetadata(t.Context(), doc)
			check(t, err)
		}
		elected := w.delayElection(target)
		powerCycle(t, w)
		time.Sleep(time.Until(elected))
		if item := get(t, w.at(0), "k"); item.Revision != revision {
			t.Errorf("got %+v, want revision %d", item, revision)
		}
		check(t, eventually("drop the spare copy", w.noSpareCopies))
	})
}

func TestAnEarlierRecoveryDoesNotDelayTheRepairOfAMove(t *testing.T) {
	inWorld(t, &world{size: 1, kv: Config{groups: 3}}, func(t *testing.T, w *world) {
		p := w.at(0)
		name, floor := floordoc.Encode(1)
		commit(t, p, put("k", "v"))
		_, err := p.cluster.ProposeMetadata(t.Context(), &metadata.SetDocument{Name: name, Value: floor})
		check(t, err)
		time.Sleep(time.Minute)

		source := p.groupOf("p")
		others := slices.DeleteFunc(slices.Clone(p.cluster.Groups(kindID)), func(g uint32) bool { return g == source })
		crashed := w.once(fault.KVFenced, func(*simcluster.Process) { simcluster.CutPower(rand.New(rand.NewPCG(1, 1)), w.Nodes[0]) })
		_ = p.mover.Move(t.Context(), slots.Route{Slot: rowform.SlotOf("p"), Group: others[0]})
		<-crashed
		w.End(w.Nodes[0])
		elected := w.delayElection(others[1])
		defer func() { time.Sleep(time.Until(elected)) }()
		check(t, w.Start(w.Nodes[0]))
		time.Sleep(5 * time.Second)
		report, err := atLeader(t.Context(), w.at(0).Store, source, mover.CallReport, source)
		check(t, err)
		if slot := report.Slots[rowform.SlotOf("p")]; slot.Phase != rowform.Serving || slot.Opened == 0 {
			t.Errorf("the slot has not been reopened: %+v", slot)
		}
	})
}

func TestALostSlotRaisesAnAlarmAndOthersStillMove(t *testing.T) {
	inWorld(t, &world{size: 3, kv: Config{groups: 1}}, func(t *testing.T, w *world) {
		p := w.at(0)
		commit(t, p, put("k", "v"))
		for i, op := range []slots.Op{slots.Fence, slots.Drop} {
			step := mover.Step{Group: p.groupOf("p"), Command: slots.Command{Op: op, Slot: rowform.SlotOf("p"), Epoch: uint64(100 + i)}}
			_, err := atLeader(t.Context(), p.Store, step.Group, mover.CallStep, step)
			check(t, err)
		}
		for _, name := range []Partition{"work/1", "work/2"} {
			_, err := p.Commit(t.Context(), name, put("k", "v"))
			check(t, err)
		}
		_, err := p.Get(t.Context(), "p", []byte("k"))
		time.Sleep(10 * time.Second)
		if groups := p.cluster.Groups(kindID); len(groups) != 3 || p.groupOf("work/1") == p.groupOf("work/2") {
			t.Errorf("the other partitions have not spread over the groups %v", groups)
		}
		if alarms := fmt.Sprint(w.metadataLeader(t).cluster.Health().Conditions()); !strings.Contains(alarms, fmt.Sprintf("slots [%d]", rowform.SlotOf("p"))) {
			t.Errorf("got the alarms %s", alarms)
		}
		wantError(t, err, stream.CodeUnavailable, "no key-value group serves")
	})
}
