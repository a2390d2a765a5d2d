package broker

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// undoing is moving with a clock that can skip, and a disk whose free space the test sets.
type undoing struct {
	*moving
	skipped, freeBytes atomic.Int64
}

const undoDiskBytes = 1 << 40

func withUndo(t *testing.T, cfg Config, test func(*testing.T, *undoing)) {
	synctest.Test(t, func(t *testing.T) {
		u, begun := &undoing{}, time.Now()
		u.freeBytes.Store(undoDiskBytes)
		now := func() time.Time { return time.Now().Add(time.Duration(u.skipped.Load())) }
		cfg = cfg.WithClock(now, func() time.Duration { return now().Sub(begun) })
		cfg.trusted = func() bool { return true }
		u.moving = &moving{files: storage.NewCrashableMem(), cfg: cfg}
		u.node = startNode(t, u.files, cfg, func(c *storage.Config) {
			c.FreeBytes = func(string) (uint64, uint64, error) { return uint64(u.freeBytes.Load()), undoDiskBytes, nil }
		})
		u.id.Stream = u.create("s", 1).ID
		test(t, u)
	})
}

// pass lets time pass, and then waits until whatever has expired is removed.
func (u *undoing) pass(d time.Duration) {
	synctest.Wait()
	u.skipped.Add(int64(d))
	time.Sleep(12 * time.Minute)
}

func (m *moving) deleteStream(name string) {
	m.t.Helper()
	m.must(m.DeleteStream(m.t.Context(), name, true))
	m.gone(name)
}

func (m *moving) undelete(name string) {
	m.t.Helper()
	_, err := m.Undo().Undelete(m.t.Context(), name, 0, name)
	m.must(err)
}

func (m *moving) retain(hours int) {
	m.t.Helper()
	m.must(m.SetRetention(m.t.Context(), "s", hours, RetentionSet))
	m.active("s")
}

func (m *moving) restoreRetention(wantHours int) {
	m.t.Helper()
	hours, err := m.Undo().RestoreRetention(m.t.Context(), "s")
	if m.must(err); hours != wantHours || m.active("s").RetentionHours != wantHours {
		m.t.Fatalf("the retention is %d hours and was reported as %d, want %d", m.active("s").RetentionHours, hours, wantHours)
	}
}

func (m *moving) wantCode(what string, err error, code stream.Code) {
	m.t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		m.t.Fatalf("%s: %v, want %v", what, err, code)
	}
}

func (m *moving) wantKept(what string, names ...string) {
	m.t.Helper()
	all, err := m.Undo().List(m.t.Context(), "")
	m.must(err)
	var got []string
	for _, d := range all {
		got = append(got, d.Name)
	}
	if !slices.Equal(got, names) {
		m.t.Fatalf("%s: %v are kept, want %v", what, got, names)
	}
}

// segments counts the segments of all groups.
func (m *moving) segments() (n int) {
	for _, g := range m.groups.All() {
		n += len(g.Machine.Segments())
	}
	return n
}

func TestUndeleteBringsTheStreamBackWhole(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{ShardLimit: 3}, func(t *testing.T, u *undoing) {
		ctx := t.Context()
		u.must(u.StartEncryption(ctx, "s", keyring.DefaultAlias))
		u.active("s")
		u.add(2, 3)
		u.must(u.SplitShard(ctx, "s", u.id.Name(), stream.EvenRanges(2)[1].Start))
		u.active("s")
		u.add()
		u.must(u.SetPolicy(ctx, Resource{Stream: "s"}, `{"policy":1}`))
		_, err := u.RegisterConsumer(ctx, "s", "reader", nil)
		u.must(err)
		_, err = u.Heartbeat(ctx, "s", "g", Heartbeat{Member: "m", Start: From{Kind: Latest}})
		u.must(err)
		time.Sleep(time.Minute)
		state := func(name string) string {
			s, _ := u.meta.Stream(name)
			group, err := u.ConsumerGroup(ctx, name, "g")
			u.must(err)
			next := func(sh GroupShard) any { return sh.Next }
			return fmt.Sprint(u.readStream(name), u.shards(name, ShardFilter{}), s.Settings().Policy, len(s.Consumers(u.cluster.MetadataTimeMs())), lists.Map(group.Shards, next))
		}
		before := state("s")
		waiting, err := u.Subscribe(ctx, "s", stream.ShardName(1), From{Kind: Latest})
		u.must(err)
		defer waiting.Close()
		ended := make(chan error, 1)
		go func() {
			_, err := waiting.Next(ctx, 1<<20)
			ended <- err
		}()
		old, _ := u.meta.Stream("s")

		u.deleteStream("s")
		u.wantCode("an open subscription", <-ended, stream.CodeNotFound)
		late, err := u.ingest.PutInto(ctx, old, nil, []PutRecord{{PartitionKey: "k"}}, false)
		u.must(err)
		u.wantCode("a put by a node that has missed the deletion", late[0].Err, stream.CodeNotFound)
		u.create("s", 3) // the name and the whole quota are free
		_, err = u.Undo().Undelete(ctx, "s", 0, "s")
		u.wantCode("an undelete of a name that is taken", err, stream.CodeInUse)
		_, err = u.Undo().Undelete(ctx, "s", 0, "other")
		u.wantCode("an undelete beyond the shard limit", err, stream.CodeLimitExceeded)
		u.must(u.Undo().DeleteAtOnce(ctx, "s"))
		u.gone("s")
		u.pass(20 * time.Hour)
		u.cutPower()
		u.wantKept("after a power cut", "s")

		u.undelete("s")
		if after := state("s"); after != before {
			t.Errorf("the stream is\n%s\nand was\n%s", after, before)
		}
		u.deleteStream("s")
		u.create("s", 1)
		u.deleteStream("s")
		_, err = u.Undo().Undelete(ctx, "s", 0, "s")
		u.wantCode("an undelete of an ambiguous name", err, stream.CodeInvalidArgument)
		_, err = u.Undo().Undelete(ctx, "s", old.ID, "222222222222/us-east-1/s")
		u.wantCode("an undelete into another account", err, stream.CodeValidation)
		_, err = u.Undo().Undelete(ctx, "s", old.ID, "renamed")
		u.must(err)
		u.cutPower()
		if after := state("renamed"); after != before {
			t.Errorf("the renamed stream is\n%s\nand was\n%s", after, before)
		}
		u.put("renamed", "key", "more")
	})
}

func TestUndeleteContinuesAnInterruptedMove(t *testing.T) {
	t.Parallel()
	for _, point := range []fault.Point{fault.MoveBegun, fault.MoveFenced, fault.MoveAdopted} {
		var stuck atomic.Bool
		cfg := Config{fault: func(at string) error {
			if at == string(point) && stuck.Load() {
				return stream.Errorf(stream.CodeUnavailable, "stuck")
			}
			return nil
		}}
		withUndo(t, cfg, func(t *testing.T, u *undoing) {
			u.add()
			stuck.Store(true)
			_, err := u.cluster.ProposeMetadata(t.Context(), &metadata.BeginMove{Stream: u.id.Stream, Moves: []spans.Move{{To: 2}}})
			u.must(err)
			time.Sleep(time.Second)
			u.deleteStream("s")
			stuck.Store(false)
			u.cutPower()
			u.undelete("s")
			time.Sleep(time.Second)
			u.add()
			if u.expect(string(point), u.readStream("s"), u.want); u.shard().Group != 2 {
				t.Errorf("%s: the shard is in group %d", point, u.shard().Group)
			}
		})
	}
}

func TestKeptStreamEndsWithItsPeriodOrRetention(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		period time.Duration
		hours  int
	}{{24 * time.Hour, 168}, {168 * time.Hour, 24}} {
		withUndo(t, Config{}, func(t *testing.T, u *undoing) {
			u.must(u.Undo().SetPeriod(t.Context(), c.period))
			u.retain(c.hours)
			u.add(2)
			u.deleteStream("s")
			u.pass(23 * time.Hour)
			u.wantKept("before the end", "s")
			u.pass(time.Hour)
			u.wantKept("after the end")
			_, err := u.Undo().Undelete(t.Context(), "s", 0, "s")
			u.wantCode("a late undelete", err, stream.CodeNotFound)
			u.cutPower()
			for _, g := range u.groups.All() {
				if left := g.Machine.Shards(); len(left)+len(u.meta.Deleted()) > 0 {
					t.Errorf("group %d still has %v, and the metadata %v", g.ID, left, u.meta.Deleted())
				}
			}
		})
	}
}

func TestUpgradedClusterKeepsNothingUntilItHasAPeriod(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{Supports: metadata.VersionRepair}, func(t *testing.T, u *undoing) {
		u.create("purged", 1)
		u.must(u.Undo().DeleteAtOnce(t.Context(), "purged"))
		u.gone("purged")
		u.cfg.Supports = 0
		u.cutPower()
		u.must(u.cluster.Finalize(t.Context(), 0))
		u.deleteStream("s")
		u.wantKept("after an upgrade")
		u.must(u.Undo().SetPeriod(t.Context(), time.Hour))
		u.create("s", 1)
		u.deleteStream("s")
		u.wantKept("with a period", "s")
		u.must(u.Undo().SetPeriod(t.Context(), 0))
		time.Sleep(5 * time.Second)
		u.wantKept("without a period again")
	})
}

func TestRetentionCutIsUndone(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{}, func(t *testing.T, u *undoing) {
		u.must(u.Undo().SetPeriod(t.Context(), 72*time.Hour))
		u.retain(168)
		u.add() // expires below, although it is kept
		u.pass(70 * time.Hour)
		u.add(2) // a span that the cut hides
		u.must(u.SplitShard(t.Context(), "s", u.id.Name(), stream.EvenRanges(2)[1].Start))
		u.active("s")
		u.pass(40 * time.Hour)
		u.add()
		u.retain(48)
		u.retain(24)
		u.expect("after the cut", u.readStream("s"), u.want[3:])
		_, err := u.UpdateShardCount(t.Context(), "s", 4)
		u.must(err)
		u.active("s")
		u.add() // in a shard that is younger than the cut
		u.pass(60 * time.Hour)
		u.cutPower()
		u.pass(0)
		u.retain(200)
		u.expect("after a longer retention", u.readStream("s"), nil)

		u.restoreRetention(200)
		u.expect("after the undo", u.readStream("s"), u.want[1:])
		_, err = u.Undo().RestoreRetention(t.Context(), "s")
		u.wantCode("a second undo", err, stream.CodeNotFound)
		u.cutPower()
		u.pass(time.Hour)
		u.expect("an hour later", u.readStream("s"), u.want[1:])
	})
}

func TestLateCutDoesNotRepeatAfterItsUndo(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{}, func(t *testing.T, u *undoing) {
		u.retain(168)
		u.add()
		u.pass(30 * time.Hour)
		u.retain(24)
		g := u.groups.Get(u.shard().Group)
		state, _ := g.Machine.Shard(u.id)
		late := shardlog.KeepShards{Change: shardstate.KeepChange{Epoch: state.Keep.Epoch, Hours: 168}, RetentionHours: 24, Shards: []stream.ShardID{u.id}}
		u.restoreRetention(168)
		_, err := g.Coalescer.Do(t.Context(), late)
		u.must(err)
		u.expect("after the command of a former leader", u.readStream("s"), u.want)
	})
}

func TestPurgedRecordsLeaveASharedSegment(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{DataGroups: 1}, func(t *testing.T, u *undoing) {
		u.create("neighbor", 1)
		u.must(u.SetRetention(t.Context(), "neighbor", 168, RetentionSet))
		u.active("neighbor")
		u.retain(168)
		u.fill("neighbor", 16)
		u.fill("s", 1024)
		u.pass(30 * time.Hour)
		u.fill("neighbor", 16)
		u.retain(24)
		before := u.blockBytes()
		_, err := u.Undo().PurgeNamed(t.Context(), "s", 0)
		u.must(err)
		u.pass(0)
		if after, left := u.blockBytes(), len(u.readStream("neighbor")); before-after < 1<<20 || left != 2 {
			t.Errorf("the blocks went from %d to %d bytes, and the other stream has %d of its 2 records", before, after, left)
		}
	})
}

// blockBytes returns the size of all blocks in the store.
func (m *moving) blockBytes() (bytes int) {
	it, err := m.cluster.Store().NewIter(nil, nil)
	m.must(err)
	for ok := it.First(); ok; ok = it.Next() {
		if _, err := key.ParseBlock(it.Key()); err == nil {
			bytes += len(it.Value())
		}
	}
	m.must(it.Close())
	return bytes
}

func TestHiddenRecordsLeaveTheDisk(t *testing.T) {
	t.Parallel()
	for _, raised := range []bool{false, true} {
		withUndo(t, Config{}, func(t *testing.T, u *undoing) {
			u.retain(168)
			u.add()
			u.pass(30 * time.Hour)
			if u.retain(24); raised {
				u.retain(168)
			}
			if u.pass(23 * time.Hour); u.segments() != 1 {
				t.Fatalf("%d segments are left within the period", u.segments())
			}
			if u.pass(time.Hour); u.segments() != 0 {
				t.Errorf("%d segments are left after the period", u.segments())
			}
			u.wantKept("after the period")
		})
	}
}

func TestKeptRecordsStayInTheTier(t *testing.T) {
	t.Parallel()
	withTieredNode(t, Config{TierLocalAge: time.Hour}, func(t *testing.T, n *tieredNode) {
		m := &moving{node: n.node}
		evicted := func(s TierStats) bool { return s.EvictedBytes > 0 && s.LocalBytes == 0 }
		m.retain(168)
		n.fill(2, 1000)
		n.after(30*time.Hour, "evicted records", evicted)
		m.retain(24)
		n.after(20*time.Hour, "the objects of hidden records", evicted)
		m.deleteStream("s")
		n.after(time.Hour, "the objects of a deleted stream", evicted)
		m.undelete("s")
		m.restoreRetention(168)
		n.hasAllRecords()
		m.deleteStream("s")
		_, err := n.Undo().PurgeNamed(t.Context(), "s", 0)
		n.must(err)
		time.Sleep(time.Minute)
		n.after(2*time.Hour, "no objects after a purge", n.empty)
	})
}

func TestShortDiskPurges(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{}, func(t *testing.T, u *undoing) {
		u.retain(48)
		u.retain(24)
		u.create("deleted", 1)
		u.deleteStream("deleted")
		const reserve = undoDiskBytes / 20
		u.freeBytes.Store(reserve + 9<<30)
		time.Sleep(time.Minute)
		u.wantKept("with 9 GiB above the reserve", "s", "deleted")
		u.freeBytes.Store(reserve + 7<<30)
		time.Sleep(5 * time.Second)
		u.wantKept("with 7 GiB")
		u.add()
	})
}

// Writes continue during a purge, so the space must be free before they fill the rest of the disk.
func TestShortDiskIsFreedWithinSeconds(t *testing.T) {
	t.Parallel()
	keepers := map[string]func(*undoing){
		"deletion": func(u *undoing) { u.deleteStream("s") },
		"cut":      func(u *undoing) { u.retain(24) },
	}
	for name, keep := range keepers {
		for _, phase := range []time.Duration{0, 15 * time.Second} { // one of them is far from a regular pass
			t.Run(fmt.Sprint(name, " after ", phase), func(t *testing.T) {
				withUndo(t, Config{}, func(t *testing.T, u *undoing) {
					u.retain(168)
					u.fill("s", 64)
					u.pass(30 * time.Hour)
					keep(u)
					time.Sleep(time.Minute + phase)
					kept := u.blockBytes()
					u.freeBytes.Store(undoDiskBytes/20 + 7<<30)
					time.Sleep(5 * time.Second)
					if left := u.blockBytes(); kept < 64<<10 || left != 0 {
						t.Errorf("%d of %d kept bytes are left", left, kept)
					}
				})
			})
		}
	}
}

func TestCrowdedDiskPurgesBeforeItDropsDirectPuts(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{}, func(t *testing.T, u *undoing) {
		name := u.account.Realm().BehindName("d", "1")
		u.must(u.control.CreateStreamLocal(t.Context(), StreamSpec{Name: name, Shards: 1, RetentionHours: 168}))
		u.active(name)
		s, _ := u.meta.Stream(name)
		g := u.groups.Get(s.Shards()[0].Group)
		u.do(g.ID, shardlog.MoveCheckpoints{Of: shardlog.ConsumerGroup{Stream: s.ID, Name: "g"}, To: []shardlog.Place{{}}})
		_, err := g.Coalescer.Append(t.Context(), []coalesce.Batch{{Shard: s.Shards()[0].ID, Records: []stream.Record{{Data: []byte("direct")}}}})
		u.must(err)
		u.pass(30 * time.Hour)
		u.deleteStream("s")
		u.freeBytes.Store(undoDiskBytes / 8)
		time.Sleep(time.Minute)
		if u.wantKept("on a crowded disk"); u.segments() != 1 {
			t.Fatal("the direct put was removed before the purge could free space")
		}
		if time.Sleep(6 * time.Minute); u.segments() != 0 {
			t.Error("the direct put stays although the disk is still crowded")
		}
	})
}

func TestDeletedStreamsStayWithinTheShardLimit(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{ShardLimit: 8}, func(_ *testing.T, u *undoing) {
		const busy = "222222222222/us-east-1/"
		time.Sleep(time.Minute)
		u.deleteStream("s")
		for i, name := range []string{busy + "a", busy + "b", busy + "c"} {
			u.create(name, 3)
			time.Sleep(time.Duration(i) * time.Second)
			u.deleteStream(name)
			time.Sleep(5 * time.Second)
		}
		u.wantKept("after ten shards", "s", busy+"b", busy+"c")
		u.create("temporary", 8)
		u.deleteStream("temporary")
		time.Sleep(5 * time.Second)
		u.wantKept("after a temporary stream in the same account", "s", busy+"b", busy+"c")
	})
}

// fill puts 16 KiB records until the stream has taken about so many KiB or throttles, and returns how many it took.
func (m *moving) fill(name string, kib int) (records int) {
	for ; records < kib/16; records++ {
		results, err := m.Put(m.t.Context(), name, []PutRecord{{PartitionKey: "k", Data: testenv.Noise(fmt.Sprint(records), 16<<10)}})
		if m.must(err); results[0].Err != nil {
			m.wantCode("a put at a cap", results[0].Err, stream.CodeThroughputExceeded)
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	time.Sleep(3 * time.Second)
	return records
}

func (m *moving) capAccount(expire bool) {
	_, err := m.Caps().SetAccount(m.t.Context(), m.Account(), func(c *caps.Cap) { *c = caps.Cap{Bytes: 2 << 20, Expire: expire} })
	m.must(err)
}

func TestCapsPurgeKeptDataFirst(t *testing.T) {
	t.Parallel()
	for _, expire := range []bool{false, true} {
		withUndo(t, Config{}, func(t *testing.T, u *undoing) {
			u.capAccount(expire)
			u.retain(168)
			u.fill("s", 512)
			u.pass(30 * time.Hour)
			u.retain(24)
			u.create("deleted", 1)
			u.fill("deleted", 512)
			u.deleteStream("deleted")
			records := u.fill("s", 896)
			u.wantKept("below the cap", "s", "deleted")
			records += u.fill("s", 256)
			u.wantKept("once one of them must go", "deleted")
			records += u.fill("s", 768)
			u.wantKept("near the cap")
			if got := len(u.readStream("s")); records != 120 || got != records {
				t.Errorf("the stream took %d records and has %d, want 120", records, got)
			}
		})
	}
}

func TestProtectedStreamLosesNothing(t *testing.T) {
	t.Parallel()
	for _, ofAccount := range []bool{false, true} {
		withUndo(t, Config{}, func(t *testing.T, u *undoing) {
			ctx := t.Context()
			expire := func(c *caps.Cap) { *c = caps.Cap{Bytes: 2 << 20, Expire: true} }
			if u.retain(48); ofAccount {
				u.capAccount(true)
			} else {
				_, err := u.Caps().SetStream(ctx, "s", expire)
				u.must(err)
			}
			u.must(u.Undo().Protect(ctx, "s", true))
			u.cutPower()
			attempts := []error{u.DeleteStream(ctx, "s", true), u.Undo().DeleteAtOnce(ctx, "s"), u.SetRetention(ctx, "s", 24, RetentionDecrease)}
			if ofAccount {
				_, err := u.Caps().SetStream(ctx, "s", expire)
				attempts = append(attempts, err)
			}
			for _, err := range attempts {
				if u.wantCode("a change of a protected stream", err, stream.CodeInvalidArgument); !strings.Contains(err.Error(), "runnel stream unprotect s") {
					t.Errorf("the error names no remedy: %v", err)
				}
			}
			u.retain(72)
			u.create("other", 1)
			u.fill("other", 1024)
			records := u.fill("s", 4096)
			if got := len(u.readStream("s")); records < 120 || records > 130 || got != records {
				t.Errorf("the stream took %d records and has %d, want all of about 128", records, got)
			}
			if got := len(u.readStream("other")); (got < 16) != ofAccount {
				t.Errorf("the account's other stream has %d of 64 records", got)
			}
			u.must(u.Undo().Protect(ctx, "s", false))
			u.deleteStream("s")
		})
	}
}

func TestCapExpiresWhileABackupHoldsUpThePurge(t *testing.T) {
	t.Parallel()
	withUndo(t, Config{}, func(t *testing.T, u *undoing) {
		u.capAccount(true)
		u.create("deleted", 1)
		u.fill("deleted", 64)
		u.deleteStream("deleted")
		_, err := u.FreezeStreams(t.Context(), FreezeCall{Token: BackupToken{1}, For: time.Minute})
		u.must(err)
		u.fill("s", 4096)
		u.wantKept("during the backup", "deleted")
		if records := len(u.readStream("s")); records > 128 {
			t.Errorf("the stream has %d records, but its cap holds 128", records)
		}
	})
}
