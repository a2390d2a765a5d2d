package shardlog

import (
	"bytes"
	"testing"

	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// indexedReplica has two shards that got three records each per entry, an entry every stepMs.
func indexedReplica(t *testing.T, cacheBytes int64, entries int, stepMs int64) *replica {
	r := newReplica(t, cacheBytes)
	r.indexed = true
	ids := r.openedMany(0, 1)
	for i := range int64(entries) {
		at := Stamp{1, 1000 + i*stepMs}
		r.do(at, Append{}, packIn(r.packClass(), r.m, at.Ms, texts("r", 3), ids...))
	}
	return r
}

func TestIndexedLookupsAreExact(t *testing.T) {
	const entries = 2*maxRunBlocks + 10
	r := indexedReplica(t, 10<<10, entries, 1)
	all := r.readAll(id(1), 0, 0, 1000)
	if len(all) != 3*entries {
		t.Fatalf("%d records", len(all))
	}
	for _, i := range []int{0, 1, 500, 3*maxRunBlocks - 1, 3 * maxRunBlocks, 4000, 6*maxRunBlocks + 1, len(all) - 1} {
		if lag, err := r.m.Lag(id(1), all[i].position, 0); err != nil || lag != (Lag{uint64(len(all) - i), all[i].ms}) {
			t.Errorf("record %d of %d: the lag is %+v, %v", i, len(all), lag, err)
		}
		if p, err := r.m.SeekTime(id(1), all[i].ms); err != nil || p != all[i-i%3].position {
			t.Errorf("record %d: its time leads to position %d, %v", i, p, err)
		}
	}
	for _, c := range []struct{ records, bytes, want int }{{1, 1 << 20, 1}, {7, 1 << 20, 3}, {1000, 1, 1}, {1000, 25, 3}, {allRows, 10 << 20, entries}} {
		if blocks, _, err := r.m.Read(id(1), 0, 0, c.records, c.bytes); err != nil || len(blocks) != c.want {
			t.Errorf("%+v: %d blocks, %v", c, len(blocks), err)
		}
	}
}

func TestCorruptIndexedBlockIsNotServed(t *testing.T) {
	for name, corrupt := range map[string]func(b *storage.Batch, row, other raftlog.Row){
		"flipped bit":  func(b *storage.Batch, row, _ raftlog.Row) { b.Set(row.Key, flipped(row.Value, 40)) },
		"truncated":    func(b *storage.Batch, row, _ raftlog.Row) { b.Set(row.Key, row.Value[:50]) },
		"another pack": func(b *storage.Batch, row, other raftlog.Row) { b.Set(row.Key, other.Value) },
		"missing":      func(b *storage.Batch, row, _ raftlog.Row) { b.Delete(row.Key) },
	} {
		r, reports := indexedReplica(t, 0, 3, 1), 0
		r.m.cfg.OnCorrupt = func(error) { reports++ }
		b := r.store.NewBatch()
		corrupt(b, r.log[len(r.log)-2].Rows[0], r.log[len(r.log)-1].Rows[0])
		r.commit(b, false)
		if blocks, _, err := r.m.Read(id(0), 0, 0, 100, 1<<20); stream.CodeOf(err) != stream.CodeCorrupt || reports != 1 || blocks != nil {
			t.Errorf("%s: %d blocks, %v, reported %d times", name, len(blocks), err, reports)
		}
	}
}

// beforeBlocks calls a function once, when a read has found its run and turns to the blocks.
type beforeBlocks struct {
	storage.Reader
	do func()
}

func (s *beforeBlocks) NewIter(lo, hi []byte) (*storage.Iter, error) {
	if blocks, _ := key.AllBlockBounds(1); s.do != nil && bytes.HasPrefix(lo, blocks) {
		do := s.do
		s.do = nil
		do()
	}
	return s.Reader.NewIter(lo, hi)
}

func TestTrimDuringAReadIsNotCorruption(t *testing.T) {
	r := indexedReplica(t, 0, 3, 1)
	r.m.cache = tailcache.New(0)
	r.m.store = &beforeBlocks{r.store, func() { r.do(Stamp{1, 25 * msPerHour}, Trim{Segments: idsOf(r.m.Segments())}) }}
	if blocks, _, err := r.m.Read(id(0), 0, 0, 100, 1<<20); len(blocks) > 0 || err != nil {
		t.Errorf("%d blocks, %v", len(blocks), err)
	}
}

func TestNearTail(t *testing.T) {
	const entries, stepMs = 300, 100
	r := indexedReplica(t, 0, entries, stepMs)
	all := r.readAll(id(1), 0, 0, 1000)
	behind := func(blocks int) stream.Position { return all[3*(entries-blocks)].position }
	check := func(from stream.Position, want bool) {
		t.Helper()
		if got := r.m.NearTail(id(1), from); got != want {
			t.Errorf("NearTail at position %d is %v", from, got)
		}
	}
	check(1, false)
	check(behind(2*recentMs/stepMs+1), false)
	check(behind(recentMs/stepMs), true)
	r.putPack(Stamp{1, msPerHour}, id(0))
	check(behind(fewBlocks+1), false)
	check(behind(fewBlocks), true)
	for range 2 * fewBlocks { // a burst after a pause
		r.putPack(Stamp{1, msPerHour}, id(1))
	}
	check(all[len(all)-1].position+1, true)
}
