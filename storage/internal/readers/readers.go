// Package readers keeps reads away from a closed Pebble, which panics. A read can outlive the component that
// began it, for example while it waits for an object store. The package also keeps reads away from rows that
// are being replaced.
package readers

import (
	"sync/atomic"
	"time"
)

// Gate counts active reads. The zero value is open.
type Gate struct {
	active   atomic.Int64
	rejected atomic.Bool
}

// Enter returns false once the store is closing. Otherwise the caller must call Leave.
func (g *Gate) Enter() bool {
	g.active.Add(1)
	if g.rejected.Load() {
		g.Leave()
		return false
	}
	return true
}

// Leave ends a read.
func (g *Gate) Leave() { g.active.Add(-1) }

// Drain rejects new reads and waits for the active ones, unless the store fails. The timeout turns a
// leaked iterator into an error from Pebble's Close, instead of a hang.
func (g *Gate) Drain(failed <-chan struct{}) {
	g.rejected.Store(true)
	for deadline := time.Now().Add(10 * time.Second); g.active.Load() > 0 && time.Now().Before(deadline); {
		select {
		case <-failed:
			return
		case <-time.After(time.Millisecond):
		}
	}
}
