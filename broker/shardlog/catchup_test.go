package shardlog

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Versions of a snapshot's stream.
const whole, partial = 1, 2

func inTrio(t *testing.T, f func(t *testing.T, c *trio, n *member)) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		f(t, c, c.members[2])
	})
}

// wasSent wants streams of these versions, each once or several times, and tells their
// bytes.
func (c *trio) wasSent(n *member, want ...byte) int {
	c.t.Helper()
	got, size := n.sent()
	if !bytes.Equal(slices.Compact(got), want) {
		c.t.Fatalf("streams of versions %d were sent, want %d", got, want)
	}
	return size
}

// TestCatchUpCostsWhatWasMissed: beside that only the two segments that were open are
// sent, and small rows.
func TestCatchUpCostsWhatWasMissed(t *testing.T) {
	testenv.IntegrationOnly(t)
	inTrio(t, func(t *testing.T, c *trio, n *member) {
		const held = 800
		c.put(held)
		for _, missed := range []int{0, 20, 200} {
			c.away(n)
			c.put(missed)
			c.outrun()
			c.start(n, nil)
			c.same(n)
			least := missed * trioBlockBytes
			most := least + 2*trioSegmentBytes + (held+missed)*trioBlockBytes/25
			if size := c.wasSent(n, partial); size < least || size > most {
				t.Errorf("%d bytes are sent for %d blocks, want %d to %d", size, missed, least, most)
			}
		}
		c.put(20)
		c.same(n)
	})
}

// lose has blocks of segments that are closed go, in each way, and others come.
func (c *trio) lose() {
	c.t.Helper()
	old := idsOf(c.leader.m.Segments())
	c.ms += 25 * msPerHour
	c.put(30)
	if a := c.do(Trim{Segments: []SegmentID{old[0], old[1], old[3]}}).(Answer); a.Trimmed != 3 {
		c.t.Fatalf("trimmed: %+v", a)
	}
	c.do(DeleteShards{Shards: []stream.ShardID{id(1)}})
	if c.do(Append{}, c.block(1)) == nil {
		c.t.Fatal("a shard that is deleted takes a block")
	}
	c.do(Purge{Shard: id(1), Segments: MaxPurgeSegments})
	c.put(10)
	c.outrun()
}

// TestCatchUpDropsWhatIsGone: what was trimmed or purged meanwhile goes, and what lies
// between is not sent for that.
func TestCatchUpDropsWhatIsGone(t *testing.T) {
	testenv.SlowUnderRace(t)
	inTrio(t, func(t *testing.T, c *trio, n *member) {
		c.put(400)
		c.away(n)
		c.lose()
		c.start(n, nil)
		c.same(n)
		if size := c.wasSent(n, partial); size > 80*trioBlockBytes {
			t.Errorf("%d bytes are sent for 40 blocks", size)
		}
		c.stop(n)
		c.start(n, nil)
		c.put(20)
		c.same(n)
	})
}

// TestCatchUpOfALeaderThatWas: blocks that it alone has stored go. One that is aimed at
// a closed segment would stay if that were kept, so everything is sent then.
func TestCatchUpOfALeaderThatWas(t *testing.T) {
	testenv.SlowUnderRace(t)
	for name, test := range map[string]struct {
		segment func(current uint64) uint64
		sent    []byte
	}{
		"open":   {func(current uint64) uint64 { return current }, []byte{partial}},
		"ahead":  {func(current uint64) uint64 { return current + 100 }, []byte{partial}},
		"closed": {func(current uint64) uint64 { return current - 1 }, []byte{partial, whole}},
	} {
		t.Run(name, func(t *testing.T) {
			inTrio(t, func(t *testing.T, c *trio, _ *member) {
				c.put(100)
				n := c.leader
				c.net.Isolate(n.name, simnet.Refused)
				tip, before := n.m.Tip(), len(c.rows(n))
				row := blockRow(0, test.segment(tip.Current[0].Segment), id(2), tip.Next, c.ms, texts("in vain", 1))
				if _, err := c.propose(Append{}, row).Wait(t.Context()); !errors.Is(err, raftlog.ErrUnknownOutcome) || len(c.rows(n)) != before+1 {
					t.Fatalf("the block is not stored in vain: %v", err)
				}
				c.elect(n)
				c.stop(n)
				c.outrun()
				// The first entry of this leader may be waiting for n, and would take the block's place.
				first := c.leader
				c.must(first.group.Transfer(t.Context(), ""))
				c.elect(first)
				c.lose()
				c.net.Heal()
				c.start(n, nil)
				c.same(n)
				c.wasSent(n, test.sent...)
				if unfit := n.unfit.Load(); unfit != (name == "closed") {
					t.Errorf("told to be unfit: %t", unfit)
				}

				c.away(n)
				c.start(n, nil)
				c.same(n)
				c.wasSent(n, partial)
			})
		})
	}
}

// TestCatchUpWithEverything: of a replica that was erased, one whose program makes no
// offers, and one whose offers are not understood.
func TestCatchUpWithEverything(t *testing.T) {
	testenv.SlowUnderRace(t)
	for name, edit := range map[string]func(n *member) error{
		"erased": func(n *member) error { return n.host.Erase(1, n.m) },
		"older":  func(n *member) error { n.with(func() { n.offer = func([]byte) []byte { return nil } }); return nil },
		"newer": func(n *member) error {
			n.with(func() { n.offer = func(own []byte) []byte { return append([]byte{2}, own...) } })
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			inTrio(t, func(_ *testing.T, c *trio, n *member) {
				c.put(100)
				c.away(n)
				c.lose()
				c.start(n, func() error { return edit(n) })
				c.same(n)
				c.wasSent(n, whole)
			})
		})
	}
}

// TestCatchUpAfterAnOfferThatHoldsNoMore: the replica is erased between its offer and the
// stream, which it then refuses.
func TestCatchUpAfterAnOfferThatHoldsNoMore(t *testing.T) {
	testenv.SlowUnderRace(t)
	inTrio(t, func(t *testing.T, c *trio, n *member) {
		c.put(100)
		c.same(n)
		stale := n.host.Offer(1)
		n.group.Quarantine(errors.New("damaged"))
		if offer := n.host.Offer(1); offer != nil {
			t.Errorf("a replica that is out of service offers %x", offer)
		}
		c.away(n)
		n.with(func() { n.offer = func([]byte) []byte { return stale } })
		c.start(n, func() error { return n.host.Erase(1, n.m) })
		c.until("it has refused", func() (refused bool) {
			n.with(func() { refused = len(n.streams) > 1 })
			return refused
		})
		if rows := c.rows(n); len(rows) > 0 {
			t.Fatalf("it has taken %d rows", len(rows))
		}
		n.with(func() { n.offer = nil })
		c.same(n)
		c.wasSent(n, partial, whole)
	})
}

// TestCatchUpWithTooManyGaps: a deleted shard has shared more segments with a living
// one than an ingest may have gaps.
func TestCatchUpWithTooManyGaps(t *testing.T) {
	testenv.SlowUnderRace(t)
	inTrio(t, func(_ *testing.T, c *trio, n *member) {
		const segments = snapshot.MaxGaps + 2 // the last is not closed
		for segment := range uint64(segments) {
			first := c.leader.m.NextPosition()
			c.do(Append{}, blockRow(0, segment+1, id(0), first, c.ms, texts("a", 1)), blockRow(0, segment+1, id(1), first+1, c.ms, texts("b", 1)))
		}
		c.away(n)
		c.do(DeleteShards{Shards: []stream.ShardID{id(1)}})
		for range segments/MaxPurgeSegments + 1 {
			c.do(Purge{Shard: id(1), Segments: MaxPurgeSegments})
		}
		c.outrun()
		c.start(n, nil)
		c.same(n)
		c.wasSent(n, partial, whole)
	})
}

// TestCatchUpAfterQuarantine: a replica with a wrong block keeps nothing, though it was
// restarted since; once it is replaced or erased it offers again.
func TestCatchUpAfterQuarantine(t *testing.T) {
	testenv.SlowUnderRace(t)
	for _, name := range []string{"replaced", "erased"} {
		t.Run(name, func(t *testing.T) {
			inTrio(t, func(t *testing.T, c *trio, n *member) {
				c.put(100)
				c.same(n)
				blocks := blocksIn(c.rows(n))
				k := slices.Min(slices.Collect(maps.Keys(blocks)))
				b := n.store.NewBatch()
				b.Set([]byte(k), make([]byte, len(blocks[k])))
				c.must(b.Commit(true))
				b.Close()
				n.group.Quarantine(errors.New("it differs from the others"))
				c.stop(n)
				c.outrun()
				n.sent()
				c.start(n, func() error {
					if name != "erased" {
						return nil
					}
					err := n.host.Erase(1, n.m)
					if snapshot.Suspect(n.store, 1) {
						t.Error("it is suspect with nothing left")
					}
					return err
				})
				c.same(n)
				c.wasSent(n, whole)

				c.away(n)
				c.start(n, nil)
				c.same(n)
				c.wasSent(n, partial)
			})
		})
	}
}

// TestCatchUpThroughPowerCuts: wherever the receiver loses its power, it has all rows of
// the old state or all of the new one, and goes on from there.
func TestCatchUpThroughPowerCuts(t *testing.T) {
	testenv.IntegrationOnly(t)
	inTrio(t, func(t *testing.T, c *trio, n *member) {
		c.put(100)
		c.same(n)
		old := c.rows(n)
		c.away(n)
		c.lose()
		type cut struct {
			name string
			disk *storage.MemFS
			want []map[string]string // one of them
		}
		var cuts []cut
		now := c.rows(c.leader)
		wants := map[fault.Point]map[string]string{
			fault.SpoolBegun: old, fault.SpoolWritten: old, fault.InstallLowered: old,
			fault.InstallIngested: now, fault.InstallFlushed: now, fault.InstallRestored: now,
		}
		c.net.Isolate(n.name, simnet.Refused)
		cutPower := func(name string, percents []int, want ...map[string]string) {
			for _, percent := range percents {
				disk := n.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, uint64(len(cuts))))})
				cuts = append(cuts, cut{fmt.Sprintf("%s, %d percent", name, percent), disk, want})
			}
		}
		operations := 0
		n.fault = func(at fault.Point) {
			if wants[at] == nil {
				return
			}
			cutPower(fmt.Sprint(at), []int{0, 50, 100}, wants[at])
			delete(wants, at) // a snapshot may come twice
			switch at {
			case fault.InstallLowered:
				n.operate = func() {
					operations++
					cutPower(fmt.Sprintf("operation %d of the ingest", operations), []int{operations % 3 * 50}, old, now)
				}
			case fault.InstallIngested:
				n.operate = nil
			}
		}
		c.start(n, nil)
		c.net.Heal()
		c.same(n)
		c.wasSent(n, partial)
		c.stop(n)
		if n.fault = nil; len(wants) > 0 || operations == 0 {
			t.Fatalf("%d points were not passed, %d operations cut", len(wants), operations)
		}
		for _, cut := range cuts {
			c.net.Isolate(n.name, simnet.Refused)
			n.disk = cut.disk
			c.start(n, nil)
			got := blocksIn(c.rows(n))
			if !slices.ContainsFunc(cut.want, func(want map[string]string) bool { return maps.Equal(got, blocksIn(want)) }) {
				t.Fatalf("%s: it starts with other blocks", cut.name)
			}
			if len(cut.want) > 1 { // the points before and after go on from both
				c.stop(n)
				continue
			}
			c.outrun()
			c.net.Heal()
			c.same(n)
			c.wasSent(n, partial)
			c.stop(n)
		}
	})
}

func blocksIn(rows map[string]string) map[string]string {
	rows = maps.Clone(rows)
	maps.DeleteFunc(rows, func(k, _ string) bool {
		_, err := key.ParseBlock([]byte(k))
		return err != nil
	})
	return rows
}
