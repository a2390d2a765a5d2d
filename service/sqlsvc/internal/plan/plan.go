// Package plan defines the operator trees that a checked SQL script compiles to, and rewrites them
// so that they do less work.
//
// A node's expressions read the rows of its input: columns by position, and ROWTIME from the row's
// time. All conversions are explicit, so operators need no type rules. A plan is immutable once it
// has been optimized.
package plan

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// ErrorStream is the name of the stream that receives rejected rows. SQL cannot read or write it.
const ErrorStream = "error_stream"

// ResultStream is the name of the stream that receives the rows of an ad-hoc query.
const ResultStream = "RESULT"

// Script is a compiled application.
type Script struct {
	// Streams holds the inputs, in the catalog's order, and then the created streams. It does not
	// hold ErrorStream.
	Streams []Stream
	// Pumps is sorted so that all writers of a stream precede its readers.
	Pumps []*Pump
	// UsedColumns says which of the input's columns, followed by value.SourceColumns, a pump reads.
	UsedColumns []bool
	// Folded maps each name in an ad-hoc query that matched only when ignoring case to the actual name.
	Folded map[syntax.Span]string
	// Truncates reports whether the code divides or averages integers that are not all constants.
	Truncates bool
}

// Stream is an in-application stream.
type Stream struct {
	Name    string
	Columns []value.Column // the rows of an input also have value.SourceColumns, after these
	Input   bool
}

// Pump inserts the rows of a query into a stream.
type Pump struct {
	Name   string
	Target int // an index into Script.Streams
	// Query has the target's columns, converted to their types and checked for NOT NULL.
	Query Node
	// Fingerprint is equal for two pumps if one can resume from the other's state.
	Fingerprint uint64
	UsesTable   bool
}

// Node is an operator. Nodes form a tree: no node has two parents.
type Node interface {
	// Types returns the types of the columns that the node emits.
	Types() []value.Type
	// inputs returns the fields that hold the nodes that the node reads.
	inputs() []*Node
}
