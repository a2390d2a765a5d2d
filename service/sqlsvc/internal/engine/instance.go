package engine

import (
	"fmt"
	"runtime/debug"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/operator"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Limits bound the resources of an Instance. A zero field means the default.
type Limits = operator.Limits

// LimitError says which limit an Instance exceeded.
type LimitError = operator.LimitError

// ErrInterrupted is the error of an Instance after Interrupt.
var ErrInterrupted = operator.ErrInterrupted

// PanicError is a bug in the engine or in a subscriber. It stops only the Instance that met it.
type PanicError struct {
	Cause any
	Stack []byte // for the node's log
}

func (e *PanicError) Error() string {
	return fmt.Sprintf("internal error in the SQL engine: %v", e.Cause)
}

// catch must be deferred. It turns a panic into an error.
func catch(err *error) {
	switch cause := recover().(type) {
	case nil:
	case operator.Abort:
		*err = cause.Err
	default:
		*err = &PanicError{Cause: cause, Stack: debug.Stack()}
	}
}

// Instance is a running Program. Every error is fatal: later calls return it again, and the state
// can no longer be saved. Only Interrupt is safe for concurrent use.
type Instance struct {
	catalog Catalog
	graph   *operator.Graph
	err     error
}

// New returns an Instance with empty windows and an empty reference table. If even that exceeds
// the limits, the first call that can fail says so.
func (p *Program) New(limits Limits) *Instance {
	i := &Instance{catalog: p.catalog}
	err := i.run(func() error {
		i.graph = operator.NewGraph(p.script, limits)
		return nil
	})
	if err != nil {
		i.graph = operator.NewGraph(&plan.Script{Streams: p.script.Streams}, limits)
	}
	return i
}

// run calls step unless the Instance has failed, and remembers its error.
func (i *Instance) run(step func() error) error {
	if i.err == nil {
		func() {
			defer catch(&i.err)
			i.err = step()
		}()
	}
	return i.err
}

// Err returns the error that stopped the Instance, or nil.
func (i *Instance) Err() error { return i.err }

// Subscribe calls f for each row of a stream, from within the call that produces it. It returns
// false if there is no such stream. f may call cancel and Interrupt, but no other method.
func (i *Instance) Subscribe(stream string, f func(value.Row)) (cancel func(), ok bool) {
	return i.graph.Subscribe(stream, f)
}

// SetTable replaces the reference table, which is not part of a snapshot. It copies what the pumps
// need. A row on which an expression fails goes to the error stream.
func (i *Instance) SetTable(rows [][]value.Value) error {
	return i.run(func() error {
		for _, row := range rows {
			if len(row) != len(i.catalog.TableColumns) {
				return fmt.Errorf("a reference row has %d columns instead of %d", len(row), len(i.catalog.TableColumns))
			}
		}
		i.graph.SetTable(rows)
		return nil
	})
}

// Push processes rows of an input, which hold Catalog.Columns followed by value.SourceColumns.
// Their times must not precede an earlier row of any input, or an earlier bound.
func (i *Instance) Push(input int, rows []value.Row) error {
	return i.run(func() error {
		if input < 0 || input >= len(i.catalog.Inputs) {
			return fmt.Errorf("input %d does not exist", input)
		}
		width := len(i.catalog.Columns) + len(value.SourceColumns)
		earliest := max(i.graph.Now(), -operator.MaxTimeMs)
		for _, row := range rows {
			if len(row.Values) != width {
				return fmt.Errorf("an input row has %d columns instead of %d", len(row.Values), width)
			}
			if row.Time < earliest || row.Time > operator.MaxTimeMs {
				return fmt.Errorf("an input row has the time %d, which is not between %d and %d", row.Time, earliest, int64(operator.MaxTimeMs))
			}
			earliest = row.Time
		}
		i.graph.Push(input, rows)
		return nil
	})
}

// Reject sends a source record to the error stream. Like a row, it advances the time. If that
// fails, Err and the next call return the error.
func (i *Instance) Reject(time int64, cause *value.RowError, record []byte) {
	_ = i.run(func() error {
		i.graph.Reject(time, cause, record)
		return nil
	})
}

// Advance promises that no later row has a time below bound, and closes windows accordingly.
// math.MaxInt64 ends the input.
func (i *Instance) Advance(bound int64) error {
	return i.run(func() error {
		i.graph.Advance(bound)
		return nil
	})
}

// NextTimer returns the lowest bound that would close a window or release memory, if there is one.
func (i *Instance) NextTimer() (bound int64, ok bool) { return i.graph.NextTimer() }

// StateBytes returns the approximate memory of windows, models and the reference table.
func (i *Instance) StateBytes() int64 { return i.graph.StateBytes() }

// TakeLosses returns the values that the code has cut to a length since the last call.
func (i *Instance) TakeLosses() value.Losses { return i.graph.TakeLosses() }

// Snapshot appends the state to b. If Err is not nil afterwards, it has appended nothing.
func (i *Instance) Snapshot(b []byte) []byte {
	_ = i.run(func() error {
		b = i.graph.Snapshot(b)
		return nil
	})
	return b
}

// Restore replaces the state with a snapshot, which may come from other code: pumps whose name and
// definition are unchanged keep their state, and the others start empty.
func (i *Instance) Restore(b []byte) error {
	return i.run(func() error { return i.graph.Restore(b, false) })
}

// Resume is Restore for a snapshot of the same code. It fails instead of discarding a pump's state.
func (i *Instance) Resume(b []byte) error {
	return i.run(func() error { return i.graph.Restore(b, true) })
}

// Interrupt makes the current and all later processing fail with ErrInterrupted.
func (i *Instance) Interrupt() { i.graph.Interrupt() }
