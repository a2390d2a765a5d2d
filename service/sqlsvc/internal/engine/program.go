// Package engine compiles streaming SQL and runs it as a deterministic state machine.
package engine

import (
	"errors"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// ErrorStream is the name of the stream that receives rejected rows.
const ErrorStream = "error_stream"

// Catalog describes what exists before the code runs.
type Catalog struct {
	Inputs       []string       // PREFIX_001, PREFIX_002, …
	Columns      []value.Column // of each input, without value.SourceColumns
	Table        string         // the reference table, or ""
	TableColumns []value.Column
}

// Stream is an in-application stream. Subscribers receive exactly these columns.
type Stream struct {
	Name    string
	Columns []value.Column
}

// Limits bound the resources of an Instance. A zero field means the default.
type Limits struct {
	StateBytes   int64 // windows and the reference table; default 256 MiB
	RowsPerInput int64 // rows that one input row may produce in all pumps
}

// LimitError says which limit an Instance exceeded.
type LimitError struct{ Message string }

func (e *LimitError) Error() string { return e.Message }

// ErrInterrupted is the error of an Instance after Interrupt.
var ErrInterrupted = errors.New("the SQL application was interrupted")

// Program is compiled code. It is immutable and safe for concurrent use.
type Program struct{}

// Instance is a running Program. Only Interrupt is safe for concurrent use.
type Instance struct{}

func Compile(code string, c Catalog) (*Program, error)       { return nil, errors.ErrUnsupported }
func CompileQuery(query string, c Catalog) (*Program, error) { return nil, errors.ErrUnsupported }

// Result returns the stream that receives the rows of CompileQuery's query.
func (p *Program) Result() Stream      { return Stream{} }
func (p *Program) Streams() []Stream   { return nil }
func (p *Program) UsedColumns() []bool { return nil }

// UsesTable reports whether a pump reads the reference table.
func (p *Program) UsesTable() bool      { return false }
func (p *Program) New(Limits) *Instance { return &Instance{} }

func (i *Instance) Subscribe(stream string, f func(value.Row)) (cancel func(), ok bool) {
	return nil, false
}

// SetTable replaces the reference table, which is not part of a snapshot. The Instance keeps rows.
func (i *Instance) SetTable(rows [][]value.Value) error { return errors.ErrUnsupported }

// Push processes rows that hold Catalog.Columns followed by value.SourceColumns.
func (i *Instance) Push(input int, rows []value.Row) error { return errors.ErrUnsupported }

// Reject reports an input error. Like a row, it advances the time.
func (i *Instance) Reject(time int64, cause *value.RowError, record []byte) {}
func (i *Instance) Advance(bound int64) error                               { return errors.ErrUnsupported }
func (i *Instance) NextTimer() (bound int64, ok bool)                       { return 0, false }
func (i *Instance) StateBytes() int64                                       { return 0 }
func (i *Instance) Snapshot(b []byte) []byte                                { return b }

// Restore loads a snapshot into a new Instance.
func (i *Instance) Restore(b []byte) error { return errors.ErrUnsupported }

// Interrupt makes the current and all later calls fail. Use it with context.AfterFunc.
func (i *Instance) Interrupt() {}
