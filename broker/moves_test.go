package broker

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// moving is a node with three groups and a stream "s" of one shard, which starts in group 1.
type moving struct {
	*node
	id    stream.ShardID
	files *storage.MemFS
	cfg   Config
	want  []string // the data of all records
}

func withMovingShard(t *testing.T, cfg Config, test func(*testing.T, *moving)) {
	synctest.Test(t, func(t *testing.T) {
		m := &moving{files: storage.NewCrashableMem(), cfg: cfg}
		m.node = startNode(t, m.files, cfg)
		m.id.Stream = m.create("s", 1).ID
		test(t, m)
	})
}

func (m *moving) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *moving) shard() *metadata.Shard {
	s, _ := m.meta.Stream("s")
	return s.Shards()[0]
}

func (m *moving) move(to uint32) error {
	return m.MoveShards(testContext(m.t), m.id.Stream, []spans.Move{{To: to}})
}

// add stores a record, and then moves to each of the groups and stores another.
func (m *moving) add(groups ...uint32) {
	m.t.Helper()
	m.want = append(m.want, strconv.Itoa(len(m.want)))
	m.put("s", "key", m.want[len(m.want)-1])
	if len(groups) > 0 {
		m.must(m.move(groups[0]))
		m.add(groups[1:]...)
	}
}

func (m *moving) do(group uint32, c shardlog.Command) shardlog.Answer {
	m.t.Helper()
	a, err := m.groups.Do(testContext(m.t), group, c, false)
	m.must(err)
	return a
}

func (m *moving) cutPower() {
	m.files = crashed(m.files)
	m.node = m.restart(m.files, m.cfg)
}

func (m *moving) expect(what string, got []record, want []string) {
	m.t.Helper()
	if !slices.EqualFunc(got, want, func(r record, data string) bool { return r.data == data }) {
		m.t.Fatalf("%s: read %v, want %v; the history is %+v", what, got, want, m.shard().History)
	}
}

func TestMovedShardIsReadFromEveryStart(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
			rng := rand.New(rand.NewPCG(seed, 0))
			latest := map[string]int{}
			for m.shard().CanMove() {
				for range rng.IntN(3) {
					time.Sleep(5 * time.Millisecond)
					m.add()
				}
				if m.must(m.move(1 + rng.Uint32N(3))); rng.IntN(8) == 0 {
					m.cutPower()
				}
				latest[m.iterator("s", 0, From{Kind: Latest})] = len(m.want)
			}
			if err := m.move(m.shard().Group%3 + 1); stream.CodeOf(err) != stream.CodeLimitExceeded {
				t.Errorf("a move beyond the limit of pieces: %v", err)
			}
			all := m.readStream("s")
			m.expect("from the horizon", all, m.want)
			for token, i := range latest {
				got, _ := m.readShard(token)
				m.expect("from an old LATEST", got, m.want[i:])
			}
			for i, r := range all {
				got, _ := m.readShard(m.iterator("s", 0, From{Kind: AtTimestamp, TimestampMs: r.stamp.ArrivedMs}))
				m.expect("from a time", got, m.want[i:])
				got, _ = m.readShard(m.iterator("s", 0, From{Kind: AfterSequence, Sequence: r.stamp.Sequence.String()}))
				m.expect("after a number", got, m.want[i+1:])
			}
			m.must(m.SplitShard(testContext(t), "s", m.id.Name(), stream.EvenRanges(2)[1].Start))
			m.active("s")
			if end := all[len(all)-1].stamp.Sequence.Position; m.shard().End != end {
				t.Errorf("the shard ends at %d, want %d", m.shard().End, end)
			}
			m.add()
			m.expect("after a split", m.readStream("s"), m.want)
		})
	}
}

func TestMoveDelaysCallsAndFailsNone(t *testing.T) {
	t.Parallel()
	slow := Config{Quotas: true, fault: func(string) error { time.Sleep(100 * time.Millisecond); return nil }}
	withMovingShard(t, slow, func(t *testing.T, m *moving) {
		const records = 100
		sub, err := m.Subscribe(t.Context(), "s", m.id.Name(), From{Kind: Latest})
		m.must(err)
		defer sub.Close()
		var pushed, polled []record
		var all sync.WaitGroup
		all.Go(func() {
			for len(pushed) < records {
				event, err := sub.Next(testContext(t), 1<<20)
				m.must(err)
				for _, r := range event.Records() {
					pushed = append(pushed, record{data: string(r.Data)})
				}
			}
		})
		all.Go(func() {
			ctx, token := testContext(t), m.iterator("s", 0, From{Kind: TrimHorizon})
			for ; len(polled) < records; time.Sleep(210 * time.Millisecond) {
				res, err := m.Read(ctx, token, 100)
				m.must(err)
				for _, r := range res.Records() {
					polled = append(polled, record{data: string(r.Data)})
				}
				token = res.NextToken
			}
		})
		all.Go(func() {
			for _, to := range []uint32{2, 1, 3, 2} {
				m.must(m.move(to))
			}
		})
		for range records {
			m.add()
			time.Sleep(20 * time.Millisecond)
		}
		all.Wait()
		m.expect("the subscriber", pushed, m.want)
		m.expect("the poller", polled, m.want)
	})
}

func TestMoveSurvivesACrashAtEveryStep(t *testing.T) {
	testenv.SlowUnderRace(t)
	t.Parallel()
	for _, at := range []fault.Point{fault.MoveBegun, fault.MovePrepared, fault.MoveFenced, fault.MoveAdopted, fault.MoveRecorded} {
		var armed atomic.Bool
		halt := Config{fault: func(point string) error {
			if point == string(at) && armed.Swap(false) {
				return errors.New("crash")
			}
			return nil
		}}
		withMovingShard(t, halt, func(t *testing.T, m *moving) {
			once := stream.Once{Producer: stream.ProducerID{1}, Epoch: 1}
			putOnce := func() stream.Sequence {
				res, err := m.PutOnce(testContext(t), "s", once, []PutRecord{{PartitionKey: "key", Data: []byte("once")}})
				m.must(err)
				m.must(res[0].Err)
				return res[0].Sequence
			}
			of, epoch := shardlog.ConsumerGroup{Stream: m.id.Stream, Name: "g"}, uint64(0)
			for _, to := range []uint32{2, 1} {
				from := m.shard().Group
				once.Sequence++
				stored := putOnce()
				m.want = append(m.want, "once")
				lease := shardlog.LeaseShards{Of: of, Owner: shardlog.Owner{ID: "m"}, Shards: []shardlog.ExpectedLease{{Epoch: epoch}}}
				if epoch = m.do(from, lease).Checkpoints[0].Epoch; epoch <= lease.Shards[0].Epoch {
					t.Fatalf("%s: a new lease has the old epoch %d", at, epoch)
				}
				armed.Store(true)
				_ = m.move(to) // it times out, unless it has been recorded
				if synctest.Wait(); armed.Load() {
					t.Fatalf("%s was not reached", at)
				}
				m.cutPower()
				time.Sleep(time.Second)
				m.cutPower()
				if again := putOnce(); again != stored || m.shard().Group != to {
					t.Fatalf("%s: the retry is at %v in group %d, want %v in group %d", at, again, m.shard().Group, stored, to)
				}
				save := shardlog.SaveCheckpoints{Of: of, Member: "m", Saves: []shardlog.Save{{ExpectedLease: shardlog.ExpectedLease{Epoch: epoch}, Next: stored.Position + 1}}}
				if old, now := m.do(from, save).Checkpoints[0].Refused, m.do(to, save).Checkpoints[0].Refused; old == nil || now != nil {
					t.Fatalf("%s: a checkpoint in the old group: %v; in the new one: %v", at, old, now)
				}
				m.add()
			}
			m.expect(string(at), m.readStream("s"), m.want)
		})
	}
}

func TestStalledMoveHoldsUpNothingElse(t *testing.T) {
	t.Parallel()
	var stalled atomic.Bool
	stallOne := Config{fault: func(point string) error {
		if point == string(fault.MoveFenced) && !stalled.Swap(true) {
			time.Sleep(5 * time.Second)
		}
		return nil
	}}
	withMovingShard(t, stallOne, func(t *testing.T, m *moving) {
		s, _ := m.meta.StreamByID(m.create("two", 2).ID) // in groups 2 and 3
		var mover sync.WaitGroup
		defer mover.Wait()
		mover.Go(func() { m.must(m.MoveShards(testContext(t), s.ID, []spans.Move{{To: 1}, {Shard: 1, To: 1}})) })
		time.Sleep(time.Second)
		stored, begun := 0, time.Now()
		for _, sh := range s.Shards() {
			res, err := m.Local().Put(testContext(t), "two", []PutRecord{{PartitionKey: "key", ExplicitHashKey: &sh.Range.Start}})
			if m.must(err); res[0].Err == nil {
				stored++
				continue
			}
			// The target knows nothing of the shard's records yet, so it must not vouch for their times.
			p, err := m.Progress(testContext(t), ProgressRequest{Group: 1, Places: []Place{{Shard: sh.ID, Next: 1}}})
			if m.must(err); len(p.Readable) == 0 {
				t.Error("the target's watermark covers a shard that it has only prepared")
			}
		}
		if stored != 1 || time.Since(begun) > 200*time.Millisecond {
			t.Errorf("%d forwarded puts were stored after %v, want one, and the other returned soon", stored, time.Since(begun))
		}
	})
}

func TestLateStepsOfAMoveChangeNothing(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		m.add(2)
		old, err := m.groups.Get(1).Machine.Handover(m.id)
		m.must(err)
		m.add(1)
		m.do(1, shardlog.FenceShards{Shards: []handover.Departure{{ID: m.id, To: 2}}})
		m.do(2, shardlog.AdoptShards{Shards: []handover.Shard{old}})
		if _, err := m.groups.Get(2).Machine.Accepts(m.id, 0); !errors.Is(err, shardlog.ErrMoved) {
			t.Errorf("the group that the shard has left: %v", err)
		}
		m.add()
		m.expect("afterwards", m.readStream("s"), m.want)
	})
}

func TestRetentionAndDeletionReachEverySpan(t *testing.T) {
	t.Parallel()
	for _, at := range []fault.Point{fault.SpansRetired, fault.SpansDropped} {
		expireSpansWithACrash(t, at)
	}
}

func expireSpansWithACrash(t *testing.T, at fault.Point) {
	var slept clock
	var halted atomic.Bool
	epoch := time.Date(1999, 1, 1, 0, 0, 0, 0, time.UTC)
	cfg := Config{Now: slept.Now, elapsed: func() time.Duration { return slept.Now().Sub(epoch) }, trimEvery: time.Second, cleanupEvery: time.Second}
	halting := cfg
	halting.fault = func(point string) error {
		if point != string(at) {
			return nil
		}
		halted.Store(true)
		return errors.New("crash")
	}
	withMovingShard(t, halting, func(t *testing.T, m *moving) {
		pass := func(d time.Duration) {
			time.Sleep(2 * time.Second)
			synctest.Wait()
			slept.advance(d)
			time.Sleep(5 * time.Second)
		}
		m.add(2)
		m.must(m.move(1))
		m.must(m.SetRetention(testContext(t), "s", 48, RetentionSet))
		pass(30 * time.Hour)
		m.add(3)
		m.expect("within the longer retention", m.readStream("s"), m.want)

		// The first two spans expire, and are dropped ten minutes later.
		for i, d := range []time.Duration{18*time.Hour + time.Minute, time.Hour} {
			if pass(d); halted.Load() {
				m.cfg = cfg
				m.cutPower()
				m.expect("after the crash", m.readStream("s"), m.want[2:])
				pass(15 * time.Minute)
			}
			if got, want := len(m.shard().History.Spans), 3-2*i; got != want {
				t.Fatalf("%d spans, want %d", got, want)
			}
			m.expect("after the expiry", m.readStream("s"), m.want[2:])
			p, err := m.ReadUnread(testContext(t), Place{Shard: m.id, Next: 1}, 0, 0, 1<<20)
			if m.must(err); !p.Expired.Certain {
				t.Errorf("the expired records are not reported: %+v", p)
			}
			p, err = m.ReadUnread(testContext(t), Place{Shard: m.id, Next: 1}, 0, slept.Now().Add(-30*time.Hour).UnixMilli(), 1<<20)
			if m.must(err); p.Expired.Next != 0 {
				t.Errorf("records from before the reader's start are reported: %+v", p.Expired)
			}
		}
		if !halted.Load() {
			t.Errorf("%s was not reached", at)
		}
		m.must(m.DeleteStream(testContext(t), "s", false))
		m.gone("s")
		pass(25 * time.Hour) // the undo period
		for _, g := range m.groups.All() {
			if left := g.Machine.Shards(); len(left) > 0 {
				t.Errorf("group %d keeps %+v", g.ID, left)
			}
		}
	})
}

// A recovery can combine replicas from before and after a move.
func TestHalfRecordedMovesAreRepaired(t *testing.T) {
	t.Parallel()
	// unrecorded does a move, or only its adoption, without recording it, and stores a record.
	unrecorded := func(m *moving, from, to uint32, fence bool) {
		st, _ := m.groups.Get(from).Machine.Shard(m.id)
		if fence {
			m.do(from, shardlog.FenceShards{Shards: []handover.Departure{{ID: m.id, To: to, Moves: st.History().Count()}}})
		}
		h, err := m.groups.Get(from).Machine.Handover(m.id)
		m.must(err)
		h.History = st.History().After(spans.Span{Group: from, Last: st.LastPosition, LastMs: st.LastArrivalMs}, to)
		m.do(to, shardlog.Prepare{Shards: []shardlog.ShardSpec{h.ShardSpec}})
		m.do(to, shardlog.AdoptShards{Shards: []handover.Shard{h}})
		_, err = m.groups.Get(to).Coalescer.Append(testContext(m.t), []coalesce.Batch{{Shard: m.id, Records: []stream.Record{{PartitionKey: "key", Data: []byte("x")}}}})
		m.must(err)
		m.want = append(m.want, "x")
	}
	for name, damage := range map[string]func(*moving){
		"only the fence": func(m *moving) { m.do(1, shardlog.FenceShards{Shards: []handover.Departure{{ID: m.id, To: 2}}}) },
		"old metadata":   func(m *moving) { unrecorded(m, 1, 2, true); unrecorded(m, 2, 1, true); unrecorded(m, 1, 3, true) },
		"two heads": func(m *moving) {
			unrecorded(m, 1, 2, false)
			m.do(1, shardlog.Raise{To: 1 << 50})
			m.add()
		},
		"old groups": func(m *moving) {
			h := m.shard().History.After(spans.Span{Group: 1, Last: 50, LastMs: time.Now().UnixMilli()}, 2)
			for _, c := range []metadata.Command{
				&metadata.BeginMove{Stream: m.id.Stream, Moves: []spans.Move{{To: 2}}},
				&metadata.FinishMove{Stream: m.id.Stream, Shards: []metadata.ShardHistory{{History: h}}},
			} {
				_, err := m.cluster.ProposeMetadata(testContext(m.t), c)
				m.must(err)
			}
		},
	} {
		noMoves := Config{fault: func(point string) error {
			if point == string(fault.MoveBegun) {
				return errors.New("crash")
			}
			return nil
		}}
		withMovingShard(t, noMoves, func(t *testing.T, m *moving) {
			m.add()
			time.Sleep(time.Second)
			damage(m)
			m.cfg = Config{}
			m.cutPower()
			time.Sleep(5 * time.Second)
			m.add(3, 2)
			m.expect(name, m.readStream("s"), m.want)
			repaired := m.shard().History.Moves
			m.cutPower()
			if time.Sleep(5 * time.Second); m.shard().History.Moves != repaired {
				t.Errorf("%s: the shard was repaired again", name)
			}
		})
	}
}

func TestBadMovesAreRejected(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		check := func(text string, moves ...spans.Move) {
			if err := m.MoveShards(testContext(t), m.id.Stream, moves); err == nil || !strings.Contains(err.Error(), text) || m.shard().History != nil {
				t.Errorf("%v: got %v, want %q", moves, err, text)
			}
		}
		check("group 9 does not exist", spans.Move{To: 9})
		check("group 0 does not exist", spans.Move{})
		check("Could not find shard", spans.Move{To: 2}, spans.Move{Shard: 5, To: 2})
		check("named twice", spans.Move{To: 2}, spans.Move{To: 3})
		_, err := m.FreezeStreams(testContext(t), FreezeCall{Token: BackupToken{1}, For: time.Minute})
		m.must(err)
		check("backup", spans.Move{To: 2})
		m.must(m.ThawStreams(testContext(t), BackupToken{1}))
		m.must(m.SplitShard(testContext(t), "s", m.id.Name(), stream.EvenRanges(2)[1].Start))
		m.active("s")
		check("is closed", spans.Move{To: 2})
	})
}
