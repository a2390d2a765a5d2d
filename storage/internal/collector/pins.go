package collector

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/values"
)

// Pin keeps the values that a reader can see. All methods do nothing on a nil Pin.
type Pin struct {
	c      *Collector
	serial uint64
	newest atomic.Uint32 // the last journal file that the reader can see
	users  atomic.Int32
}

type pins struct {
	mu     sync.Mutex
	serial uint64
	open   map[*Pin]struct{}
}

// Pin must be called before a reader takes its view of the rows.
func (c *Collector) Pin() *Pin {
	p := &Pin{c: c}
	p.newest.Store(math.MaxUint32)
	p.users.Store(1)
	c.pins.mu.Lock()
	defer c.pins.mu.Unlock()
	p.serial = c.pins.serial
	c.pins.open[p] = struct{}{}
	return p
}

// Viewed says that the reader has its view, so that it keeps no later journal file.
func (p *Pin) Viewed() {
	if p != nil {
		p.newest.Store(p.c.notes.file.Load())
	}
}

// Share returns p for one more reader of the same view, which must release it too.
func (p *Pin) Share() *Pin {
	if p != nil {
		p.users.Add(1)
	}
	return p
}

// Release ends one reader's use of p.
func (p *Pin) Release() {
	if p == nil || p.users.Add(-1) > 0 {
		return
	}
	p.c.pins.mu.Lock()
	defer p.c.pins.mu.Unlock()
	delete(p.c.pins.open, p)
}

// barrier returns a positive number that separates the existing pins from later ones.
func (a *pins) barrier() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.serial++
	return a.serial
}

// keep reports whether a reader from before the barrier may use the file.
func (a *pins) keep(file uint32, barrier uint64) bool {
	if barrier == 0 || planted.On(planted.ReadersIgnored) {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range a.open {
		if p.serial < barrier && (file >= values.FirstIngested || file <= p.newest.Load()) {
			return true
		}
	}
	return false
}
