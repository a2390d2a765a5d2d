package streamrestore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/stream"
)

// fill copies a block of ten records that arrived some time ago.
func (w *world) fill(c *testbroker.Copy, shard uint32, age time.Duration, size int) {
	w.Helper()
	data := make([]string, 10)
	for i := range data {
		w.written++
		data[i] = fmt.Sprint(w.written, strings.Repeat(".", size))
	}
	c.Append(shard, time.Now().Add(-age).UnixMilli(), data...)
}

// restoreAndCompare restores "s" from a new backup, with interruptions and repeated writes.
func (w *world) restoreAndCompare(name string) (res Result) {
	w.Helper()
	w.backup()
	src, err := w.find("s"), errInterrupted
	for attempt := 1; errors.Is(err, errInterrupted); attempt++ {
		left := attempt
		res, err = w.restoreThrough(src, name, func(req *writeRequest) error {
			if left--; left < 0 {
				return errInterrupted
			}
			return errors.Join(w.write(req), w.write(req))
		})
	}
	w.must(err)
	w.wantContents(name, w.contents("s"))
	if role := w.stream(name).Settings().Mirror; role != (mirror.Role{}) {
		w.Errorf("%s has the role %+v", name, role)
	}
	return res
}

// restoreCluster restores and inspects a new backup, and checks that "s" has kept its stamps.
func (w *world) restoreCluster(change ...func(*node.Config)) *world {
	w.Helper()
	cfg := restore.Config{From: w.backups, Manifest: w.backup(), Dir: w.TempDir(), Random: rand.Reader, Now: time.Now}
	_, err := restore.Run(w.Context(), cfg)
	w.must(err)
	if report, err := inspect.Run(w.Context(), inspect.Config{Dir: cfg.Dir}); err != nil || len(report.Findings) > 0 {
		w.Fatalf("inspect: %+v, %v", report, err)
	}
	to := start(w.T, 1, append(change, func(c *node.Config) { c.DataDir = cfg.Dir })...)
	to.wantContents("s", w.contents("s"))
	for _, sh := range w.stream("s").Shards() {
		want, _ := w.read("s", sh)
		if got, _ := to.read("s", sh); !reflect.DeepEqual(got, want) {
			w.Errorf("%s: got %v, want %v", sh.ID.Name(), got, want)
		}
	}
	return to
}

func TestCopyIsRestored(t *testing.T) {
	testbroker.EachSource(t, simulate, func(t *testing.T, foreign bool) {
		ring := withRing(t)
		w := start(t, 1, ring)
		c := testbroker.NewCopy(t, w.broker, "s", 3, foreign, func(s *mirror.Stream) { s.Compression = compression.Small })
		for round := range 4 {
			if round == 2 {
				w.must(w.broker.StartEncryption(t.Context(), "s", keyring.DefaultAlias))
			}
			for shard, size := range []int{40 << 10, 100, 10} {
				w.fill(c, uint32(shard), time.Hour, size)
			}
		}
		for _, records := range []int{3, 20, 35, 40} {
			w.consume("s", fmt.Sprint("after-", records), records)
		}
		c.Split(2, 7)
		w.fill(c, 8, time.Minute, 10)
		w.restoreAndCompare("of-copy")
		w.put("of-copy", 5, 10)
		standby := w.restoreCluster(ring)
		_, err := standby.broker.Put(t.Context(), "s", []stream.PutRecord{{PartitionKey: "k"}})
		w.wantError(err, "mirror")

		// The first span of shard 0 ends with a copied record, and the shard returns to the same segment.
		c.Promote()
		home := w.stream("s").Shards()[0].Group
		for _, to := range []uint32{home%2 + 1, home} {
			w.must(w.broker.MoveShards(t.Context(), c.ID, []spans.Move{{Shard: 0, To: to}}))
			w.put("s", 30, 10)
		}
		w.must(w.broker.CreateConsumerGroup(t.Context(), "s", "current", stream.From{Kind: stream.Latest}))
		w.put("s", 30, 10)
		w.restoreCluster(ring).put("s", 30, 10)
		w.must(w.broker.Mirrors().StopWrites(t.Context(), c.ID, ""))
		w.restoreAndCompare("of-stopped")
	})
}

func TestExpiredCopiesStayExpired(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := start(t, 1)
		c := testbroker.NewCopy(t, w.broker, "s", 1, false, func(s *mirror.Stream) { s.CreatedMs = 1 })
		w.fill(c, 0, 25*time.Hour, 10)
		arrivedMs := time.Now().Add(-time.Hour).UnixMilli()
		c.Append(0, arrivedMs, "kept")
		if res := w.restoreAndCompare("retained"); res.Records != 1 || res.Bytes != 8 || res.FirstArrivalMs != arrivedMs {
			t.Errorf("got %+v", res)
		}

		w.must(w.broker.SetCompression(t.Context(), "s", compression.None))
		for range 12 {
			w.fill(c, 0, time.Minute, 20<<10)
			time.Sleep(10 * time.Millisecond)
		}
		all, _ := w.read("s", w.stream("s").Shards()[0])
		_, err := w.broker.Caps().SetStream(t.Context(), "s", func(c *caps.Cap) { c.Bytes, c.Expire = 1<<20, true })
		w.must(err)
		time.Sleep(10 * time.Second)
		kept, _ := w.read("s", w.stream("s").Shards()[0])
		if len(kept) < 20 || len(kept) > 60 || !slices.Equal(kept, all[len(all)-len(kept):]) {
			t.Errorf("a cap with room for the last 50 records keeps %d: %v", len(kept), kept)
		}
		w.fill(c, 0, 0, 10)
		w.restoreAndCompare("capped")
	})
}

func (w *world) evict(now *clock) {
	now.ahead.Add(int64(2 * time.Hour))
	testenv.Eventually(w.T, "all records are evicted", func() bool {
		time.Sleep(5 * time.Second)
		return !slices.ContainsFunc(w.backup().Groups, func(g backup.Group) bool { return len(g.Segments) > 0 })
	})
}

// loseObject accepts the loss of the object that has the records with a retention of 48 hours. A reader must then
// pass from the first lost record to next, without a report of expiry.
func (w *world) loseObject(dir string, lost, next stream.Stamp) (gaps []damage.Gap) {
	objects, _ := filepath.Glob(filepath.Join(dir, "*/*/*/8-*"))
	w.must(os.WriteFile(objects[0], []byte("corrupt"), 0o600))
	testenv.Eventually(w.T, "the loss is accepted", func() bool {
		_, err := w.broker.Repair().Verify(w.Context(), "1")
		w.must(err)
		time.Sleep(5 * time.Second)
		gaps, _ = w.broker.Repair().AcceptLoss(w.Context(), "s")
		return len(gaps) > 0
	})
	p, err := w.broker.ReadUnread(w.Context(), broker.Place{Shard: w.stream("s").Shards()[0].ID, Next: lost.Sequence.Position}, 0, 0, 1000)
	if w.must(err); p.Blocks[0].First != next.Sequence.Position || p.Expired.Next != 0 {
		w.Errorf("a read across the loss continues at %d, and reports the expiry of %+v", p.Blocks[0].First, p.Expired)
	}
	return gaps
}

func TestLossOfTheFirstCopiesIsNoExpiry(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var now clock
		dir := t.TempDir()
		w := start(t, 1, now.install, func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = dir, time.Hour })
		c := testbroker.NewCopy(t, w.broker, "s", 1, false, func(s *mirror.Stream) { s.RetentionHours = 48 })
		w.fill(c, 0, time.Hour, 100)
		w.must(w.broker.SetRetention(t.Context(), "s", 24, stream.RetentionSet))
		w.fill(c, 0, time.Hour, 100)
		stamps, _ := w.read("s", w.stream("s").Shards()[0])
		w.evict(&now)
		w.loseObject(dir, stamps[0], stamps[10])
	})
}

func TestTieredCopyAndItsLoss(t *testing.T) {
	testbroker.EachSource(t, simulate, func(t *testing.T, foreign bool) {
		var now clock
		dir := t.TempDir()
		w := start(t, 1, now.install, func(cfg *node.Config) { cfg.TierTo, cfg.Broker.TierLocalAge = dir, time.Hour })
		c := testbroker.NewCopy(t, w.broker, "s", 1, foreign, func(s *mirror.Stream) {
			if foreign { // old enough for records to expire
				s.CreatedMs = 1
			}
		})
		for _, hours := range []int{48, 24, 24} { // the middle records get an object of their own
			w.fill(c, 0, time.Hour, 100)
			w.fill(c, 0, time.Hour, 100)
			w.must(w.broker.SetRetention(t.Context(), "s", hours, stream.RetentionSet))
		}
		w.consume("s", "in-lost", 25)
		w.consume("s", "after-lost", 45)
		shard := w.stream("s").Shards()[0]
		want := w.contents("s")
		stamps, _ := w.read("s", shard)
		w.evict(&now)
		w.wantContents("s", want)
		w.restoreAndCompare("whole")

		gaps := w.loseObject(dir, stamps[20], stamps[40])
		for i, stamp := range stamps {
			number := stamp.Sequence.String()
			if foreign {
				number = stamp.Origin.Number
			}
			if named := mirror.CompareNumbers(gaps[0].First, number) <= 0 && mirror.CompareNumbers(number, gaps[0].Last) <= 0; named != (i/20 == 1) {
				t.Fatalf("records 20 to 39 are lost, record %d has the number %s, and the report is %v", i, number, gaps)
			}
		}
		if res := w.restoreAndCompare("rest"); res.Records != 40 {
			t.Errorf("got %+v", res)
		}
	})
}
