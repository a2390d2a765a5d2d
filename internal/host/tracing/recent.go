package tracing

import (
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// How much is remembered. Deliveries come long after puts; a push and the answer to its put
// pass each other within moments.
const (
	mostPuts     = 1024
	mostPassages = 256
)

// put is what a traced call has stored.
type put struct {
	Records

	span trace.SpanContext
}

// passage is what was pushed or delivered.
type passage struct {
	Records

	kind         string
	begun, ended time.Time
	err          error
}

// recent are the last puts and passages, each in a ring.
type recent struct {
	mu       sync.Mutex
	puts     []put
	nextPut  int
	passages []passage
	nextPass int
}

// stored notes a put, and gives what of it was passed on already.
func (r *recent) stored(p put) (already []passage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.puts, r.nextPut = keep(r.puts, r.nextPut, mostPuts, p)
	for i := range r.passages {
		if r.passages[i].meets(&p.Records) {
			already = append(already, r.passages[i])
		}
	}
	return already
}

// passed notes a passage, and gives the puts whose records were in it.
func (r *recent) passed(p passage) (of []put) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.passages, r.nextPass = keep(r.passages, r.nextPass, mostPassages, p)
	for i := range r.puts {
		if r.puts[i].meets(&p.Records) {
			of = append(of, r.puts[i])
		}
	}
	return of
}

// keep writes over the oldest when a ring is full.
func keep[T any](ring []T, next, most int, v T) ([]T, int) {
	if len(ring) < most {
		return append(ring, v), 0
	}
	ring[next] = v
	return ring, (next + 1) % most
}
