package syntax

// LiteralKind says how a literal is written.
type LiteralKind uint8

// The kinds of Literal, with what its Value holds.
const (
	NullLiteral    LiteralKind = iota
	BooleanLiteral             // true or false
	IntegerLiteral             // an int64 in decimal digits
	DecimalLiteral             // as written, without underscores: 1.50, .5, 1.; package fraction decides its type
	DoubleLiteral              // as written: 1e3
	StringLiteral              // the decoded text
	BinaryLiteral              // the decoded bytes
)

// Literal is a constant. As in Trino, a minus sign before a number is part of it.
type Literal struct {
	Span
	Kind  LiteralKind
	Value string
}

// TypedLiteral is a type's name before a string, such as DATE '2024-01-01'.
type TypedLiteral struct {
	Span
	Type  string // in lower case; DOUBLE PRECISION is double
	Value string
}

// Interval is an interval literal.
type Interval struct {
	Span
	Negative bool // a minus sign stands before the string
	Value    string
	From, To string // YEAR to SECOND; To may be empty
}

// Parameter is a question mark.
type Parameter struct {
	Span
	Index int // from 0, in the order of the text
}

// Dereference is Base.Field: a qualified column or a field of a row.
type Dereference struct {
	Span
	Base  Expr
	Field *Ident
}

// Subscript is Base[Index].
type Subscript struct {
	Span
	Base, Index Expr
}

// Unary is +, - or NOT.
type Unary struct {
	Span
	Op   string
	Expr Expr
}

// Binary is one of + - * / % || = <> < <= > >=, IS DISTINCT FROM and IS NOT DISTINCT FROM.
type Binary struct {
	Span
	Op          string
	Left, Right Expr
}

// Logical is AND or OR of two or more terms.
type Logical struct {
	Span
	Op    string
	Terms []Expr
}

// Quantified compares a value with the rows of a query.
type Quantified struct {
	Span
	Op    string
	All   bool // false for ANY and SOME
	Expr  Expr
	Query *Query
}

// Between is BETWEEN.
type Between struct {
	Span
	Not             bool
	Expr, Low, High Expr
}

// In is IN with either List or Query.
type In struct {
	Span
	Not   bool
	Expr  Expr
	List  []Expr
	Query *Query
}

// Like is LIKE.
type Like struct {
	Span
	Not                   bool
	Expr, Pattern, Escape Expr
}

// IsNull is IS NULL.
type IsNull struct {
	Span
	Not  bool
	Expr Expr
}

// AtTimeZone is AT TIME ZONE.
type AtTimeZone struct {
	Span
	Expr, Zone Expr
}

// Row is ROW(a) or (a, b).
type Row struct {
	Span
	Items []Expr
}

// Array is ARRAY[a, b].
type Array struct {
	Span
	Items []Expr
	Bare  bool // without the keyword, which Trino and DuckDB allow but Athena does not
}

// Call is a function call, including if, nullif, coalesce, try and format.
//
// Calls with keywords have Special set: POSITION(a IN b) is strpos(b, a); SUBSTRING(a FROM b FOR c) is substr(a, b, c);
// TRIM is trim, ltrim or rtrim(source[, characters]); NORMALIZE is normalize(a, 'NFC'); and LISTAGG is
// listagg(value, separator, fails on overflow, filler, with count), with OrderBy.
type Call struct {
	Span
	Name     Name
	Args     []Expr
	Special  bool
	Star     bool   // f(*)
	Label    *Ident // f(label.*)
	Distinct bool
	OrderBy  []*SortItem
	Filter   Expr
	Nulls    string // IGNORE, RESPECT or empty
	Mode     string // RUNNING, FINAL or empty
	Over     *Window
}

// Window is a window specification.
type Window struct {
	Span
	Base        *Ident // the window that it refers to
	Reference   bool   // OVER name, without parentheses
	PartitionBy []Expr
	OrderBy     []*SortItem
	Frame       *Frame
}

// Frame is a window's frame.
type Frame struct {
	Span
	Unit     string   // ROWS, RANGE or GROUPS
	From, To *Bound   // To is nil without BETWEEN
	Pattern  *Generic // MEASURES, PATTERN, DEFINE and the like
}

// Bound is one end of a frame.
type Bound struct {
	Span
	Kind   string // UNBOUNDED PRECEDING, PRECEDING, CURRENT ROW, FOLLOWING or UNBOUNDED FOLLOWING
	Offset Expr
}

// Lambda is a function as an argument.
type Lambda struct {
	Span
	Params []*Ident
	Body   Expr
}

// Subquery is a query as a value.
type Subquery struct {
	Span
	Query *Query
}

// Exists is EXISTS.
type Exists struct {
	Span
	Query *Query
}

// Case is CASE. Operand and Else may be nil.
type Case struct {
	Span
	Operand Expr
	Whens   []*When
	Else    Expr
}

// When is a branch of CASE.
type When struct {
	Span
	Condition, Result Expr
}

// Cast is CAST or TRY_CAST.
type Cast struct {
	Span
	Try  bool
	Expr Expr
	Type *Type
}

// Current is CURRENT_DATE, LOCALTIME, CURRENT_USER or a similar keyword.
type Current struct {
	Span
	Name      string
	Precision int // -1 if there is none
}

// Extract is EXTRACT.
type Extract struct {
	Span
	Field string // in upper case, unchecked
	Expr  Expr
}

// Grouping is GROUPING(a, b).
type Grouping struct {
	Span
	Args []Expr // *Ident or *Dereference
}

// JSONCall is JSON_EXISTS, JSON_VALUE, JSON_QUERY, JSON_OBJECT or JSON_ARRAY.
type JSONCall struct {
	Span
	Name             string
	Args             []*JSONArgument // the input of a path, the members or the elements
	Path             *Literal
	Passing          []*JSONArgument
	Returning        *Type
	Format           string // of the result: JSON, JSON ENCODING UTF8 and so on, or empty
	Wrapper          string // WITHOUT, CONDITIONAL, UNCONDITIONAL or empty
	Quotes           string // KEEP, OMIT or empty
	OnEmpty, OnError *JSONBehavior
	OnNull           string // NULL, ABSENT or empty
	UniqueKeys       bool
}

// JSONArgument is a value that a JSONCall takes.
type JSONArgument struct {
	Span
	Key    Expr // in JSON_OBJECT
	Value  Expr
	Format string
	Name   *Ident // in PASSING
}

// JSONBehavior is what precedes ON EMPTY or ON ERROR.
type JSONBehavior struct {
	Span
	Kind    string // ERROR, NULL, DEFAULT, TRUE, FALSE, UNKNOWN, EMPTY ARRAY or EMPTY OBJECT
	Default Expr
}

// Type is a type as written, or a number among a type's arguments.
type Type struct {
	Span
	// Name is in lower case: int, double, array, map, row, timestamp with time zone, interval day to second.
	// It is empty for a number.
	Name   string
	Number int
	Args   []*Type
	Field  *Ident // its name as a field of a row, or nil
}
