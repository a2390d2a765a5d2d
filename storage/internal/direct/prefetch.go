// Package direct writes a store's logs and tables past the page cache, and reads back into it
// the tables that belong there.
package direct

import (
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/storage/key"
)

const (
	prefetchQueue = 256 // tables
	// prefetchStep is Linux's default readahead window. The kernel may truncate a larger request.
	prefetchStep = 128 << 10
)

// Prefetcher reads new tables of key-value rows into the kernel's page cache.
//
// Tables are written with direct I/O, which suits stream records: few are ever read from a table.
// Key-value rows are read at random and rewritten by compactions, each of which would otherwise
// replace cached tables with ones that cost a disk read per block.
type Prefetcher struct {
	disk    vfs.FS
	dir     string
	log     *slog.Logger
	stopped atomic.Bool
	tables  chan newTable
	ending  chan struct{}
	running sync.WaitGroup
}

type newTable struct {
	name string
	size int64
}

// NewPrefetcher returns a Prefetcher for the tables in dir.
func NewPrefetcher(disk vfs.FS, dir string, log *slog.Logger) *Prefetcher {
	return &Prefetcher{disk: disk, dir: dir, log: log, tables: make(chan newTable, prefetchQueue), ending: make(chan struct{})}
}

// Add queues the output of a flush or compaction. Pebble holds its mutex, so Add must not block.
func (p *Prefetcher) Add(tables []pebble.TableInfo) {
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

// Start begins to read the queued tables.
func (p *Prefetcher) Start() {
	if runtime.GOOS != "linux" || p.disk != vfs.Default {
		return // tables are not written with direct I/O
	}
	p.running.Go(func() {
		for {
			select {
			case t := <-p.tables:
				if err := p.prefetch(t); err != nil { // for example, a compaction has replaced it
					p.log.Debug("cannot prefetch a table", "file", t.name, "error", err)
				}
			case <-p.ending:
				return
			}
		}
	})
}

func (p *Prefetcher) prefetch(t newTable) error {
	disk := p.disk
	f, err := disk.Open(disk.PathJoin(p.dir, t.name))
	if err != nil {
		return err
	}
	var last [1]byte
	for at := int64(0); at < t.size && err == nil && !p.stopped.Load(); at += prefetchStep {
		_ = f.Prefetch(at, prefetchStep) // only a hint, and Pebble returns errno 0 as an error
		// Waiting for each step keeps the disk's queue short for the log's syncs.
		_, err = f.ReadAt(last[:], min(at+prefetchStep, t.size)-1)
	}
	return errors.Join(err, f.Close())
}

// Stop ends the Prefetcher. A failed store should not wait, because its disk may not respond.
func (p *Prefetcher) Stop(wait bool) {
	p.stopped.Store(true)
	close(p.ending)
	if wait {
		p.running.Wait()
	}
}
