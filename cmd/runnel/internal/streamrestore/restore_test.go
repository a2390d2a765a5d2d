package streamrestore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

var errInterrupted = errors.New("interrupted")

// roundTrips makes shard 0 leave its segment and return, by moves if asked and by changes of retention.
func (w *world) roundTrips(name string, move bool) {
	s := w.stream(name)
	home := s.Shards()[0].Group
	w.put(name, 40, 100)
	for _, to := range []uint32{home%2 + 1, home} {
		if move {
			w.must(w.broker.MoveShards(w.Context(), s.ID, []spans.Move{{Shard: 0, To: to}}))
		}
		w.put(name, 40, 100)
	}
	for _, hours := range []int{48, 24} {
		w.must(w.broker.SetRetention(w.Context(), name, hours, stream.RetentionSet))
		w.put(name, 40, 100)
	}
}

// consume saves a checkpoint after some records of each shard that a new group is given.
func (w *world) consume(name, group string, records int) {
	beat := broker.Heartbeat{Member: "m", Session: time.Minute, Start: stream.From{Kind: stream.TrimHorizon}}
	var leases broker.GroupLeases
	testenv.Eventually(w.T, "the member has leases", func() bool {
		var err error
		leases, err = w.broker.Heartbeat(w.Context(), name, group, beat)
		return err == nil && len(leases.Leases) > 0
	})
	for _, l := range leases.Leases {
		sh, _ := w.stream(name).Shard(l.Shard)
		stamps, _ := w.read(name, sh)
		errs, err := w.broker.Checkpoint(w.Context(), name, group, "m", []broker.GroupCheckpoint{{
			HeldLease: broker.HeldLease{Shard: sh.ID.Name(), Epoch: l.Epoch}, Next: stamps[records-1].Sequence.Position + 1, Note: []byte(group),
		}})
		w.must(errors.Join(append(errs, err)...))
	}
}

// buildHistory creates a stream with everything that a restore carries over, and takes backups on the way.
func (w *world) buildHistory(name string) {
	ctx, b := w.Context(), w.broker
	w.must(b.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: 2, MaxRecordKiB: 2048, Tags: []broker.Tag{{Key: "team", Value: "a"}}}))
	testcluster.Create(w.T, w.client, "neighbor", 3)
	w.put(name, 30, 100)
	w.consume(name, "early", 3)
	w.backup()
	w.roundTrips(name, true)
	w.consume(name, "late", 47)
	w.must(b.StartEncryption(ctx, name, keyring.DefaultAlias))
	w.put(name, 1, 1500<<10)
	w.must(b.SetCompression(ctx, name, compression.Small))
	for _, shards := range []int{3, 2} {
		_, err := b.UpdateShardCount(ctx, name, shards)
		w.must(err)
		w.put(name, 60, 20<<10)
		w.put("neighbor", 10, 100)
		w.backup()
	}
	w.must(b.CreateConsumerGroup(ctx, name, "current", stream.From{Kind: stream.Latest}))
	w.must(b.CreateConsumerGroup(ctx, name, "unstarted", stream.From{Kind: stream.TrimHorizon}))
	w.put(name, 20, 100)
	_, err := b.RegisterConsumer(ctx, name, "reader", nil)
	w.must(err)
	w.must(b.SetPolicy(ctx, broker.Resource{Stream: name}, "{}"))
	w.must(b.SetConsumerFilter(ctx, broker.Resource{Stream: name, Consumer: "reader"}, `{"partitionKey": ["a"]}`))
	w.must(b.SetGroupFilter(ctx, name, "current", `{"partitionKey": ["b"]}`))
}

func TestDeletedStreamReturnsDespiteFaults(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const name = "111122223333/eu-west-1/orders"
		w := start(t, 3, withRing(t))
		w.buildHistory(name)
		old, want, arn := w.stream(name), w.contents(name), w.broker.ConsumerARN(name, "reader")
		stamps, _ := w.read(name, old.Shards()[0])
		w.backup()
		w.must(w.broker.DeleteStream(t.Context(), name, true))
		w.backup()
		_, err := Find(t.Context(), w.backups, "", "orders")
		w.wantError(err, name)

		// Each attempt gets further than the last. Every write is sent twice at once, some during a restart.
		var sent []*writeRequest
		var res Result
		src := w.find(name)
		for attempt := 1; attempt == 1 || errors.Is(err, errInterrupted); attempt++ {
			left := attempt
			res, err = w.restoreThrough(src, name, func(req *writeRequest) error {
				if left--; left < 0 {
					return errInterrupted
				}
				sent = append(sent, req)
				var both errgroup.Group
				both.Go(func() error { return w.write(req) })
				both.Go(func() error { return w.write(req) })
				if left == 0 && attempt <= 3 {
					w.nodes[1+attempt%2].Stop()
					w.nodes[1+attempt%2].Restart()
				}
				return both.Wait()
			})
		}
		w.must(err)
		for _, late := range sent {
			w.must(w.write(late))
		}
		w.wantContents(name, want)
		w.checkLineage(name)
		got, settings := *w.stream(name).Settings(), *old.Settings()
		got.RestoredFrom, got.DataKeys, settings.DataKeys, settings.RekeyedMs = 0, nil, nil, nil
		settings.Kept = metadata.Kept{} // records that a retention cut has hidden are not restored
		if !reflect.DeepEqual(got, settings) || w.broker.ConsumerARN(name, "reader") != arn || res.Resumed == 0 || int(res.Records) != w.written-20 {
			t.Errorf("got %+v, want %+v; result %+v", got, settings, res)
		}
		_, err = w.broker.Iterator(t.Context(), name, stream.ShardName(0), stream.From{Kind: stream.AtSequence, Sequence: stamps[0].Sequence.String()})
		w.wantError(err, "did not come from this stream")
		if res, err := w.restore(src, name); err != nil || !res.Repeated {
			t.Errorf("repeating the restore: %+v, %v", res, err)
		}
		w.consume(name, "late", 50)
		_, err = w.broker.UpdateShardCount(t.Context(), name, 4)
		w.must(err)
		w.put(name, 20, 10)
	})
}

// checkLineage checks that an encrypted stream's times and sequence numbers rise from parents to children.
func (w *world) checkLineage(name string) {
	s := w.stream(name)
	for _, sh := range s.Shards() {
		stamps, _ := w.read(name, sh)
		for _, at := range stamps {
			if !at.Encrypted || at.ArrivedMs < sh.OpenedMs || sh.Phase == metadata.Closed && (at.ArrivedMs > sh.ClosedMs || at.Sequence.Position > sh.End) {
				w.Fatalf("record %+v is in shard %+v", at, sh)
			}
		}
		for _, child := range s.Children(sh.ID.Index) {
			if child.OpenedMs != sh.ClosedMs || child.CreatedSec <= sh.CreatedSec {
				w.Errorf("shard %+v has child %+v", sh, child)
			}
		}
	}
}

func TestOlderLayoutsRestoreIntoAnotherCluster(t *testing.T) {
	simulate(t, func(t *testing.T) {
		to := start(t, 1)
		for _, version := range []uint32{1, metadata.VersionDense} {
			w := start(t, 1, func(cfg *node.Config) {
				cfg.Broker.Supports, cfg.Broker.Packing = version, coalesce.Packing{Many: 2, Enough: 1}
			})
			testcluster.Create(t, w.client, "s", 8)
			w.roundTrips("s", false)
			if m := w.backup(); m.Groups[1].Segments[0].Class >= 7 {
				t.Fatalf("version %d wrote an indexed segment", version)
			}
			_, err := w.restore(w.find("s"), "copy")
			w.wantError(err, "requires format version 6")
			_, err = to.restore(w.find("s"), fmt.Sprint(version))
			w.must(err)
			to.wantContents(fmt.Sprint(version), w.contents("s"))
		}
	})
}

func TestProtectionNeedsItsFormatVersion(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w, older := start(t, 1), start(t, 1, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionRepair })
		testcluster.Create(t, w.client, "s", 1)
		w.must(w.client.SetProtected(t.Context(), "s", true))
		w.backup()
		_, err := older.restore(w.find("s"), "copy")
		w.wantError(err, "requires format version 7")
		if _, err = w.restore(w.find("s"), "copy"); err != nil || !w.stream("copy").Settings().Protected {
			t.Errorf("the restore lost the protection, or failed: %v", err)
		}
	})
}

// clock lets a test move a node's time forward.
type clock struct{ ahead atomic.Int64 }

func (c *clock) install(cfg *node.Config) {
	began := time.Now()
	elapsed := func() time.Duration { return time.Since(began) + time.Duration(c.ahead.Load()) }
	cfg.Broker = cfg.Broker.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed)
	cfg.Broker.TrimAfterClockJump = true
}

func TestTieredRecords(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var c clock
		dir := t.TempDir()
		w := start(t, 1, c.install, func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = dir, time.Hour })
		testcluster.Create(t, w.client, "s", 2)
		w.roundTrips("s", true)
		w.consume("s", "g", 30)
		c.ahead.Add(int64(2 * time.Hour))
		testenv.Eventually(t, "all records are evicted", func() bool {
			time.Sleep(5 * time.Second)
			return !slices.ContainsFunc(w.backup().Groups, func(g backup.Group) bool { return len(g.Segments) > 0 })
		})
		w.put("s", 10, 100)
		w.backup()
		_, err := w.restore(w.find("s"), "copy")
		w.must(err)
		w.wantContents("copy", w.contents("s"))

		objects, _ := filepath.Glob(filepath.Join(dir, "*/1/1/8-*"))
		w.must(os.WriteFile(objects[0], []byte("corrupt"), 0o600))
		testenv.Eventually(t, "the loss is accepted", func() bool {
			_, err := w.broker.Repair().Verify(t.Context(), "1")
			w.must(err)
			time.Sleep(5 * time.Second)
			gaps, _ := w.broker.Repair().AcceptLoss(t.Context(), "s")
			return len(gaps) > 0
		})
		w.backup()
		src := w.find("s")
		if res, err := w.restore(src, "rest"); err != nil || src.LostObjects != 1 || int(res.Records) >= w.written {
			t.Fatalf("got %+v with %d lost objects, %v", res, src.LostObjects, err)
		}
		w.wantContents("rest", w.contents("s"))
	})
}

func TestExpiryIsJudgedAtTheBackup(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var c clock
		c.ahead.Add(int64(-30 * time.Hour))
		w := start(t, 1, c.install)
		testcluster.Create(t, w.client, "s", 1)
		w.put("s", 5, 10)
		_, err := w.broker.UpdateShardCount(t.Context(), "s", 2)
		w.must(err)
		w.put("s", 5, 10)
		c.ahead.Add(int64(30 * time.Hour))
		w.put("s", 7, 10)
		w.backup()
		src := w.find("s")
		_, err = w.restoreThrough(src, "slow", func(*writeRequest) error { return errInterrupted })
		w.wantError(err, "interrupted")

		c.ahead.Add(int64(30 * time.Hour))
		_, err = w.restore(src, "slow")
		w.wantError(err, "expired again")
		res, err := w.restore(src, "copy")
		w.must(err)
		read := 0
		for _, sh := range w.stream("copy").Shards() {
			stamps, _ := w.read("copy", sh)
			read += len(stamps)
		}
		if read != 7 || res.ClosedShards != 0 {
			t.Errorf("read %d records, want 7; result %+v", read, res)
		}
	})
}

func TestWhatDependsOnTheName(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w, group := start(t, 1), stream.DeliveryGroup("d", 1)
		testcluster.Create(t, w.client, "s", 1)
		w.put("s", 5, 10)
		w.consume("s", group, 2)
		w.must(w.broker.SetPolicy(t.Context(), broker.Resource{Stream: "s"}, "{}"))
		w.backup()
		src := w.find("s")
		src.Stream.Settings().LastCoordinator = 99 // as in the backup of a larger cluster
		_, err := w.restore(src, "s")
		w.wantError(err, "already exists")
		res, err := w.restore(src, "copy")
		if err != nil || res.OmittedPolicies != 1 || w.stream("copy").Settings().Policy != "" || len(w.contents("copy")) != 1 {
			t.Errorf("under a new name: %+v, %v", res, err)
		}
		w.must(w.broker.DeleteStream(t.Context(), "s", true))
		_, err = w.restore(src, "s")
		if got := w.contents("s")[group+" in 0"]; err != nil || got != "2 false []" {
			t.Errorf("the delivery stream's checkpoint is %v, %v", got, err)
		}
	})
}

func TestDependentAndVectorBlocksReturn(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := start(t, 1)
		testcluster.Create(t, w.client, "s", 12)
		for _, increment := range []string{"first", "second"} {
			_, err := w.broker.Put(t.Context(), "s", append(blockmix.Events(increment, 50), blockmix.Large(increment)))
			w.must(err)
			w.backup()
		}
		w.must(blockmix.WantStored(w.broker.Cluster().Store()))
		res, err := w.restore(w.find("s"), "copy")
		if w.must(err); res.Records != 2*51 {
			t.Errorf("restored %d records, want %d", res.Records, 2*51)
		}
		w.wantContents("copy", w.contents("s"))
	})
}
