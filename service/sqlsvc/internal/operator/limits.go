package operator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Limits bound the resources of a Graph. A zero field means the default.
type Limits struct {
	// StateBytes limits windows, models and the indexes of the reference table. Default: 256 MiB.
	StateBytes int64
	// RowsPerInput limits the rows that joins and pumps produce from one input row, errors
	// included. Joins may compare 100 times as many pairs, and expressions may take 10,000 times
	// as many steps. Default: 100,000.
	RowsPerInput int64
	// BytesPerInput limits the size of the rows that pumps produce from one input row.
	// Default: 64 MiB.
	BytesPerInput int64
	// OnGrowth, if set, receives the size of the state between rows, each time that it has grown by
	// 256 KiB. It may call Interrupt to enforce a limit that several graphs share.
	OnGrowth func(stateBytes int64)
}

const (
	growthBytes       = 256 << 10
	comparisonsPerRow = 100
	stepsPerRow       = 10_000
	unlimited         = 1 << 48 // keeps allowances from overflowing
)

func (l Limits) withDefaults() Limits {
	return Limits{
		StateBytes:    cmp.Or(l.StateBytes, 256<<20),
		RowsPerInput:  min(cmp.Or(l.RowsPerInput, 100_000), unlimited),
		BytesPerInput: min(cmp.Or(l.BytesPerInput, 64<<20), unlimited),
		OnGrowth:      l.OnGrowth,
	}
}

// LimitError says which limit an application exceeded.
type LimitError struct{ Message string }

func (e *LimitError) Error() string { return e.Message }

// ErrInterrupted ends the work of a Graph after Interrupt.
var ErrInterrupted = errors.New("the SQL application was interrupted")

// Abort is the panic with which a Graph stops at a limit or an interruption. The Graph cannot be
// used afterwards, so operators need no error paths to keep it consistent.
type Abort struct{ Err error }

func exceeded(message string, args ...any) {
	panic(Abort{&LimitError{Message: fmt.Sprintf(message, args...)}})
}

// allowance is the work that may still follow from one input row, or one timer of the main clock.
type allowance struct {
	rows, bytes, comparisons, steps int64
	released                        int // the most rows that one operator has released so far
}

// renew starts the allowance of an input row or a timer.
func (g *Graph) renew() {
	g.left = allowance{}
	g.grant()
}

// release precedes the nth row, from 0, that an operator releases from its state at once. Each
// such row adds the allowance of an input row. Only a new maximum of n counts, or else a chain of
// small windows could multiply rows without limit.
func (g *Graph) release(n int) {
	if n > g.left.released {
		g.left.released = n
		g.grant()
	}
}

func (g *Graph) grant() {
	g.grownFrom = min(g.grownFrom, g.budget.Used)
	if g.budget.Used-g.grownFrom >= growthBytes && g.limits.OnGrowth != nil {
		g.grownFrom = g.budget.Used
		g.limits.OnGrowth(g.budget.Used)
	}
	g.checkInterrupt()
	g.left.rows = min(g.left.rows+g.limits.RowsPerInput, unlimited)
	g.left.bytes = min(g.left.bytes+g.limits.BytesPerInput, unlimited)
	g.left.comparisons = min(g.left.comparisons+g.limits.RowsPerInput*comparisonsPerRow, unlimited)
	g.left.steps = min(g.left.steps+g.limits.RowsPerInput*stepsPerRow, unlimited)
}

func (g *Graph) checkInterrupt() {
	if g.interrupted.Load() {
		panic(Abort{ErrInterrupted})
	}
}

// produce accounts for a row of the given size.
func (p *pump) produce(size int) {
	g := p.graph
	g.checkInterrupt()
	if g.left.rows--; g.left.rows < 0 {
		exceeded("pump %q exceeded the limit of %d rows produced from one input row; narrow the join condition or shorten the window",
			p.name, g.limits.RowsPerInput)
	}
	if g.left.bytes -= int64(size); g.left.bytes < 0 {
		exceeded("pump %q exceeded the limit of %d bytes produced from one input row; select fewer columns or narrow the join condition",
			p.name, g.limits.BytesPerInput)
	}
}

// compare accounts for a pair of rows that a join tests.
func (p *pump) compare() {
	g := p.graph
	g.checkInterrupt()
	if g.left.comparisons--; g.left.comparisons < 0 {
		exceeded("pump %q exceeded the limit of %d join comparisons for one input row; add an equality to the join condition",
			p.name, g.limits.RowsPerInput*comparisonsPerRow)
	}
}

// spend accounts for the steps of an expensive expression, such as a regular expression.
func (p *pump) spend(steps int) {
	g := p.graph
	g.checkInterrupt()
	if g.left.steps -= int64(steps); g.left.steps < 0 {
		exceeded("pump %q exceeded the limit of %d expression steps for one input row; use fewer or simpler patterns",
			p.name, g.limits.RowsPerInput*stepsPerRow)
	}
}

func (g *Graph) stateExceeded() {
	largest := slices.MaxFunc(g.pumps, func(a, b *pump) int { return cmp.Compare(a.stateBytes(), b.stateBytes()) })
	exceeded("the application exceeded the limit of %d bytes of state, and %q holds the most; use shorter windows, fewer keys or a smaller reference table",
		g.limits.StateBytes, largest.name)
}
