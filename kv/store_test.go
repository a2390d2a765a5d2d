package kv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// inWorld runs a test in simulated time, with w as its cluster. By default, the store has one group, number 2.
func inWorld(t *testing.T, w *world, test func(t *testing.T, w *world)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if w.kv.groups == 0 {
			w.kv.groups, w.kv.manual = 1, true
		}
		defer func() {
			if err := w.Failure(); err != nil {
				t.Error(err)
			}
			if w.Close(); t.Failed() {
				t.Log(w.Log())
			}
		}()
		check(t, w.form(1))
		test(t, w)
	})
}

const testGroup = 2

func put(k, v string) Txn { return Txn{Put: []Put{{[]byte(k), []byte(v)}}} }

func commit(t *testing.T, p *process, txn Txn) uint64 {
	t.Helper()
	revision, err := p.Commit(t.Context(), "p", txn)
	check(t, err)
	return revision
}

func get(t *testing.T, p *process, k string) (item Item) {
	t.Helper()
	check(t, eventually("get", func(ctx context.Context) (err error) {
		item, err = p.Get(ctx, "p", []byte(k))
		return err
	}))
	return item
}

func wantError(t *testing.T, err error, code stream.Code, text string) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v (%v), want a %v error that mentions %q", err, stream.CodeOf(err), code, text)
	}
}

// leader returns the index of the node that leads the test's group, once all nodes vote in it.
func (w *world) leader(t *testing.T) (leader int) {
	t.Helper()
	check(t, eventually("find the leader", func(context.Context) error {
		for i := range w.Nodes {
			if r := w.at(i).cluster.Replica(testGroup); r != nil {
				if leads, _ := r.Raft.Leadership(); leads && voters(r.Raft) == w.size {
					leader = i
					return nil
				}
			}
		}
		return errors.New("there is none")
	}))
	return leader
}

func voters(g *raftlog.Group) int {
	return len(slices.DeleteFunc(slices.Clone(g.Members()), func(m raftlog.Member) bool { return !m.Voter }))
}

func TestGoldenCalls(t *testing.T) {
	c := clustertest.New(t, cluster.Config{}, cluster.Deps{})
	New(c, Config{})
	clustertest.CheckCalls(t, c, "testdata/calls", "kv.")
}

func TestReadsCreateNoGroups(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		p := w.at(0)
		page, scanErr := p.Scan(t.Context(), "p", Query{})
		backlog, backlogErr := p.Backlog(t.Context(), "p", "s")
		check(t, errors.Join(scanErr, backlogErr))
		if item := get(t, p, "k"); item.Revision != 0 || len(page.Items) != 0 || backlog != (Backlog{}) {
			t.Errorf("an unused store returned %v, %v and %v", item, page, backlog)
		}
		if groups := p.cluster.Groups(kindID); len(groups) != 0 {
			t.Errorf("reads created the groups %v", groups)
		}
	})
}

func TestRequestsBeyondTheLimitsAreRejected(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		p, k := w.at(0), []byte("k")
		large := make([]byte, MaxValueBytes+1)
		for text, txn := range map[string]Txn{
			"not 0":               {If: []Condition{{}}},
			"not 16385":           {Delete: [][]byte{large[:MaxKeyBytes+1]}},
			"has 1048577 bytes":   {Put: []Put{{k, large}}},
			"limit is 8388608":    {Put: slices.Repeat([]Put{{k, large[1:]}}, 8)},
			"10001 operations":    {Delete: slices.Repeat([][]byte{k}, MaxTxnOperations+1)},
			"101 ranges":          {DeleteRanges: make([]Range, MaxTxnRanges+1)},
			"after its end":       {DeleteRanges: []Range{{k, []byte("a")}}},
			"partition key":       {Emit: []Event{{Stream: "s"}}},
			"an event for stream": {Emit: []Event{{"s", "k", large[1:]}}},
			"stream name":         {Emit: []Event{{"a/b", "k", nil}}},
			"has 0 bytes":         {DiscardEvents: []string{""}},
		} {
			_, err := p.Commit(t.Context(), "p", txn)
			wantError(t, err, stream.CodeValidation, text)
		}
		for _, name := range []Partition{"", "\xff", Partition(large[:MaxPartitionBytes+1])} {
			_, err := p.Get(t.Context(), name, k)
			wantError(t, err, stream.CodeValidation, "partition name")
		}
		_, err := p.Scan(t.Context(), "p", Query{MaxBytes: MaxPageBytes + 1})
		wantError(t, err, stream.CodeValidation, "a page is limited")

		// A malformed transaction from a peer would halt the group if it entered the log.
		commit(t, p, put("k", "v"))
		valid := put("k", "w")
		resp, err := p.serveCommit(t.Context(), commitRequest{Group: testGroup, Txns: [][]byte{{1}, encodeTxn("p", &valid)}})
		check(t, err)
		if got := describeResult(resp.Outcomes); got != fmt.Sprintf("[Validation %d]", get(t, p, "k").Revision) {
			t.Errorf("a malformed and a valid transaction had the outcomes %s", got)
		}
	})
}

func TestAFullDiskAcceptsOnlyDeletions(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		p := w.at(0)
		commit(t, p, put("k", "old"))
		w.DiskFull.Store(true)
		time.Sleep(time.Second)
		_, err := p.Commit(t.Context(), "p", put("k", "new"))
		wantError(t, err, stream.CodeDiskFull, "nothing was applied")
		if item := get(t, p, "k"); string(item.Value) != "old" {
			t.Errorf("got %q", item.Value)
		}
		commit(t, p, Txn{DeleteRanges: []Range{{}}})
		w.DiskFull.Store(false)
		time.Sleep(time.Second)
		commit(t, p, Txn{If: []Condition{{Key: []byte("k")}}, Put: put("k", "new").Put})
	})
}

func TestErrorsTellWhetherATransactionMayBeApplied(t *testing.T) {
	inWorld(t, &world{size: 3, kv: Config{InFlightBytes: 4 << 10}}, func(t *testing.T, w *world) {
		revision := commit(t, w.at(0), put("k", "v"))
		leader := w.leader(t)
		_, err := w.at((leader+1)%3).Commit(t.Context(), "p", Txn{If: []Condition{{Key: []byte("absent")}, {Key: []byte("k")}}})
		if failed, ok := errors.AsType[*ConditionError](err); !ok || *failed != (ConditionError{1, revision}) || OutcomeUnknown(err) {
			t.Errorf("a forwarded transaction whose condition fails returned %v", err)
		}

		release, err := w.at(leader).submitted.Admit(t.Context(), 4<<10)
		check(t, err)
		_, err = w.at(leader).Commit(t.Context(), "p", put("overloaded", "v"))
		wantError(t, err, stream.CodeOverloaded, "4096 bytes")
		release()

		w.Net.Isolate(w.Nodes[leader].ID, simnet.Silent)
		if _, err := w.at(leader).Commit(t.Context(), "p", put("k", "lost")); !OutcomeUnknown(err) {
			t.Errorf("a leader that lost its quorum returned %v", err)
		}
		_, err = w.at(leader).Commit(t.Context(), "p", put("unavailable", "v"))
		wantError(t, err, stream.CodeUnavailable, "")
		_, err = w.at(leader).Get(t.Context(), "p", []byte("k"))
		wantError(t, err, stream.CodeUnavailable, "")
		w.Net.Heal()
		for _, k := range []string{"overloaded", "unavailable"} {
			if item := get(t, w.at(leader), k); item.Revision != 0 {
				t.Errorf("the rejected write of %q was applied", k)
			}
		}
	})
}

func TestConcurrentTransactionsShareEntries(t *testing.T) {
	inWorld(t, &world{size: 3}, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("k", "v"))
		p := w.at(w.leader(t))
		before := p.cluster.Raft(testGroup).Applied()
		var callers sync.WaitGroup
		var won atomic.Int64
		for i := range 100 {
			callers.Go(func() {
				if _, err := w.at(i%3).Commit(t.Context(), "p", Txn{If: []Condition{{Key: []byte("lock")}}, Put: put("lock", "mine").Put}); err == nil {
					won.Add(1)
				}
			})
		}
		callers.Wait()
		if entries := p.cluster.Raft(testGroup).Applied() - before; won.Load() != 1 || entries > 20 {
			t.Errorf("%d of 100 callers took the lock, in %d entries", won.Load(), entries)
		}
	})
}

// Log entries contain the values, so the default threshold of 32,768 entries could keep gigabytes.
func TestTheLogIsBoundedInBytesAndAFollowerCatchesUp(t *testing.T) {
	inWorld(t, &world{size: 3, kv: Config{logBytes: 64 << 10}}, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("stale", "v"))
		leader := w.leader(t)
		check(t, eventually("replicate", w.compareReplicas))
		w.Net.Isolate(w.Nodes[(leader+1)%3].ID, simnet.Refused)
		commit(t, w.at(leader), Txn{Delete: [][]byte{[]byte("stale")}})
		for i := range 100 {
			commit(t, w.at(leader), put(fmt.Sprint(i%10), strings.Repeat("v", 8<<10)))
		}
		time.Sleep(time.Second)
		if log := w.at(leader).cluster.Raft(testGroup).Status(); log.Last-log.First+1 < 8 || log.Last-log.First > 16 {
			t.Errorf("the log has the entries %d to %d, want 64 to 128 KiB", log.First, log.Last)
		}
		w.Net.Heal()
		check(t, eventually("catch up", w.compareReplicas))
		if w.Snapshots.Load() == 0 {
			t.Error("the follower needed no snapshot")
		}
	})
}

func TestACorruptReplicaIsQuarantinedAndRebuilt(t *testing.T) {
	var reported atomic.Uint32
	cfg := Config{OnCorrupt: func(group uint32, _ error) { reported.Store(group) }}
	inWorld(t, &world{size: 3, kv: cfg}, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("k", "intact"))
		leader := w.leader(t)
		p, k := w.at(leader), key.KVItem(testGroup, "p", []byte("k"))
		b := p.Disk.NewBatch()
		b.Set(k, bytes.Replace(rowform.Encode(&rowform.Encoder{}, k, &rowform.Item{Revision: 1, Value: []byte("intact")}), []byte("intact"), []byte("broken"), 1))
		check(t, b.Commit(true))
		b.Close()

		p.Dead.Store(true) // the harness would report the quarantine as a failure
		_, err := p.Get(t.Context(), "p", []byte("k"))
		wantError(t, err, stream.CodeCorrupt, "checksum")
		if p.cluster.Raft(testGroup).Status().Quarantined == nil || reported.Load() != testGroup {
			t.Error("the replica was not quarantined and reported")
		}
		if item := get(t, w.at((leader+1)%3), "k"); string(item.Value) != "intact" {
			t.Errorf("the next leader returned %q", item.Value)
		}
		check(t, eventually("rebuild", func(ctx context.Context) error {
			return p.Broker.Change(ctx, broker.Change{Op: broker.ChangeRebuild, Node: w.Nodes[leader].ID, Group: testGroup})
		}))
		check(t, eventually("compare", w.compareReplicas))
	})
}

// A cluster that is restored from a backup without key-value groups creates them again.
func TestANewStoreDoesNotRepeatTheRevisionsOfAnEarlierOne(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		first := commit(t, w.at(0), put("k", "v"))
		time.Sleep(time.Second)
		later := &world{size: 1, kv: w.kv}
		defer later.Close()
		check(t, later.form(2))
		if second := commit(t, later.at(0), put("k", "v")); second <= first {
			t.Errorf("the later store began at revision %d, the earlier one at %d", second, first)
		}
	})
}

// The followers accept a heartbeat, but their responses arrive only after a read has begun. They say
// nothing about who leads by then.
func TestAReadIsNotConfirmedByOldResponses(t *testing.T) {
	inWorld(t, &world{size: 3}, func(t *testing.T, w *world) {
		commit(t, w.at(0), put("k", "v"))
		leader := w.leader(t)
		get(t, w.at(leader), "k")
		setLinks := func(outgoing, incoming simnet.State) {
			for _, other := range []int{(leader + 1) % 3, (leader + 2) % 3} {
				w.Net.Link(w.Nodes[leader].ID, w.Nodes[other].ID, outgoing)
				w.Net.Link(w.Nodes[other].ID, w.Nodes[leader].ID, incoming)
			}
		}
		setLinks(simnet.Open, simnet.Held)
		time.Sleep(300 * time.Millisecond)
		setLinks(simnet.Silent, simnet.Held)
		time.AfterFunc(50*time.Millisecond, func() { setLinks(simnet.Silent, simnet.Open) })
		// If the node heard of a new leader, it would forward the read over a simulated link that never times out.
		time.AfterFunc(150*time.Millisecond, func() { setLinks(simnet.Silent, simnet.Silent) })
		_, err := w.at(leader).Get(t.Context(), "p", []byte("k"))
		wantError(t, err, stream.CodeUnavailable, "")
	})
}
