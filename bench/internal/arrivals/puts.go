// Package arrivals matches the records that readers receive with the puts that stored them, so
// that a load can time each record without writing a stamp into its payload.
//
// BySequence matches by sequence number. ByContent is for delivered objects, which have none.
// Both remember only the records that are still on their way, and both allow for a record that
// arrives before the response to its put.
package arrivals

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

// Arrival is a stored record of this load that has reached a reader.
type Arrival struct {
	Shard   uint32
	Bytes   int
	Due, At time.Time // when its put was scheduled, and when it arrived
}

// Puts is the source and the putter of a load whose records are matched. It passes each batch
// through unchanged.
type Puts struct {
	source load.Source
	putter load.Putter
	// stored is called with the results of each put, before the put counts as answered.
	stored func(b *load.Batch, results []client.PutResult, due time.Time)

	mu   sync.Mutex
	open map[*load.Batch]openPut
}

// openPut is a batch that has been handed out and has no response yet.
type openPut struct{ due, began time.Time }

func newPuts(source load.Source, stored func(*load.Batch, []client.PutResult, time.Time)) *Puts {
	return &Puts{source: source, stored: stored, open: map[*load.Batch]openPut{}}
}

// To sets the putter that does the work, and returns p. Call it before the load begins.
func (p *Puts) To(putter load.Putter) load.Putter {
	p.putter = putter
	return p
}

// Next implements load.Source.
func (p *Puts) Next(caller int, due time.Time) *load.Batch {
	b := p.source.Next(caller, due)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[b] = openPut{due, time.Now()}
	return b
}

// Prepare implements load.Preparer. Even if the putter has nothing to prepare, being a Preparer
// makes the load generate each batch before it is due.
func (p *Puts) Prepare(b *load.Batch) {
	if preparer, ok := p.putter.(load.Preparer); ok {
		preparer.Prepare(b)
	}
}

// Put implements load.Putter.
func (p *Puts) Put(ctx context.Context, b *load.Batch) ([]client.PutResult, error) {
	results, err := p.putter.Put(ctx, b)
	p.mu.Lock()
	due := p.open[b].due
	p.mu.Unlock()
	p.stored(b, results, due)
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, b)
	return results, err
}

// unanswered returns the time at which the oldest put without a response began. ok is false if
// there is none. A record that arrived before that time is not in any put that is still open.
func (p *Puts) unanswered() (since time.Time, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, put := range p.open {
		if !ok || put.began.Before(since) {
			since, ok = put.began, true
		}
	}
	return since, ok
}
