package storage

import (
	"errors"
	"runtime"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/key"
)

const (
	prefetchQueue = 256 // tables
	// prefetchStep is Linux's default readahead window. The kernel may truncate a larger request.
	prefetchStep = 128 << 10
)

// prefetcher reads new tables of key-value rows into the kernel's page cache.
//
// Tables are written with direct I/O, which suits stream records: few are ever read from a table.
// Key-value rows are read at random and rewritten by compactions, each of which would otherwise
// replace cached tables with ones that cost a disk read per block.
type prefetcher struct {
	store   *Store
	tables  chan newTable
	ending  chan struct{}
	running sync.WaitGroup
}

type newTable struct {
	name string
	size int64
}

func newPrefetcher(s *Store) *prefetcher {
	return &prefetcher{store: s, tables: make(chan newTable, prefetchQueue), ending: make(chan struct{})}
}

// add queues the output of a flush or compaction. Pebble holds its mutex, so add must not block.
func (p *prefetcher) add(tables []pebble.TableInfo) {
	for i := range tables {
		t := &tables[i]
		if !key.IsKV(t.Smallest.UserKey) {
			continue
		}
		select {
		case p.tables <- newTable{t.FileNum.String() + ".sst", int64(t.Size)}: //nolint:gosec // a size
		default: // the table is read on demand
		}
	}
}

func (p *prefetcher) start() {
	if runtime.GOOS != "linux" || p.store.disk != OSFS() {
		return // tables are not written with direct I/O
	}
	p.running.Go(func() {
		for {
			select {
			case t := <-p.tables:
				if err := p.prefetch(t); err != nil { // for example, a compaction has replaced it
					p.store.cfg.Logger.Debug("cannot prefetch a table", "file", t.name, "error", err)
				}
			case <-p.ending:
				return
			}
		}
	})
}

func (p *prefetcher) prefetch(t newTable) error {
	disk := p.store.disk
	f, err := disk.Open(disk.PathJoin(p.store.cfg.Dir, t.name))
	if err != nil {
		return err
	}
	var last [1]byte
	for at := int64(0); at < t.size && err == nil && p.store.Err() == nil; at += prefetchStep {
		_ = f.Prefetch(at, prefetchStep) // only a hint, and Pebble returns errno 0 as an error
		// Waiting for each step keeps the disk's queue short for the log's syncs.
		_, err = f.ReadAt(last[:], min(at+prefetchStep, t.size)-1)
	}
	return errors.Join(err, f.Close())
}

// stop does not wait if the store has failed, because its disk may not respond.
func (p *prefetcher) stop() {
	close(p.ending)
	if p.store.failed.Load() == nil {
		p.running.Wait()
	}
}
