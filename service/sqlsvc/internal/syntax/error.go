// Package syntax parses the SQL dialect of Kinesis Data Analytics into a syntax tree. It knows
// nothing about the streams, columns and functions that the code names.
package syntax

import "fmt"

// Limits of the code.
const (
	MaxCodeLength = 102_400 // characters
	MaxNameLength = 128     // characters
	MaxNesting    = 200     // parentheses, calls, prefix operators and sub-queries inside each other
)

// Pos is the position of a character. Lines and columns count from 1, and a column is a code point.
type Pos struct{ Line, Column int }

// Span is a part of the code. It includes the character at To.
type Span struct{ From, To Pos }

// Location returns s, so that every node that embeds a Span is a Node.
func (s Span) Location() Span { return s }

// Error is a fault in the code.
type Error struct {
	Span
	Message string
	// Unknown is the name that was not found, if that is the fault.
	Unknown Name
}

func (e *Error) Error() string {
	return fmt.Sprintf("From line %d, column %d to line %d, column %d: %s",
		e.From.Line, e.From.Column, e.To.Line, e.To.Column, e.Message)
}

// Errorf returns an error located at a node. The parser and the checker stop at the first fault, so
// they panic with the error, and their entry points defer Recover.
func Errorf(at Node, format string, args ...any) *Error {
	return &Error{Span: at.Location(), Message: fmt.Sprintf(format, args...)}
}

// Recover stores a panicking *Error in err. Any other panic continues.
func Recover(err *error) {
	switch cause := recover().(type) {
	case nil:
	case *Error:
		*err = cause
	default:
		panic(cause)
	}
}
