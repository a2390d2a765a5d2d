package jq

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"
)

// Time is counted in steps of some tens of nanoseconds and not by the clock, so that every
// attempt to deliver a batch, on any node, fails the same records.
const (
	maxSteps       = 20_000_000 // for one record
	stepsPerByte   = 50         // a record's own allowance
	minRecordSteps = 2000
	reserveSteps   = 100_000_000 // shared by the records of a batch
	maxBatchSteps  = 2_000_000_000

	maxBytes = 64 << 20 // allocated for one record, whether or not still in use
	maxDepth = 20_000   // of nested filters, values and regular expressions
)

// What operations cost.
const (
	bytesPerStep = 32 // copied, hashed or searched in bulk
	elementBytes = 32 // an array element and what it boxes
	memberBytes  = 64 // an object member
)

// A run that passes heavySteps or heavyBytes continues only while it holds one of heavySlots.
// That bounds the processors and memory that expensive queries take from the node together.
const (
	heavySteps = 1_000_000
	heavyBytes = 4 << 20
	checkEvery = 1 << 14 // steps between looks at the context
)

var heavySlots = make(chan struct{}, min(2, max(1, runtime.GOMAXPROCS(0)/2)))

var (
	errSteps      = fmt.Errorf("the query takes more than %d steps for this record; simplify it", maxSteps)
	errBatchSteps = errors.New("the query has used up the steps of this batch; simplify it, or retry the record")
	errBytes      = fmt.Errorf("the query needs more than %d MiB for this record; simplify it, or put smaller records", maxBytes>>20)
	errDepth      = fmt.Errorf("the query or its data is nested more than %d levels deep; use less recursion", maxDepth)
	errInternal   = errors.New("internal error in jq")
)

// machine is one run of a query. Any code whose work or allocation depends on the size of a value
// must call step or alloc before doing it, or as it goes. Values share subtrees, so even a walk
// over an existing value can take exponential time.
type machine struct {
	ctx   context.Context
	batch *Batch
	now   time.Time

	steps, maxSteps int64
	nextCheck       int64
	bytes           int64
	depth           int
	heavy           bool
}

// abort is the panic that ends a run. Unlike an exception, a query cannot catch it.
type abort struct{ err error }

func (m *machine) run(f func() error) (err error) {
	defer func() {
		if m.heavy {
			<-heavySlots
		}
		switch p := recover().(type) {
		case nil:
		case abort:
			err = p.err
		default: // A bug here must cost one record, not crash the node at every start.
			err = fmt.Errorf("%w: %v", errInternal, p)
		}
	}()
	return f()
}

func (m *machine) step(n int) {
	if m.steps += int64(n); m.steps >= m.nextCheck {
		m.check()
	}
}

// scan counts a bulk operation on n bytes.
func (m *machine) scan(n int) { m.step(1 + n/bytesPerStep) }

func (m *machine) alloc(n int) {
	if n < 0 || int64(n) > maxBytes-m.bytes {
		panic(abort{errBytes})
	}
	if m.bytes += int64(n); m.bytes > heavyBytes {
		m.becomeHeavy()
	}
	m.scan(n)
}

func (m *machine) check() {
	switch {
	case m.ctx.Err() != nil:
		panic(abort{m.ctx.Err()})
	case m.steps > m.maxSteps && m.maxSteps < maxSteps:
		panic(abort{errBatchSteps})
	case m.steps > m.maxSteps:
		panic(abort{errSteps})
	case m.steps > heavySteps:
		m.becomeHeavy()
	}
	m.nextCheck = min(m.steps+checkEvery, m.maxSteps+1)
}

func (m *machine) becomeHeavy() {
	if m.heavy {
		return
	}
	select {
	case heavySlots <- struct{}{}:
		m.heavy = true
	case <-m.ctx.Done():
		panic(abort{m.ctx.Err()})
	}
}

// enter counts a step and a level of recursion, until leave.
func (m *machine) enter() {
	const frameBytes = 512
	m.step(1)
	if m.depth++; m.depth > heavyBytes/frameBytes {
		if m.depth > maxDepth {
			panic(abort{errDepth})
		}
		m.becomeHeavy()
	}
}

func (m *machine) leave() { m.depth-- }

// exception is an error that a query can catch.
type exception struct{ value any }

func (e *exception) Error() string { return "jq exception" }

func (m *machine) throw(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	m.step(10)
	m.alloc(len(text))
	return &exception{validUTF8(text)}
}

// mismatch returns jq's error for a value that an operation does not take.
func (m *machine) mismatch(v any, problem string) error {
	return m.throw("%s %s", m.describe(v), problem)
}

func (m *machine) mismatch2(a, b any, problem string) error {
	return m.throw("%s and %s %s", m.describe(a), m.describe(b), problem)
}

func (m *machine) describe(v any) string { return typeOf(v) + " (" + m.excerpt(v, 14) + ")" }

// report returns the message of an exception that nothing caught.
func (m *machine) report(e *exception) string {
	if text, ok := e.value.(string); ok {
		return fmt.Sprintf("%.300s", text)
	}
	return m.excerpt(e.value, 300) + " (not a string)"
}
