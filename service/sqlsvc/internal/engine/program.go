// Package engine compiles streaming SQL and runs it as a deterministic state machine.
//
// The output of an Instance depends only on the sequence of its input rows. It does not depend on
// how they are split into batches, on the bounds between them, or on snapshots and restores.
package engine

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/check"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/operator"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// ErrorStream is the name of the stream that receives rejected rows.
const ErrorStream = plan.ErrorStream

// Catalog describes the input streams and the reference table.
type Catalog = check.Catalog

// Stream is an in-application stream. Subscribers receive exactly these columns.
type Stream struct {
	Name    string
	Columns []value.Column
}

// Program is compiled code. It is immutable and safe for concurrent use.
type Program struct {
	script  *plan.Script
	catalog Catalog
}

// Compile compiles the code of an application. A fault in the code is a *syntax.Error.
func Compile(code string, c Catalog) (*Program, error) { return compile(check.Script, code, c) }

// CompileQuery compiles one SELECT statement, whose rows go to the stream that Result returns.
func CompileQuery(query string, c Catalog) (*Program, error) { return compile(check.Query, query, c) }

func compile(planner func(string, Catalog) (*plan.Script, error), code string, c Catalog) (p *Program, err error) {
	defer catch(&err)
	script, err := planner(code, c)
	if err != nil {
		return nil, err
	}
	return &Program{script: script, catalog: c}, nil
}

// Result returns the stream that receives the rows of CompileQuery's query.
func (p *Program) Result() Stream {
	if len(p.script.Pumps) == 0 {
		return Stream{}
	}
	return p.Streams()[p.script.Pumps[len(p.script.Pumps)-1].Target]
}

// Streams returns the inputs, the created streams and the error stream, in that order.
func (p *Program) Streams() (streams []Stream) {
	for _, s := range p.script.Streams {
		streams = append(streams, Stream{Name: s.Name, Columns: s.Columns})
	}
	return append(streams, Stream{Name: ErrorStream, Columns: operator.ErrorStream.Columns})
}

// UsedColumns says which of Catalog.Columns and value.SourceColumns the pumps read. Input rows may
// leave the others NULL, but subscribers of an input and DATA_ROW in the error stream then see NULL.
func (p *Program) UsedColumns() []bool { return slices.Clone(p.script.UsedColumns) }

// Truncates reports whether the code divides or averages integers, which drops the fraction.
func (p *Program) Truncates() bool { return p.script.Truncates }

// UsesTable reports whether a pump reads the reference table.
func (p *Program) UsesTable() bool {
	return slices.ContainsFunc(p.script.Pumps, func(pump *plan.Pump) bool { return pump.UsesTable })
}

// UnreadInputs returns the names of the input streams that no pump reads.
func (p *Program) UnreadInputs() []string {
	unread := slices.Clone(p.catalog.Inputs)
	for _, pump := range p.script.Pumps {
		plan.Walk(pump.Query, func(n plan.Node) {
			if scan, ok := n.(*plan.Scan); ok && scan.Stream < len(unread) {
				unread[scan.Stream] = ""
			}
		})
	}
	return slices.DeleteFunc(unread, func(name string) bool { return name == "" })
}
