package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testConfig(fs vfs.FS) Config { return Config{FS: fs, Dir: "/", FileBytes: 32 << 10} }

func create(t testing.TB, cfg Config, end Position) *Writer {
	t.Helper()
	w, err := Create(cfg, end)
	must(t, err)
	return w
}

func readFile(t testing.TB, cfg Config, file uint32) []byte {
	t.Helper()
	f, err := cfg.FS.Open(cfg.path(file))
	must(t, err)
	b, err := io.ReadAll(f)
	must(t, errors.Join(err, f.Close()))
	return b
}

func writeFile(t testing.TB, cfg Config, file uint32, b []byte) {
	t.Helper()
	f, err := cfg.FS.Create(cfg.path(file), vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.Write(bytes.Clone(b))
	must(t, errors.Join(err, f.Close()))
}

// appended is a record as a test wrote it.
type appended struct {
	at, end      Position // of the values, of the record
	value, batch []byte
}

// put appends a record with the two halves of value.
func put(w *Writer, value, batch []byte) appended {
	at, half := w.Next(), len(value)/2
	return appended{at, w.Append([]Value{NewValue(value[:half]), NewValue(value[half:])}, batch), value, batch}
}

// replayed counts the records that replay finds. They must be a prefix of want.
func replayed(t testing.TB, cfg Config, want []appended) (n int, err error) {
	t.Helper()
	_, err = Replay(cfg, Start, func(batch []byte, end Position) error {
		if n == len(want) || end != want[n].end || !bytes.Equal(batch, want[n].batch) {
			t.Fatalf("record %d of %d, ending at %x, is not what was appended", n, len(want), end)
		}
		n++
		return nil
	})
	return n, err
}

func checkValues(t testing.TB, cfg Config, records []appended) {
	t.Helper()
	for i, r := range records {
		must(t, cfg.withFile(r.at.File(), func(f *reader) error {
			got := make([]byte, len(r.value))
			if n, _ := f.file.ReadAt(got, int64(r.at.Offset())); !bytes.Equal(got[:n], r.value) {
				return fmt.Errorf("the value of record %d of %d has changed", i, len(records))
			}
			return nil
		}))
	}
}

// TestPowerCuts cuts the power before every file operation, keeping random pages of what was not
// synced. Each life of the writer ends at a random operation, with a kill or a power cut. Some
// files are recycled, and none that has a successor may hold stale bytes.
func TestPowerCuts(t *testing.T) {
	testenv.SlowUnderRace(t)
	for seed := range testenv.Size[uint64](16, 500) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := model{t: t, rng: rand.New(rand.NewPCG(seed, 0)), disk: vfs.NewCrashableMem(), aligned: seed%2 == 0}
			must(t, create(t, testConfig(m.disk), 0).Close())
			for range 6 {
				if err := m.live(); !errors.Is(err, errKilled) {
					t.Fatal(err)
				}
				if m.rng.IntN(2) == 0 {
					m.disk = m.powerCut()
				}
			}
		})
	}
}

var errKilled = errors.New("killed")

type model struct {
	t       *testing.T
	rng     *rand.Rand
	disk    *vfs.MemFS
	aligned bool
	records []appended
	durable int // a prefix of records
}

func (m *model) powerCut() *vfs.MemFS {
	disk := m.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: m.rng.IntN(5) * 25, RNG: rand.New(rand.NewPCG(m.rng.Uint64(), 0))})
	n, err := replayed(m.t, testConfig(disk), m.records)
	if err != nil || n < m.durable {
		m.t.Fatalf("recovered %d of %d durable records: %v", n, m.durable, err)
	}
	checkValues(m.t, testConfig(disk), m.records[:n])
	last, err := testConfig(disk).lastFile(1)
	must(m.t, err)
	for file := uint32(1); file < last; file++ {
		if hasStaleBytes(m.t, testConfig(disk), file) {
			m.t.Fatalf("file %d of %d has stale bytes", file, last)
		}
	}
	return disk
}

func (m *model) live() error {
	operations := m.rng.IntN(50)
	cfg := testConfig(faultfs.Hook(m.disk, func(string) error {
		m.powerCut()
		if operations--; operations < 0 {
			return errKilled
		}
		return nil
	}))
	cfg.Aligned = m.aligned
	n := 0
	end, err := Recover(cfg, Start, func([]byte, Position) error { n++; return nil })
	if err != nil {
		return err
	}
	m.records, m.durable = m.records[:n], n
	w, err := Create(cfg, end)
	if err != nil {
		return err
	}
	w.out.meanSync *= m.rng.Int64N(2) // 0 writes zeros ahead
	for {
		if err := m.recycle(w); err != nil {
			return err
		}
		value := bytes.Repeat([]byte{byte(1 + m.rng.IntN(255))}, m.rng.IntN(1<<(9+m.rng.IntN(7))))
		m.records = append(m.records, put(w, value, fmt.Append(nil, m.rng.Uint64())))
		if m.rng.IntN(2) == 0 {
			if err := w.SyncAll(); err != nil {
				return err
			}
			m.durable = len(m.records)
		}
	}
}

// recycle sometimes offers a spare, closes a file early, or cuts its stale bytes.
func (m *model) recycle(w *Writer) error {
	switch spares, _, _ := w.Spares(); m.rng.IntN(12) {
	case 0, 1, 2:
		if spares == 0 {
			return offer(m.t, m.disk, w, formerFile(16<<10+m.rng.IntN(32<<10)))
		}
	case 3, 4:
		w.Rotate()
	case 5:
		return w.CutStale(true)
	}
	return nil
}

// threeFiles writes three synced records to each of three files.
func threeFiles(t testing.TB) (cfg Config, records []appended) {
	cfg = testConfig(vfs.NewMem())
	cfg.FileBytes = 200
	w := create(t, cfg, 0)
	for i := range 9 {
		records = append(records, put(w, fmt.Append(nil, "value ", i), fmt.Append(nil, "batch ", i)))
		must(t, w.SyncAll())
	}
	must(t, w.Close())
	return cfg, records
}

func names(err error, path string) bool {
	bad, ok := errors.AsType[*CorruptionError](err)
	return ok && bad.Path == path
}

// TestFlippedBits flips every bit. Only the last record can pass for a torn tail.
func TestFlippedBits(t *testing.T) {
	testenv.SlowUnderRace(t)
	cfg, records := threeFiles(t)
	for file := uint32(1); file <= 3; file++ {
		for bit := range 8 * len(readFile(t, cfg, file)) {
			flip := func() { must(t, faultfs.Flip(cfg.FS, cfg.path(file), int64(bit/8), 1<<(bit%8))) }
			flip()
			n, err := replayed(t, cfg, records)
			flip()
			at, ok := At(file, uint32(bit/8)), names(err, cfg.path(file))
			if at >= records[7].end {
				ok = err == nil && n == 8
			} else if slices.ContainsFunc(records, func(r appended) bool { return r.at <= at && at < r.at+Position(len(r.value)) }) {
				ok = err == nil && n == 9 // left to the reader of the value
			}
			if !ok {
				t.Fatalf("file %d, byte %d: %d records, %v", file, bit/8, n, err)
			}
		}
	}
}

func TestLostFilesAreNamed(t *testing.T) {
	for file := uint32(1); file <= 2; file++ {
		cfg, records := threeFiles(t)
		check := func(what string) {
			if _, err := replayed(t, cfg, records); !names(err, cfg.path(file)) {
				t.Errorf("file %d %s: %v", file, what, err)
			}
		}
		whole := readFile(t, cfg, file)
		for size := range whole {
			writeFile(t, cfg, file, whole[:size])
			check(fmt.Sprint("cut to ", size))
		}
		writeFile(t, cfg, file, readFile(t, cfg, 3))
		check("replaced")
		must(t, cfg.FS.Remove(cfg.path(file)))
		check("removed")
	}
}

// A torn record's payload holds records that would prove it durable: one at the right offset with a
// guessed salt, and one with the right salt that was copied from another offset.
func TestPayloadIsNeverARecord(t *testing.T) {
	cfg := testConfig(vfs.NewMem())
	w := create(t, cfg, 0)
	at := w.Next().Offset()
	put(w, appendRecord(appendRecord(nil, salt{}, at, at, nil, nil), w.salt, at, at, nil, nil), nil)
	must(t, w.Close())
	must(t, faultfs.Flip(cfg.FS, cfg.path(1), fileHeaderBytes, 1))
	_, err := replayed(t, cfg, nil)
	must(t, err)
}

// A sector that was unreadable during one recovery may be readable during the next.
func TestCutTailStaysCut(t *testing.T) {
	cfg, records := threeFiles(t)
	intact := readFile(t, cfg, 3)
	must(t, faultfs.Flip(cfg.FS, cfg.path(3), int64(records[8].at.Offset()), 1))
	end, err := Recover(cfg, Start, func([]byte, Position) error { return nil })
	must(t, err)
	must(t, create(t, cfg, end).Close())
	writeFile(t, cfg, 3, intact)
	if n, err := replayed(t, cfg, records); n != 8 || err != nil {
		t.Errorf("%d records, want 8: %v", n, err)
	}
}

// FuzzReplay parses arbitrary records. With sealed, their checksums are corrected first, so that
// the fuzzer gets past them.
func FuzzReplay(f *testing.F) {
	first := appendRecord(nil, salt{}, fileHeaderBytes, 0, []Value{NewValue([]byte("value"))}, []byte("batch"))
	next := uint32(fileHeaderBytes + len(first))
	f.Add(first, false, next)
	f.Add(appendRecord(first, salt{}, next, next, nil, []byte("second")), true, uint32(0))
	f.Fuzz(func(t *testing.T, records []byte, sealed bool, closedAt uint32) {
		cfg, file := testConfig(vfs.NewMem()), append(fileHeader{file: 1}.append(nil), records...)
		for at := int64(fileHeaderBytes); sealed && at+recordHeaderBytes <= int64(len(file)); {
			b := file[at:]
			h := recordHeader{valueBytes: le.Uint32(b[8:]), valueCount: le.Uint32(b[12:]), batchBytes: le.Uint32(b[16:])}
			if size := h.recordBytes(); size <= int64(len(b)) {
				le.PutUint32(b[24:], checksum(b[size-h.trailerBytes():size]))
			}
			le.PutUint32(b[28:], headerChecksum(b, uint32(at)))
			at += h.recordBytes()
		}
		writeFile(t, cfg, 1, file)
		if closedAt > 0 {
			writeFile(t, cfg, 2, fileHeader{file: 2, previousEnd: closedAt}.append(nil))
		}
		last := Start
		_, err := Replay(cfg, Start, func(batch []byte, end Position) error {
			if end <= last || !bytes.HasSuffix(file[last.Offset():end.Offset()], batch) {
				t.Fatalf("the batch that ends at %x is not in the file after %x", end, last)
			}
			last = end
			return nil
		})
		if err != nil && !names(err, cfg.path(1)) {
			t.Fatal(err)
		}
	})
}
