package storage

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/storage/key"
)

// commitLoad is what Raft groups do to a store: a synced append, then an unsynced apply.
type commitLoad struct {
	groups, valueBytes, commits int
}

func (l commitLoad) String() string {
	return fmt.Sprintf("groups=%d/KiB=%d", l.groups, l.valueBytes>>10)
}

// BenchmarkJournalSmallCommits reports the journal's rate of synced commits relative to that of
// Pebble's log: the median of rounds in which the two take ten turns each. Use -benchtime=3x.
func BenchmarkJournalSmallCommits(b *testing.B) {
	stores := []*Store{openAt(b, journalVersion-1), openAt(b, journalVersion)}
	for _, s := range stores {
		defer s.Close()
		// Pebble's log is fastest once its memtables have grown and it reuses its files.
		commitLoad{1, 512 << 10, 400}.run(b, s, 0)
	}
	segment := uint64(0)
	for _, load := range []commitLoad{{1, 1 << 10, 150}, {3, 1 << 10, 100}, {8, 1 << 10, 50}, {3, 16 << 10, 50}} {
		b.Run(load.String(), func(b *testing.B) {
			var ratios []float64
			for b.Loop() {
				var seconds [2]float64
				for turn := range 20 {
					begun := time.Now()
					segment++
					load.run(b, stores[turn%2], segment)
					seconds[turn%2] += time.Since(begun).Seconds()
				}
				ratios = append(ratios, seconds[0]/seconds[1])
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "journal/wal")
		})
	}
}

// BenchmarkJournalBytes reports the bytes that the process writes per byte put, and its CPU time,
// including the flush at Close.
func BenchmarkJournalBytes(b *testing.B) {
	for _, load := range []commitLoad{{3, 64 << 10, 128}, {3, 512 << 10, 16}} {
		for _, version := range []uint32{journalVersion - 1, journalVersion} {
			b.Run(fmt.Sprintf("%v/version=%d", load, version), func(b *testing.B) {
				s, segments := openAt(b, version), uint64(0)
				cpuBefore, writtenBefore := processCost(b)
				for b.Loop() {
					for range 8 {
						segments++
						load.run(b, s, segments)
					}
				}
				if err := s.Close(); err != nil {
					b.Fatal(err)
				}
				cpu, written := processCost(b)
				put := float64(segments) * float64(load.groups*load.valueBytes*load.commits)
				b.ReportMetric((written-writtenBefore)/put, "written/put")
				b.ReportMetric((cpu-cpuBefore)/put, "cpu-s/GB")
			})
		}
	}
}

func processCost(b *testing.B) (cpuNanoseconds, writtenBytes float64) {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return float64(u.Utime.Nano() + u.Stime.Nano()), float64(u.Oublock) * 512
}

func openAt(b *testing.B, version uint32) *Store {
	s, err := Open(Config{Dir: b.TempDir()})
	if err == nil {
		err = s.RaiseFormat(version)
	}
	if err != nil {
		b.Fatal(err)
	}
	return s
}

// run writes one segment of each group.
func (l commitLoad) run(b *testing.B, s *Store, segment uint64) {
	var groups sync.WaitGroup
	for group := range uint32(l.groups) {
		groups.Go(func() { l.write(b, s, group+1, segment) })
	}
	groups.Wait()
}

func (l commitLoad) write(b *testing.B, s *Store, group uint32, segment uint64) {
	value := make([]byte, l.valueBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	for index := range uint64(l.commits) {
		block := key.BlockKey{Group: group, Segment: segment}.Append(nil)
		binary.BigEndian.PutUint64(block[len(block)-8:], index)
		entry, applied := s.NewBatch(), s.NewBatch()
		entry.SetBorrowed(block, value)
		entry.Set(key.Log(group, segment<<16|index), value[:100])
		applied.Set(key.GroupState(group, "applied"), value[:50])
		for _, batch := range []*Batch{entry, applied} {
			if err := batch.Commit(batch == entry); err != nil {
				b.Error(err)
			}
			batch.Close()
		}
	}
}
