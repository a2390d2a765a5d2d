package storage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/internal/integrity"
)

var unpaced = damage.Scrub{Pace: func(int) error { return nil }}

func (v *valueStore) damagedKeys() (keys []string) {
	v.t.Helper()
	files, err := v.Integrity().Files(v.t.Context())
	v.must(err)
	for _, f := range files {
		v.must(v.Integrity().CheckFiles(v.t.Context(), []uint32{f.Number}, unpaced, func(_ uint32, k []byte) error {
			keys = append(keys, string(k))
			return nil
		}))
	}
	return keys
}

// The real disk is needed for direct I/O, whose reads must be aligned.
func TestScrubFindsExactlyTheDamagedValues(t *testing.T) {
	v := openValueStore(t, Config{Dir: t.TempDir()})
	defer v.close()
	rows := v.fill(2, 20)
	if keys := v.damagedKeys(); len(keys) > 0 {
		t.Fatalf("an intact store has damage in %x", keys)
	}
	v.must(v.retireJournalFile())
	want := []string{string(valueKey(1, 1, 0, 3)), string(valueKey(2, 1, 0, 19))}
	path, at := v.find(rows[want[0]])
	v.must(faultfs.Flip(v.disk, path, at+5, 1))
	path, at = v.find(rows[want[1]])
	v.must(os.Truncate(path, at+101))
	if got := v.damagedKeys(); !slices.Equal(got, want) {
		t.Fatalf("found damage in %x, want %x", got, want)
	}
	for _, k := range want {
		old, _, err := v.Integrity().Probe([]byte(k))
		v.must(errors.Join(err, v.Integrity().Replace([]byte(k), old, rows[k])))
	}
	v.want(rows)
	v.wantNoLeak()
}

func TestReplaceYieldsToLaterWrites(t *testing.T) {
	v := openValueStore(t, Config{FS: NewCrashableMem()})
	defer v.close()
	rows := v.fill(2, 1)
	trimmed, overwritten := valueKey(1, 1, 0, 0), valueKey(2, 1, 0, 0)
	first, _, err1 := v.Integrity().Probe(trimmed)
	second, _, err2 := v.Integrity().Probe(overwritten)
	v.remove(rows, groupSpan(1, 1))
	rows[string(overwritten)] = randomValue(99, 8<<10)
	set(t, v.Store, false, string(overwritten), string(rows[string(overwritten)]))
	v.must(errors.Join(err1, err2, v.Integrity().Replace(trimmed, first, first.Value), v.Integrity().Replace(overwritten, second, second.Value)))
	v.want(rows)
}

func TestRewriteKeepsWritesThatRunBesideIt(t *testing.T) {
	testenv.SlowUnderRace(t)
	onBothLogs(t, func(t *testing.T, open opener) {
		disk, rng := NewCrashableMem(), testenv.Rand(t)
		var mu sync.Mutex
		var cuts []*MemFS // the disk after a power cut before each operation of the commit
		cutting := false
		hooked := faultfs.Hook(faultfs.LinkUnder(disk, &mu), func(string) error {
			mu.Lock()
			defer mu.Unlock()
			if cutting {
				cuts = append(cuts, disk.CrashClone(CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
			}
			return nil
		})
		setCutting := func(on bool) {
			mu.Lock()
			defer mu.Unlock()
			cutting = on
		}
		v := &valueStore{Store: open(t, Config{Dir: "data", FS: hooked, MemtableBytes: 1 << 20}), t: t}
		defer v.close()
		rows := v.fill(3, 6)
		v.must(v.Flush())

		span := Span{valueKey(2, 1, 0, 1), valueKey(2, 1, 0, 10)}
		w := v.Integrity().Rewrite(span.Lo, span.Hi)
		defer w.Close()
		for _, i := range []int{1, 2} { // as if they came from a peer
			v.must(w.Set(valueKey(2, 1, 0, i), rows[string(valueKey(2, 1, 0, i))]))
		}
		if next, unreadable, err := w.Keep(valueKey(2, 1, 0, 3), false); err != nil || unreadable || !bytes.Equal(next, span.Hi) {
			t.Fatalf("Keep() = %x, %v, %v", next, unreadable, err)
		}
		v.remove(rows, Span{valueKey(2, 1, 0, 0), valueKey(2, 1, 0, 3)})
		for _, i := range []int{1, 4, 9} {
			rows[string(valueKey(2, 1, 0, i))] = randomValue(uint64(100+i), 100)
			set(t, v.Store, true, string(valueKey(2, 1, 0, i)), string(rows[string(valueKey(2, 1, 0, i))]))
		}
		setCutting(true)
		v.must(w.Commit(span.Hi))
		setCutting(false)
		v.want(rows)
		t.Logf("%d power cuts", len(cuts))
		for _, cut := range append(cuts, disk.CrashClone(CrashCloneCfg{})) {
			after := openValueStore(t, Config{FS: cut})
			after.drain()
			after.want(rows)
			after.wantNoLeak()
			after.close()
		}
	})
}

func TestRewriteDoesNotUndoAnExcise(t *testing.T) {
	v := openValueStore(t, Config{FS: NewCrashableMem()})
	defer v.close()
	v.fill(1, 3)
	span := groupSpan(1, 1)
	w := v.Integrity().Rewrite(span.Lo, span.Hi)
	defer w.Close()
	_, _, err := w.Keep(span.Lo, false)
	v.must(errors.Join(err, v.Excise(span)))
	if err := w.Commit(span.Hi); err == nil {
		t.Error("the rewrite was committed")
	}
	v.want(blockRows{})
}

func TestScrubChecksEveryByteOfATable(t *testing.T) {
	testenv.SlowUnderRace(t)
	disk := NewCrashableMem()
	s := open(t, Config{Dir: "data", FS: disk})
	defer mustClose(t, s)
	set(t, s, true, "key", "value")
	v := &valueStore{Store: s, t: t}
	v.must(s.Flush())
	tables, err := s.Integrity().Tables()
	v.must(errors.Join(err, s.Integrity().CheckTable(tables[0], unpaced)))
	path := fmt.Sprintf("data/%06d.sst", tables[0].File)
	for at := range tables[0].Bytes {
		v.must(faultfs.Flip(disk, path, at, 1))
		if err := s.Integrity().CheckTable(tables[0], unpaced); !errors.Is(err, damage.ErrTable) {
			t.Errorf("byte %d of %d: %v", at, tables[0].Bytes, err)
		}
		v.must(faultfs.Flip(disk, path, at, 1))
	}
}

func TestSmallFilesAreRewrittenFromMemory(t *testing.T) {
	v := openValueStore(t, Config{FS: NewCrashableMem()})
	defer v.close()
	v.must(errors.Join(v.WriteFile("flipped", []byte("one")), v.WriteFile("lost", []byte("two"))))
	v.must(errors.Join(faultfs.Flip(v.disk, "data/flipped", 6, 1), v.disk.Remove("data/lost")))
	if n, err := v.Integrity().CheckOthers(); n != 2 || err != nil {
		t.Fatalf("%d files were rewritten: %v", n, err)
	}
	for name, want := range map[string]string{"flipped": "one", "lost": "two"} {
		if got, err := v.ReadFile(name); string(got) != want {
			t.Errorf("%s holds %q: %v", name, got, err)
		}
	}
}

func TestExciseNeverCutsATableAtItsDamage(t *testing.T) {
	disk, cutting := NewCrashableMem(), false
	v := &valueStore{Store: open(t, Config{Dir: "data", FS: disk}), t: t}
	set(t, v.Store, true, "k1", "", "k2", "", "k3", "")
	v.must(v.Flush())
	tables, err := v.Integrity().Tables()
	v.must(errors.Join(err, faultfs.Flip(disk, fmt.Sprintf("data/%06d.sst", tables[0].File), 20, 1)))
	for _, span := range []Span{{[]byte("k0"), []byte("k2")}, {[]byte("k2"), []byte("k4")}} {
		if err := v.Excise(span); !errors.Is(err, ErrCorrupt) {
			t.Errorf("excise %q: %v", span, err)
		}
	}
	v.close()

	// The last line of defense depends on the names of Pebble's functions.
	db, err := pebble.Open("data", &pebble.Options{FS: disk, DisableAutomaticCompactions: true, EventListener: &pebble.EventListener{
		DataCorruption: func(pebble.DataCorruptionInfo) { cutting = integrity.Cutting() },
	}})
	v.must(err)
	if err := db.Excise(t.Context(), pebble.KeyRange{Start: []byte("k0"), End: []byte("k2")}); err == nil && !cutting {
		t.Error("Pebble has dropped rows unnoticed")
	}
	v.must(db.Close())
}
