package storage

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// valueStore is a store with a journal.
type valueStore struct {
	*Store
	t *testing.T

	mu      sync.Mutex
	corrupt []uint32 // groups for which corruption was reported
}

func openValueStore(t *testing.T, cfg Config) *valueStore {
	t.Helper()
	v := &valueStore{t: t}
	if cfg.Dir == "" {
		cfg.Dir = "data"
	}
	cfg.MemtableBytes = cmp.Or(cfg.MemtableBytes, 256<<10)
	cfg.OnCorruption = func(err *CorruptionError) {
		v.mu.Lock()
		defer v.mu.Unlock()
		first, _ := key.GroupOf(err.Start)
		last, _ := key.GroupOf(err.End)
		v.corrupt = append(v.corrupt, first, last)
	}
	v.Store = open(t, cfg)
	if !cfg.ReadOnly {
		v.must(v.RaiseFormat(5))
	}
	return v
}

func (v *valueStore) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *valueStore) close() { v.t.Helper(); v.must(v.Close()) }
func (v *valueStore) drain() { v.t.Helper(); v.must(v.collector.Drain(v.t.Context())) }

func valueKey(group uint32, segment uint64, shard uint32, first int) []byte {
	at := key.BlockKey{Group: group, Segment: segment}
	at.Shard.Index = shard
	k := at.Append(nil)
	binary.BigEndian.PutUint64(k[len(k)-8:], uint64(first))
	return k
}

func randomValue(seed uint64, size int) []byte {
	var state [32]byte
	binary.LittleEndian.PutUint64(state[:], seed)
	v := make([]byte, size)
	_, _ = rand.NewChaCha8(state).Read(v)
	return v
}

func groupSpan(first, last uint32) (s Span) {
	s.Lo, _ = key.AllBlockBounds(first)
	_, s.Hi = key.AllBlockBounds(last)
	return s
}

// fill interleaves n values of 8 KiB from each of the groups from 1 on.
func (v *valueStore) fill(groups uint32, n int) blockRows {
	v.t.Helper()
	rows := blockRows{}
	for i := range n {
		for g := range groups {
			k, value := string(valueKey(g+1, 1, 0, i)), randomValue(uint64(len(rows)), 8<<10)
			set(v.t, v.Store, false, k, string(value))
			rows[k] = value
		}
	}
	v.must(v.SyncWAL())
	return rows
}

func (v *valueStore) remove(rows blockRows, span Span) {
	v.t.Helper()
	b := v.NewBatch()
	defer b.Close()
	b.DeleteRange(span.Lo, span.Hi)
	v.must(b.Commit(false))
	rows.remove(span)
}

func (v *valueStore) read() blockRows {
	v.t.Helper()
	it, err := v.NewIter(key.BlocksOfAllBounds())
	v.must(err)
	rows, err := readBlockRows(it)
	v.must(err)
	return rows
}

func (v *valueStore) want(rows blockRows) {
	v.t.Helper()
	if got := v.read(); !got.equal(rows) {
		v.t.Fatalf("the store's %d rows differ from the expected %d", len(got), len(rows))
	}
}

// wantReports checks and resets the groups for which corruption was reported.
func (v *valueStore) wantReports(groups ...uint32) {
	v.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	slices.Sort(v.corrupt)
	if got := slices.Compact(v.corrupt); !slices.Equal(got, groups) {
		v.t.Fatalf("corruption was reported for groups %v, want %v", got, groups)
	}
	v.corrupt = nil
}

// closedFiles returns the paths and total size of the files that the collector may remove.
func (v *valueStore) closedFiles() (paths []string, total int64) {
	v.t.Helper()
	dir := v.disk.PathJoin(v.cfg.Dir, journalDir)
	names, err := v.disk.List(dir)
	v.must(err)
	slices.Sort(names)
	for _, name := range names {
		if strings.HasSuffix(name, ".val") || strings.HasSuffix(name, ".part") || name < fmt.Sprintf("%010d", v.journalFloor()) {
			size, err := faultfs.Size(v.disk, v.disk.PathJoin(dir, name))
			v.must(err)
			paths, total = append(paths, v.disk.PathJoin(dir, name)), total+size
		}
	}
	return paths, total
}

// wantNoLeak deletes each remaining segment. No file and no row of the collector may be left.
func (v *valueStore) wantNoLeak() {
	v.t.Helper()
	for _, k := range v.read().keys() {
		lo, hi := key.SegmentPrefixOf([]byte(k)).Bounds()
		v.remove(nil, Span{lo, hi})
	}
	v.must(v.retireJournalFile())
	v.drain()
	v.must(v.expireSpares(true))
	it, err := v.NewIter(key.Node("values/"), key.Node("values0"))
	v.must(err)
	rows, err := readBlockRows(it)
	v.must(err)
	if paths, _ := v.closedFiles(); len(paths) > 0 || len(rows) > 0 {
		v.t.Fatalf("an empty store has files %v and rows %x", paths, rows.keys())
	}
}

// find returns the closed file that contains a value, and the position in it.
func (v *valueStore) find(value []byte) (path string, at int64) {
	v.t.Helper()
	paths, total := v.closedFiles()
	for _, path := range paths {
		f, err := v.disk.Open(path)
		v.must(err)
		b := make([]byte, total)
		n, _ := f.ReadAt(b, 0)
		v.must(f.Close())
		if at := bytes.Index(b[:n], value); at >= 0 {
			return path, int64(at)
		}
	}
	v.t.Fatal("no file contains the value")
	return "", 0
}

func TestPartsOfValues(t *testing.T) {
	v := openValueStore(t, Config{Dir: t.TempDir()})
	defer v.close()
	rows := v.fill(3, 8)
	lookalike := make([]byte, values.RefSize)
	values.Ref{File: 1, Offset: 100, Length: 30}.Put(lookalike)
	for i, value := range [][]byte{lookalike, []byte("stays inline")} {
		rows[string(valueKey(1, 2, 0, i))] = value
		set(t, v.Store, false, string(valueKey(1, 2, 0, i)), string(value), "other", string(lookalike))
	}
	if got, _ := read(t, v, "other"); got != string(lookalike) {
		t.Errorf("a value outside the block space reads as %x", got)
	}
	for range 2 { // from the journal, then from a rewritten file
		v.want(rows)
		it, err := v.NewIter(key.BlocksOfAllBounds())
		v.must(err)
		for ok := it.First(); ok; ok = it.Next() {
			want, part := rows[string(it.Key())], make([]byte, 7)
			off := len(want) - len(part)
			if err := it.ReadValueAt(part, off); err != nil || it.ValueLen() != len(want) || !bytes.Equal(part, want[off:]) {
				t.Errorf("row %x: length %d, end %x, error %v", it.Key(), it.ValueLen(), part, err)
			}
			if it.ReadValueAt(part, off+1) == nil || it.ReadValueAt(part, -1) == nil {
				t.Errorf("row %x can be read beyond its bounds", it.Key())
			}
			if e, ok := it.Extent(); ok != (len(want) >= values.RefSize) {
				t.Errorf("a value of %d bytes has an extent: %t", len(want), ok)
			} else if ok && e.ReadCached(part, 1) && !bytes.Equal(part, want[1:8]) {
				t.Errorf("row %x: cached bytes are %x", it.Key(), part)
			}
		}
		v.must(it.Close())
		v.remove(rows, groupSpan(2, 3))
		v.drain()
	}
	if v.Metrics().RewrittenBytes == 0 {
		t.Error("no file was rewritten")
	}
}

func TestCorruptValueAffectsOnlyItsRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := openValueStore(t, Config{FS: NewCrashableMem()})
		defer v.close()
		rows := v.fill(6, 4)
		v.must(v.retireJournalFile())
		k := valueKey(2, 1, 0, 1)
		value := rows[string(k)]
		path, at := v.find(value)
		v.must(faultfs.Flip(v.disk, path, at+int64(len(value))-1, 1))
		v.wantCorrupt(k, path)

		v.remove(rows, groupSpan(3, 6))
		v.drain()
		v.wantCorrupt(k, strings.TrimSuffix(path, ".log")+".val") // a rewrite does not hide it

		v.must(v.Excise(groupSpan(2, 2)))
		rows.remove(groupSpan(2, 2))
		v.drain()
		v.want(rows)
		v.must(v.Verify(t.Context(), nil, nil))
		v.wantReports()
	})
}

// wantCorrupt checks that every way of reading names the file, for row k and no other.
func (v *valueStore) wantCorrupt(k []byte, path string) {
	v.t.Helper()
	_, _, err := v.Get(k)
	errs := map[string]error{"Get": err, "Verify": v.Verify(v.t.Context(), nil, nil)}
	it, err := v.NewIter(key.BlocksOfAllBounds())
	v.must(err)
	for ok := it.First(); ok; ok = it.Next() {
		if _, err := it.ValueAndErr(); (err != nil) != bytes.Equal(it.Key(), k) {
			v.t.Errorf("row %x: error %v", it.Key(), err)
		}
	}
	it.SeekGE(k)
	e, _ := it.Extent()
	errs["Extent.Verify"] = e.Verify()
	if it.Value() != nil || it.Valid() || it.Next() || it.First() {
		v.t.Error("the iterator continues after Value has failed")
	}
	errs["Iter.Error"], errs["Iter.Close"] = it.Error(), it.Close()
	for name, err := range errs {
		if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), path) {
			v.t.Errorf("%s returned %v, want corruption in %s", name, err, path)
		}
	}
	group, _ := key.GroupOf(k)
	v.wantReports(group)
}

func TestMissingValueFileIsReportedWithoutARead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{FS: NewCrashableMem()}
		v := openValueStore(t, cfg)
		rows := v.fill(3, 2)
		v.must(v.retireJournalFile())
		v.remove(rows, groupSpan(2, 2))
		k := valueKey(1, 1, 0, 0)
		path, _ := v.find(rows[string(k)])
		v.close()
		v.must(cfg.FS.Remove(path))

		v = openValueStore(t, cfg)
		defer v.close()
		time.Sleep(time.Minute)
		v.wantReports(1, 3)
		if _, _, err := v.Get(k); !errors.Is(err, ErrCorrupt) || !errors.Is(err, values.ErrMissing) || !strings.Contains(err.Error(), path) {
			t.Errorf("Get returned %v", err)
		}
		v.must(v.Excise(groupSpan(1, 3)))
		v.wantNoLeak()
	})
}
