package storage

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
)

var valueSeeds = flag.Uint64("value-seeds", 4, "number of seeds for TestValuesModel")

// TestValuesModel applies random puts, deletes, ingests and excises to a store
// and to a map. It cuts the power before each change to a file that the collector
// or an ingest makes, and at each of their fault points. What is left must be a
// state of the map that is no older than the last sync, and must leak no space.
func TestValuesModel(t *testing.T) {
	testenv.SlowUnderRace(t)
	passed := map[fault.Point]int{}
	var cuts, ran uint64
	var recycled atomic.Int64
	for seed := range *valueSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &valueModel{t: t, rng: rand.New(rand.NewPCG(seed, 0)), cutRNG: rand.New(rand.NewPCG(seed, 1)), passed: passed, recycled: &recycled}
				if seed%2 == 1 {
					m.memtableBytes = 32 << 10 // so that journal files fill, and are recycled
				}
				m.open(NewCrashableMem())
				defer m.close()
				for range 100 {
					m.step()
					cuts += m.checkCuts()
				}
				m.closeReaders()
				m.v.wantNoLeak()
				ran++
			})
		})
	}
	t.Logf("%d power cuts; %d files recycled; points passed: %v", cuts, recycled.Load(), passed)
	if ran == *valueSeeds && ran > 1 && recycled.Load() == 0 {
		t.Error("no journal file was recycled")
	}
	for _, at := range reclaimPoints {
		if ran == *valueSeeds && passed[at] == 0 {
			t.Errorf("the power was never cut at %q", at)
		}
	}
}

var reclaimPoints = []fault.Point{
	fault.ReclaimScanned, fault.ReclaimRecorded, fault.ReclaimRemoved, fault.RewriteSynced, fault.RewriteInstalled,
}

type valueModel struct {
	t       *testing.T
	rng     *rand.Rand
	v       *valueStore
	mem     *MemFS
	states  []blockRows // that a power cut may leave; the last is current
	readers []modelReader

	memtableBytes int64
	recycled      *atomic.Int64

	mu      sync.Mutex
	cutting bool
	cutRNG  *rand.Rand
	cuts    []*MemFS
	passed  map[fault.Point]int
}

// modelReader is an iterator or a snapshot, with the rows that it must see.
type modelReader struct {
	it   *Iter
	snap *Snapshot
	want blockRows
}

func (m *valueModel) open(mem *MemFS) {
	m.mem = mem
	m.v = openValueStore(m.t, Config{
		MemtableBytes: m.memtableBytes,
		FS: recycleCounter{faultfs.Hook(faultfs.LinkUnder(mem, &m.mu), func(path string) error {
			if strings.Contains(path, journalDir) || strings.Contains(path, "MANIFEST") {
				m.cut("")
			}
			return nil
		}), m.recycled},
		Fault: func(at fault.Point, _ uint32) {
			if slices.Contains(reclaimPoints, at) {
				m.cut(at)
			}
		},
	})
	m.v.must(m.v.RaiseFormat(newestVersion))
	m.states = []blockRows{m.v.read()}
}

func (m *valueModel) close() {
	m.closeReaders()
	m.v.close()
}

func (m *valueModel) cut(at fault.Point) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cutting {
		m.passed[at]++
		m.cuts = append(m.cuts, m.mem.CrashClone(CrashCloneCfg{UnsyncedDataPercent: 50 * m.cutRNG.IntN(3), RNG: m.cutRNG}))
	}
}

// withCuts records power cuts during one in three of its calls, and one after each call.
func (m *valueModel) withCuts(do func()) {
	set := func(on bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.cutting = on
	}
	defer set(false)
	set(m.rng.IntN(3) == 0)
	do()
	set(true)
	m.cut("")
}

// checkCuts recovers from each recorded cut, and sometimes continues with one.
func (m *valueModel) checkCuts() uint64 {
	cuts, resume, pick := m.cuts, m.rng.IntN(5) == 0, m.rng.Int()
	m.cuts = nil
	if len(cuts) == 0 {
		return 0
	}
	next := cuts[pick%len(cuts)].CrashClone(CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))})
	for _, mem := range cuts {
		m.checkCut(mem)
	}
	if resume {
		m.close()
		m.open(next)
	}
	return uint64(len(cuts))
}

func (m *valueModel) checkCut(mem *MemFS) {
	v := openValueStore(m.t, Config{FS: mem})
	defer v.close()
	got := v.read()
	if !slices.ContainsFunc(m.states, got.equal) {
		m.t.Fatalf("a power cut left %d rows, which are none of the %d possible states", len(got), len(m.states))
	}
	v.drain()
	v.want(got)
	v.wantNoLeak()
}

func (m *valueModel) current() blockRows { return m.states[len(m.states)-1] }

func (m *valueModel) step() {
	switch n := m.rng.IntN(100); {
	case n < 45:
		m.commit(m.put)
	case n < 63:
		m.commit(m.remove)
	case n < 70:
		// The collector must not rely on a later commit to sync this one.
		m.v.must(m.v.retireJournalFile())
		m.commit(m.remove)
		m.withCuts(m.v.drain)
	case n < 76:
		m.withCuts(m.ingest)
	case n < 78:
		span, next := m.span(), m.fork()
		next.remove(span)
		m.withCuts(func() { m.v.must(m.v.Excise(span)) })
	case n < 84:
		m.openReader()
	case n < 92:
		m.closeReaders()
	case n < 98:
		m.withCuts(func() {
			time.Sleep(time.Duration(m.rng.IntN(90)) * time.Second)
			synctest.Wait()
		})
	default:
		want := m.current()
		m.close()
		m.open(m.mem)
		m.v.want(want)
	}
	m.v.want(m.current())
}

func (m *valueModel) fork() blockRows {
	m.states = append(m.states, maps.Clone(m.current()))
	return m.current()
}

func (m *valueModel) commit(fill func(*Batch, blockRows)) {
	b, next, sync := m.v.NewBatch(), m.fork(), m.rng.IntN(2) == 0
	defer b.Close()
	fill(b, next)
	m.v.must(b.Commit(sync))
	if sync {
		m.states = []blockRows{next}
	}
}

// row returns one of few keys, so that some rows are overwritten.
func (m *valueModel) row() (k, v []byte) {
	size := []int{0, 19, 20, 21, 300, 5000, 9000, 20000}[m.rng.IntN(8)]
	return valueKey(1+m.rng.Uint32N(2), m.rng.Uint64N(3), m.rng.Uint32N(2), m.rng.IntN(20)), randomValue(m.rng.Uint64(), size)
}

func (m *valueModel) span() (s Span) {
	k, _ := m.row()
	at, _ := key.ParseBlock(k)
	switch m.rng.IntN(5) {
	case 0:
		s.Lo, s.Hi = key.AllBlockBounds(at.Group)
	case 1:
		s.Lo, s.Hi = key.BlockBounds(at.Group, at.Class, at.Segment, at.Shard)
	case 2:
		s.Lo, s.Hi = k, valueKey(at.Group, at.Segment+1, 1, 10)
	default:
		s.Lo, s.Hi = key.SegmentBounds(at.Group, at.Class, at.Segment)
	}
	return s
}

func (m *valueModel) put(b *Batch, next blockRows) {
	for range 1 + m.rng.IntN(6) {
		k, v := m.row()
		b.Set(k, v)
		next[string(k)] = v
	}
}

func (m *valueModel) remove(b *Batch, next blockRows) {
	span, oneByOne := m.span(), m.rng.IntN(3) == 0
	if !oneByOne {
		b.DeleteRange(span.Lo, span.Hi)
	}
	for _, k := range next.keys() {
		if oneByOne && span.Has([]byte(k)) {
			b.Delete([]byte(k))
		}
	}
	next.remove(span)
}

// ingest replaces a span by a gap or an excise, or gives up at the last moment.
func (m *valueModel) ingest() {
	span, rows := m.span(), blockRows{}
	for range 30 {
		if k, v := m.row(); span.Has(k) {
			rows[string(k)] = v
		}
	}
	tables, err := m.v.NewTables("model")
	m.v.must(err)
	defer func() { m.v.must(tables.Discard()) }()
	empty := span
	if m.rng.IntN(2) == 0 || len(rows) == 0 {
		empty = Span{}
		m.v.must(tables.Clear(span.Lo, span.Hi))
	}
	for _, k := range rows.keys() {
		m.v.must(tables.Set([]byte(k), rows[k]))
	}
	m.v.must(tables.Finish())
	if m.rng.IntN(2) == 0 { // as if the collector ran in the middle of Ingest
		m.v.must(tables.change.Prepare())
		m.v.drain()
	}
	if m.rng.IntN(4) > 0 {
		next := m.fork()
		next.remove(span)
		maps.Copy(next, rows)
		m.v.must(m.v.Ingest(tables, empty))
	}
}

func (m *valueModel) openReader() {
	r := modelReader{want: m.current()}
	var err error
	switch m.rng.IntN(3) {
	case 0:
		r.snap = m.v.NewSnapshot()
	case 1:
		r.it, err = m.v.NewIter(key.BlocksOfAllBounds())
	default: // an iterator that outlives its snapshot
		snap := m.v.NewSnapshot()
		r.it, err = snap.NewIter(key.BlocksOfAllBounds())
		m.v.must(snap.Close())
	}
	m.v.must(err)
	m.readers = append(m.readers, r)
}

func (m *valueModel) closeReaders() {
	for _, r := range m.readers {
		var err error
		if r.snap != nil {
			r.it, err = r.snap.NewIter(key.BlocksOfAllBounds())
			m.v.must(r.snap.Close())
		}
		if errors.Is(err, ErrReplaced) {
			continue
		}
		m.v.must(err)
		if got, err := readBlockRows(r.it); err != nil || !got.equal(r.want) {
			m.t.Errorf("a reader sees %d rows and error %v, want the %d of its moment", len(got), err, len(r.want))
		}
	}
	m.readers = nil
}

// blockRows is the content of the block key space.
type blockRows map[string][]byte

func (r blockRows) keys() []string         { return slices.Sorted(maps.Keys(r)) }
func (r blockRows) equal(o blockRows) bool { return maps.EqualFunc(r, o, bytes.Equal) }

func (r blockRows) remove(span Span) {
	maps.DeleteFunc(r, func(k string, _ []byte) bool { return span.Has([]byte(k)) })
}

// readBlockRows reads all rows of an iterator and closes it.
func readBlockRows(it *Iter) (blockRows, error) {
	rows := blockRows{}
	for ok := it.First(); ok; ok = it.Next() {
		rows[string(it.Key())] = bytes.Clone(it.Value())
	}
	return rows, it.Close()
}
