package storage

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
)

// modelRows is the content of a store.
type modelRows map[string]string

// crashImage is a disk after a crash, and the contents that the store on it may have.
type crashImage struct {
	disk    *MemFS
	allowed []modelRows
	where   string
}

// journalModel drives one store from Open to Close, and copies its disk, as a power cut would leave
// it, before every file operation and at every fault point.
type journalModel struct {
	t     *testing.T
	rng   *rand.Rand
	disk  *MemFS
	store *Store
	rows  modelRows

	recycled *atomic.Int64

	mu      sync.Mutex
	cutRNG  *rand.Rand
	allowed []modelRows // the last durable state, and each one since
	images  []crashImage
	points  map[fault.Point]bool
}

const modelSegments, modelShards = 4, 3

func modelConfig(fs FS) Config {
	return Config{Dir: "data", FS: fs, MemtableBytes: 16 << 10, BlockCacheBytes: 64 << 10}
}

// TestJournalModel checks that a store holds a prefix of its commits after any power cut, and that
// the prefix includes everything that was synced. The first life of a store switches to the journal.
// Each later one starts from a crash of the one before, so recovery is interrupted as well.
func TestJournalModel(t *testing.T) {
	testenv.SlowUnderRace(t)
	for seed := range testenv.Size[uint64](1, 10) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng, points := rand.New(rand.NewPCG(seed, 1)), map[fault.Point]bool{}
			image, cuts := crashImage{disk: NewCrashableMem(), allowed: []modelRows{{}}}, 0
			var recycled atomic.Int64
			mustClose(t, open(t, modelConfig(image.disk)))
			for range testenv.Size(2, 4) {
				m := &journalModel{t: t, rng: rng, cutRNG: rand.New(rand.NewPCG(rng.Uint64(), 2)), points: points, recycled: &recycled}
				images := m.live(image)
				for i, image := range images {
					if !testenv.Race() || i%8 == 0 {
						image.check(t)
						cuts++
					}
				}
				image = images[len(images)/2+m.cutRNG.IntN(len(images)/2)]
			}
			t.Logf("%d power cuts; %d files recycled", cuts, recycled.Load())
			if recycled.Load() == 0 {
				t.Error("no journal file was recycled")
			}
			for _, at := range []fault.Point{
				fault.JournalWritten, fault.JournalSealed, fault.JournalCreated, fault.JournalCheckpointed,
				fault.JournalReplayed, fault.JournalPrepared, fault.JournalSwitched,
			} {
				if !points[at] {
					t.Errorf("no power cut at %q", at)
				}
			}
		})
	}
}

func (m *journalModel) live(from crashImage) []crashImage {
	m.disk, m.allowed = from.disk, from.allowed
	cfg := modelConfig(faultfs.Hook(faultfs.LinkUnder(m.disk, &m.mu), func(path string) error { m.cut(path); return nil }))
	cfg.FS = recycleCounter{cfg.FS, m.recycled}
	cfg.Fault = func(at fault.Point, _ uint32) { m.cut(string(at)) }
	m.store = open(m.t, cfg)
	m.rows = from.match(m.t, m.store)
	m.durable() // a tail that recovery has cut must not return
	for step := range testenv.Size(16, 40) {
		if step == 3 {
			m.commit(true)
			m.must(m.store.RaiseFormat(journalVersion))
		}
		if step == 12 {
			m.recycle()
		}
		m.step()
		crashImage{allowed: []modelRows{m.rows}, where: "no crash"}.match(m.t, m.store)
	}
	mustClose(m.t, m.store)
	m.durable()
	m.cut("the end")
	return m.images
}

func (m *journalModel) cut(where string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.points[fault.Point(where)] = true
	kept := []int{0, 50, 90, 100}[m.cutRNG.IntN(4)]
	m.images = append(m.images, crashImage{
		disk:    m.disk.CrashClone(CrashCloneCfg{UnsyncedDataPercent: kept, RNG: m.cutRNG}),
		allowed: slices.Clone(m.allowed),
		where:   fmt.Sprintf("cut %d at %s, keeping %d%%", len(m.images), where, kept),
	})
}

// announce allows the present rows after a crash.
func (m *journalModel) announce() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.allowed = append(m.allowed, maps.Clone(m.rows))
}

// durable allows nothing but the present rows.
func (m *journalModel) durable() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.allowed = []modelRows{maps.Clone(m.rows)}
}

func (m *journalModel) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *journalModel) step() {
	switch n := m.rng.IntN(24); n {
	case 0:
		m.commit(false)
		m.must(m.store.Flush())
		m.durable()
	case 1:
		m.must(m.store.SyncWAL())
		m.durable()
	case 2:
		m.must(m.store.retireJournalFile())
	case 3:
		span := m.dropSegment(m.rng.Uint64N(modelSegments))
		m.announce()
		m.must(m.store.Excise(span))
		m.durable()
	case 4:
		m.ingest()
	default:
		m.commit(n%2 == 0)
	}
}

// recycle fills a journal file with a row that is not a block, frees it, and continues in a spare.
func (m *journalModel) recycle() {
	m.must(m.store.RaiseFormat(newestVersion))
	k, v := string(key.Log(1, 0)), strings.Repeat("spare", 4<<10)
	m.rows[k] = v
	m.announce()
	set(m.t, m.store, true, k, v)
	m.durable()
	m.must(m.store.retireJournalFile())
	m.must(m.store.collector.Drain(m.t.Context()))
	m.must(m.store.retireJournalFile())
}

func (m *journalModel) value() []byte {
	size := []int{0, 19, 21, 300, 5000, 20000}[m.rng.IntN(6)]
	if size == 21 && m.store.journaled() {
		size = 20 // as long as a reference
	}
	return []byte(strings.Repeat(fmt.Sprintf("%07x", m.rng.Uint32()>>4), size/7+1)[:size])
}

func (m *journalModel) dropSegment(segment uint64) Span {
	span := Span{Lo: blockKey(segment, 0).Append(nil), Hi: blockKey(segment, modelShards).Append(nil)}
	maps.DeleteFunc(m.rows, func(k, _ string) bool { return string(span.Lo) <= k && k < string(span.Hi) })
	return span
}

func (m *journalModel) commit(sync bool) {
	b := m.store.NewBatch()
	defer b.Close()
	var borrowed [][]byte
	for range 1 + m.rng.IntN(4) {
		segment := m.rng.Uint64N(modelSegments)
		k, v := blockKey(segment, m.rng.Uint32N(modelShards)).Append(nil), m.value()
		switch m.rng.IntN(10) {
		case 0:
			b.Delete(k)
			delete(m.rows, string(k))
			continue
		case 1:
			span := m.dropSegment(segment)
			b.DeleteRange(span.Lo, span.Hi)
			continue
		case 2:
			k = key.Log(1, segment)
			b.Set(k, v)
		case 3:
			toKey, toValue := b.SetDeferred(len(k), len(v))
			copy(toKey, k)
			copy(toValue, v)
		case 4, 5:
			b.Set(k, v)
			m.rows[string(k)] = string(v)
			clear(k) // Set must have copied both
			clear(v)
			continue
		default:
			b.SetBorrowed(k, v)
			borrowed = append(borrowed, k, v)
		}
		m.rows[string(k)] = string(v)
	}
	m.announce()
	m.must(b.Commit(sync))
	for _, buf := range borrowed {
		clear(buf)
	}
	if sync {
		m.durable()
	}
}

func (m *journalModel) ingest() {
	segment := m.rng.Uint64N(modelSegments)
	span, k, v := m.dropSegment(segment), blockKey(segment, 1).Append(nil), append(m.value(), "ingested"...)
	m.rows[string(k)] = string(v)
	tables, err := m.store.NewTables("model")
	m.must(err)
	m.must(errors.Join(tables.Set(k, v), tables.Finish()))
	m.announce()
	m.must(m.store.Ingest(tables, span))
	m.durable()
	m.must(tables.Discard())
}

// check opens a copy of the disk read-only and then for writing. Both must see the same rows.
func (c crashImage) check(t *testing.T) {
	cfg := modelConfig(keepAll(c.disk))
	for _, cfg.ReadOnly = range []bool{true, false} {
		s, err := Open(cfg)
		if err != nil {
			t.Fatalf("%s, read-only %t: %v", c.where, cfg.ReadOnly, err)
		}
		seen := c
		seen.allowed = []modelRows{c.match(t, s)}
		c = seen
		mustClose(t, s)
	}
}

// match returns the rows of the store, which must be among those allowed.
func (c crashImage) match(t *testing.T, s *Store) modelRows {
	t.Helper()
	rows := modelRows{}
	var logs, blocks Span
	logs.Lo, logs.Hi = key.LogBounds(1)
	blocks.Lo, blocks.Hi = key.BlocksOfAllBounds()
	for _, span := range []Span{logs, blocks} {
		it, err := s.NewIter(span.Lo, span.Hi)
		if err != nil {
			t.Fatalf("%s: %v", c.where, err)
		}
		for ok := it.First(); ok; ok = it.Next() {
			rows[string(it.Key())] = string(it.Value())
		}
		if err := it.Close(); err != nil {
			t.Fatalf("%s: %v", c.where, err)
		}
	}
	if !slices.ContainsFunc(c.allowed, func(want modelRows) bool { return maps.Equal(rows, want) }) {
		t.Fatalf("%s: the store's %d rows match none of the %d allowed states", c.where, len(rows), len(c.allowed))
	}
	return rows
}
