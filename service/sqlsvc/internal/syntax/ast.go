package syntax

import "github.com/runnel-io/runnel/service/sqlsvc/internal/value"

// Node is any part of the syntax tree.
type Node interface{ Location() Span }

// Name is an identifier. Text is in upper case unless it was quoted, and empty if it was omitted.
type Name struct {
	Span
	Text     string
	Quoted   bool
	Spelling string // Text in the case in which it was written
}

// Statement is a *CreateStream, *CreatePump or *CreateFunction.
type Statement interface{ Header() *Create }

// Create is the start of every statement.
type Create struct {
	Name    Name
	Replace bool
}

// Header returns c.
func (c *Create) Header() *Create { return c }

// CreateStream is CREATE STREAM.
type CreateStream struct {
	Create
	Columns []ColumnDef
}

// ColumnDef declares a stream's column or a function's parameter.
type ColumnDef struct {
	Name    Name
	Type    value.Type
	NotNull bool
}

// CreatePump is CREATE PUMP.
type CreatePump struct {
	Create
	Target  Name
	Columns []Name // nil for all
	Query   *Query
}

// CreateFunction is CREATE FUNCTION.
type CreateFunction struct {
	Create
	Parameters []ColumnDef
	Returns    value.Type
	NullOnNull bool // RETURNS NULL ON NULL INPUT
	Body       Expr
}

// Query is one or more terms joined by UNION ALL.
type Query struct {
	Span
	Terms   []Term
	OrderBy []OrderKey
}

// Term is a *Select, a *Values or a parenthesized *Query.
type Term interface{ Node }

// OrderKey is one term of ORDER BY.
type OrderKey struct {
	Expr       Expr
	Descending bool
	NullsHigh  bool // ASC NULLS LAST or DESC NULLS FIRST
}

// Values is VALUES.
type Values struct {
	Span
	Rows []*Row
}

// Select is SELECT. The keyword STREAM is not recorded, because the sources imply it.
type Select struct {
	Span
	Distinct bool
	Items    []Item
	From     From
	Where    Expr
	GroupBy  []Expr // or the PARTITION BY of a stagger window
	Stagger  Expr   // the RANGE of a stagger window
	Having   Expr
	Windows  []NamedWindow
}

// Item is an entry of a select list.
type Item struct {
	Expr  Expr
	Alias Name
}

// From is a *Source or a *Join.
type From interface{ Node }

// Source is a stream or table (Name), a sub-query (Query), or a table function (both, and Args).
type Source struct {
	Span
	Name    Name
	Query   *Query
	Args    []Expr
	Over    *Window
	Alias   Name
	Columns []Name
}

// Join is a JOIN, or a comma in FROM.
type Join struct {
	Span
	Left, Right           From
	KeepsLeft, KeepsRight bool // the sides whose unmatched rows an outer join emits
	Natural               bool
	On                    Expr
	Using                 []Name
}

// NamedWindow is an entry of a WINDOW clause.
type NamedWindow struct {
	Name   Name
	Window *Window
}

// Window is a window specification, or a reference to one (Base alone).
type Window struct {
	Span
	Base      Name
	Partition []Expr
	OrderBy   []OrderKey
	Frame     *Frame
}

// Frame is ROWS or RANGE. It always includes the current row.
type Frame struct {
	Rows      bool
	Unbounded bool
	Preceding Expr // nil for UNBOUNDED PRECEDING and CURRENT ROW
	Following Expr // nil if the frame ends at the current row
}

// Expr is one of the types below. An optional Expr is nil if it was omitted.
type Expr interface{ Node }

// Reference is a name with dots: a column, perhaps after its source and before a record's field.
type Reference struct {
	Span
	Parts []Name
}

// Star is "*", after the names that qualify it.
type Star struct {
	Span
	Parts []Name
}

// Number is a numeric literal.
type Number struct {
	Span
	Text string
}

// Literal is any other literal. Text is unescaped; for a BOOLEAN it is TRUE, FALSE or UNKNOWN.
type Literal struct {
	Span
	Type value.Type // without a length
	Text string
}

// Operation is an operator, or a function that has keywords among its arguments. A negated form
// such as NOT LIKE is an operation inside NOT. AND and OR have two or more arguments.
type Operation struct {
	Span
	Op   string
	Args []Expr
	Unit value.Unit // of FLOOR, CEIL and EXTRACT
}

// Call is a call of a scalar, aggregate or analytic function.
type Call struct {
	Span
	Name        Name
	Args        []Expr
	Distinct    bool
	IgnoreNulls bool
	FromLast    bool
	Filter      Expr
	Over        *Window
}

// Case is CASE.
type Case struct {
	Span
	Operand      Expr
	Whens, Thens []Expr
	Else         Expr
}

// Cast is CAST.
type Cast struct {
	Span
	Operand Expr
	Type    value.Type
}

// TimeDiff is "(Left - Right) qualifier".
type TimeDiff struct {
	Span
	Left, Right Expr
	Type        value.Type
}

// Field selects a field of a record that is not a column.
type Field struct {
	Span
	Record Expr
	Name   Name
}

// Subquery is "Operand IN (Query)", or "EXISTS (Query)" if Operand is nil.
type Subquery struct {
	Span
	Operand Expr
	Query   *Query
}

// Row is a parenthesized list of expressions.
type Row struct {
	Span
	Items []Expr
}
