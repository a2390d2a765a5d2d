package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/storage/key"
)

func tablesStore(t *testing.T, fs FS, edit func(*Config)) *Store {
	t.Helper()
	c := Config{Dir: "data", FS: fs, MemtableBytes: 1 << 20}
	if edit != nil {
		edit(&c)
	}
	s, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func put(t *testing.T, s *Store, rows map[string]string) {
	t.Helper()
	b := s.NewBatch()
	defer b.Close()
	for k, v := range rows {
		b.Set([]byte(k), []byte(v))
	}
	if err := b.Commit(true); err != nil {
		t.Fatal(err)
	}
}

func rowsOf(t *testing.T, r Reader) (rows []string) {
	t.Helper()
	it, err := r.NewIter(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		rows = append(rows, fmt.Sprintf("%s=%s", it.Key(), it.Value()))
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		t.Fatal(err)
	}
	return rows
}

func newTables(t *testing.T, s *Store, fill func(*Tables) error) *Tables {
	t.Helper()
	b, err := s.NewTables("test")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(fill(b), b.Finish()); err != nil {
		t.Fatal(err)
	}
	return b
}

// TestIngest replaces rows that are in tables and in memory, in gaps and in the
// emptied span, and cuts the power at once. The rows that come with a gap must
// outlive it, through compactions too.
func TestIngest(t *testing.T) {
	for _, most := range []int64{1, tableBytes} {
		fs := NewCrashableMem()
		s := tablesStore(t, fs, nil)
		put(t, s, map[string]string{"\x02a": "old", "\x02b": "old", "\x02z": "old", "\x07x": "old", "\x0ax": "old", "\x0ay": "old"})
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		put(t, s, map[string]string{"\x02c": "old", "\x02d": "old", "\x0az": "old", "\x0b": "old"})
		tables := newTables(t, s, func(b *Tables) error {
			b.w.MaxBytes = most
			return errors.Join(
				b.Clear([]byte("\x02b"), []byte("\x02e")),
				b.Set([]byte("\x02b"), []byte("new")), b.Set([]byte("\x02bb"), []byte("new")), b.Set([]byte("\x02d"), []byte("new")),
				b.Clear([]byte("\x02e"), []byte("\x02f")),
				b.Clear([]byte("\x07"), []byte("\x08")),
				b.Set([]byte("\x0ay"), []byte("new")))
		})
		if err := s.Ingest(tables, Span{[]byte("\x0a"), []byte("\x0b")}); err != nil {
			t.Fatal(err)
		}
		want := []string{"\x02a=old", "\x02b=new", "\x02bb=new", "\x02d=new", "\x02z=old", "\x0ay=new", "\x0b=old"}
		if got := rowsOf(t, s); !slices.Equal(got, want) {
			t.Errorf("%q", got)
		}
		after := tablesStore(t, fs.CrashClone(CrashCloneCfg{}), nil)
		if got := rowsOf(t, after); !slices.Equal(got, want) {
			t.Errorf("after a power cut: %q", got)
		}
		if err := dbOf(after).Compact(t.Context(), []byte{0}, []byte{255}, false); err != nil {
			t.Fatal(err)
		}
		if got := rowsOf(t, after); !slices.Equal(got, want) {
			t.Errorf("after a compaction: %q", got)
		}
		if err := tables.Discard(); err != nil {
			t.Error(err)
		}
	}
}

// TestSnapshotsAndIngest: a snapshot never shows a part of what it was to show.
func TestSnapshotsAndIngest(t *testing.T) {
	s := tablesStore(t, NewCrashableMem(), nil)
	put(t, s, map[string]string{"\x07x": "old", "\x0ax": "old"})
	snap := s.NewSnapshot()
	it, err := snap.NewIter(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	tables := newTables(t, s, func(b *Tables) error {
		return errors.Join(b.Clear([]byte("\x07"), []byte("\x08")), b.Set([]byte("\x0ax"), []byte("new")))
	})
	if err := s.Ingest(tables, Span{[]byte("\x0a"), []byte("\x0b")}); err != nil {
		t.Fatal(err)
	}
	n := 0
	for ok := it.First(); ok; ok = it.Next() {
		if n++; string(it.Value()) != "old" {
			t.Errorf("%q = %q", it.Key(), it.Value())
		}
	}
	if err := it.Close(); err != nil || n != 2 {
		t.Errorf("%d rows, %v", n, err)
	}
	if v, c, err := snap.Get([]byte("\x07x")); err != nil || string(v) != "old" || c.Close() != nil {
		t.Errorf("a row of a gap: %q, %v", v, err)
	}
	if _, _, err := snap.Get([]byte("\x0ax")); !errors.Is(err, ErrReplaced) {
		t.Errorf("a row of the span: %v", err)
	}
	if _, err := snap.NewIter([]byte("\x09"), nil); !errors.Is(err, ErrReplaced) {
		t.Errorf("iterate over the span: %v", err)
	}
	if err := snap.Close(); err != nil {
		t.Error(err)
	}
	fresh := s.NewSnapshot()
	if got := rowsOf(t, fresh); !slices.Equal(got, []string{"\x0ax=new"}) {
		t.Errorf("%q", got)
	}
	if err := fresh.Close(); err != nil {
		t.Error(err)
	}
}

// TestTablesEndWithSegments: no table reaches over the end of a segment.
func TestTablesEndWithSegments(t *testing.T) {
	s := tablesStore(t, NewCrashableMem(), nil)
	tables := newTables(t, s, func(b *Tables) error {
		var errs []error
		for segment := range uint64(3) {
			for shard := range uint32(4) {
				k := key.BlockKey{Group: 1, Segment: segment + 1, First: 1}
				k.Shard.Index = shard
				errs = append(errs, b.Set(k.Append(nil), []byte("block")))
			}
		}
		return errors.Join(errs...)
	})
	if len(tables.w.Paths) != 3 {
		t.Errorf("%d tables for three segments", len(tables.w.Paths))
	}
	lo, hi := key.AllBlockBounds(1)
	if err := s.Ingest(tables, Span{lo, hi}); err != nil {
		t.Fatal(err)
	}
	if got := rowsOf(t, s); len(got) != 12 {
		t.Errorf("%d rows", len(got))
	}
}

// TestTablesRefuse: what is out of order is refused, and a full disk is noticed
// before anything changes.
func TestTablesRefuse(t *testing.T) {
	free := uint64(1 << 40)
	fs := NewCrashableMem()
	s := tablesStore(t, fs, func(c *Config) {
		c.FreeBytes = func(string) (uint64, uint64, error) { return free, 1 << 40, nil }
	})
	put(t, s, map[string]string{"\x02a": "old"})
	b, err := s.NewTables("test")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(b.Clear([]byte("\x02a"), []byte("\x02f")), b.Set([]byte("\x02b"), nil)); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{
		b.Set([]byte("\x02b"), nil), b.Set([]byte("\x02a"), nil), b.Clear([]byte("\x02c"), []byte("\x02d")), b.Clear([]byte("\x03"), []byte("\x03")),
	} {
		if err == nil {
			t.Error("what is out of order was taken")
		}
	}
	free = 0
	for i := 0; err == nil && i < 1000; i++ {
		err = b.Set(fmt.Appendf(nil, "\x03%06d", i), make([]byte, 1<<20))
	}
	if !errors.Is(err, ErrDiskFull) {
		t.Errorf("on a full disk: %v", err)
	}
	if err := s.Ingest(b, Span{}); !errors.Is(err, ErrDiskFull) {
		t.Errorf("ingest on a full disk: %v", err)
	}
	if err := errors.Join(b.Discard(), b.Discard()); err != nil {
		t.Error(err)
	}
	if got := rowsOf(t, s); !slices.Equal(got, []string{"\x02a=old"}) {
		t.Errorf("%q", got)
	}
}

// TestSpoolIsRemoved: tables that a crash has left are gone after the next start.
func TestSpoolIsRemoved(t *testing.T) {
	fs := NewCrashableMem()
	s := tablesStore(t, fs, nil)
	newTables(t, s, func(b *Tables) error { return b.Set([]byte("\x02a"), nil) })
	clone := fs.CrashClone(CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
	if _, err := clone.Stat("data/spool/test/000000.sst"); err != nil {
		t.Fatal(err)
	}
	tablesStore(t, clone, nil)
	if _, err := clone.Stat("data/spool"); !isNotExist(err) {
		t.Errorf("the spool is there: %v", err)
	}
}
