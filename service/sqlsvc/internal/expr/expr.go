// Package expr holds the typed scalar expressions of streaming SQL, and compiles them to closures.
//
// Each constructor checks the types of one operator or function, inserts implicit casts and folds
// constants. Its errors have no position, which the caller adds.
package expr

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Expr is a node of an expression tree. It is immutable, and only constructors can make one.
type Expr struct {
	Op    string // a constant below, or the name given to Call or CallUnit
	Type  value.Type
	Args  []*Expr
	Index int         // of OpColumn and OpField
	Value value.Value // of OpConst
	Unit  value.Unit  // given to CallUnit

	variant string // distinguishes nodes that agree in all other fields but compute different things
	slow    bool   // may take so long that it is not folded
	weight  int    // what a compiled pattern adds to size
	size    int
	emit    emitter
}

// The operators that Call does not build.
const (
	OpConst    = "const"
	OpColumn   = "column"
	OpRowTime  = "rowtime"
	OpCast     = "cast"
	OpCase     = "case"
	OpField    = "field"
	OpTimeDiff = "timediff"
)

var (
	booleanType   = value.Type{Kind: value.Boolean}
	integerType   = value.Type{Kind: value.Integer}
	bigIntType    = value.Type{Kind: value.BigInt}
	doubleType    = value.Type{Kind: value.Double}
	timestampType = value.Type{Kind: value.Timestamp}

	null value.Value
)

func varChar(length int) value.Type {
	return value.Type{Kind: value.VarChar, Length: min(length, value.MaxLength)}
}

// node returns an expression that finish has yet to complete.
func node(t value.Type, args []*Expr, emit emitter) *Expr {
	return &Expr{Type: t, Args: args, emit: emit}
}

// maxFoldedBytes keeps short code from expanding into large constants.
const maxFoldedBytes = 8 << 10

// finish names a new node, and replaces it with a constant if possible. A constant expression that
// fails stays as it is, because a CASE may never reach it.
func (e *Expr) finish(op string) *Expr {
	e.Op, e.size = op, 1+e.weight+len(e.Type.Fields)
	constant := len(e.Args) > 0 && !e.slow
	for _, arg := range e.Args {
		e.size = min(e.size+arg.size, 1<<29)
		constant = constant && arg.IsConst()
	}
	if constant {
		var cuts []string
		v, err := Meter(nil).CompileCounting(e, func(place string) { cuts = append(cuts, place) })(nil)
		if err == nil && v.Size() <= maxFoldedBytes {
			return Const(e.Type, v.Clone()).countingCuts(cuts)
		}
	}
	return e
}

// countingCuts makes a new constant report, each time that it is evaluated, the cuts that produced it.
func (e *Expr) countingCuts(places []string) *Expr {
	if len(places) > 0 {
		e.emit = func(env *environment, e *Expr) Func {
			return func(*value.Row) (value.Value, error) {
				for _, place := range places {
					env.countCut(place)
				}
				return e.Value, nil
			}
		}
	}
	return e
}

// IsConst reports whether e is a constant, which Value holds.
func (e *Expr) IsConst() bool { return e.Op == OpConst }

// Size returns the number of nodes in e. A shared node counts each time it is used, and long
// constants, patterns and records count as several, so limiting Size limits the cost of compiling.
func (e *Expr) Size() int { return e.size }

// Walk calls visit for e and, if that returns true, walks the arguments.
func (e *Expr) Walk(visit func(*Expr) bool) {
	if visit(e) {
		for _, arg := range e.Args {
			arg.Walk(visit)
		}
	}
}

// Rewrite replaces nodes from the top down. replace returns nil to keep a node and descend, or an
// expression of the same type. A constant must keep its value.
func Rewrite(e *Expr, replace func(*Expr) *Expr) *Expr {
	if replacement := replace(e); replacement != nil {
		return replacement
	}
	args := lists.Map(e.Args, func(arg *Expr) *Expr { return Rewrite(arg, replace) })
	if slices.Equal(args, e.Args) {
		return e
	}
	changed := *e
	changed.Args = args
	return changed.finish(e.Op)
}

// Equal reports whether a and b have the same structure.
func Equal(a, b *Expr) bool {
	if a == b || a == nil || b == nil {
		return a == b
	}
	return a.size == b.size && a.Op == b.Op && a.Index == b.Index && a.Unit == b.Unit && a.variant == b.variant &&
		a.Type.Equal(b.Type) && a.Value.Equal(b.Value) && slices.EqualFunc(a.Args, b.Args, Equal)
}

// String returns a canonical form of e. Checkpoints hold fingerprints of it, so a change to the form
// keeps them from resuming.
func (e *Expr) String() string { return string(e.appendTo(nil)) }

func (e *Expr) appendTo(b []byte) []byte {
	switch {
	case e == nil:
		return append(b, "none"...)
	case e.Op == OpRowTime:
		return append(b, "ROWTIME"...)
	case e.Op == OpColumn:
		return fmt.Appendf(b, "$%d:%s", e.Index, e.Type)
	case e.IsConst() && !e.Value.IsNull() && e.Type.Kind.IsText():
		return fmt.Appendf(b, "%q:%s", e.Value.Text(), e.Type)
	case e.IsConst() && !e.Value.IsNull() && e.Type.Kind == value.Interval:
		return fmt.Appendf(b, "%d:%s", e.Value.Int(), e.Type) // its text omits what is finer than its last unit
	case e.IsConst():
		return fmt.Appendf(cast.AppendText(b, e.Value, e.Type), ":%s", e.Type)
	}
	b = append(append(b, '('), e.Op...)
	if detail := e.variant + e.Unit.String(); detail != "" {
		b = append(append(b, ' '), detail...)
	}
	for _, arg := range e.Args {
		b = arg.appendTo(append(b, ' '))
	}
	switch e.Op {
	case OpField:
		b = fmt.Appendf(b, " %d", e.Index)
	case OpCast, OpTimeDiff:
		b = fmt.Appendf(b, " %s", e.Type)
	}
	return append(b, ')')
}
