package check

import (
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const maxOverloads = 32

// userFunction is one overload of CREATE FUNCTION. Its body is checked once, and can call only
// functions that already exist, so there is no recursion.
type userFunction struct {
	parameters []value.Column
	body       *expr.Expr // reads the parameters as columns
	terms      int        // the cost of a copy of the body
}

func (c *checker) createFunction(s *syntax.CreateFunction) {
	name := s.Name.Text
	if _, ok := aggregate.Lookup(name); ok {
		panic(syntax.Errorf(s.Name, "%s is an aggregate function; use another name", name))
	}
	f := &userFunction{parameters: declare("parameter", s.Parameters)}
	parameters := newRelation(nil, f.parameters)
	parameters.qualify(name)
	before := c.terms
	body := scope{checker: c, clause: "a function", input: parameters}.bind(s.Body)
	if s.NullOnNull {
		for _, parameter := range parameters.columns {
			body = choose(s.Body, apply(s.Body, "IS NULL", parameter.value), expr.Null(), body)
		}
	}
	var err error
	if f.body, err = expr.Assign(body, value.Column{Name: name, Type: s.Returns}, "result of function "+syntax.Quote(name)); err != nil {
		panic(syntax.Errorf(s.Body, "invalid result of function %s: %v", syntax.Quote(name), err))
	}
	f.terms = max(c.terms-before, f.body.Size())
	for i, other := range c.functions[name] {
		if slices.EqualFunc(f.parameters, other.parameters, func(a, b value.Column) bool { return a.Type.Kind == b.Type.Kind }) {
			requireReplace("function", s.Create)
			c.functions[name][i] = f
			return
		}
	}
	if c.functions[name] = append(c.functions[name], f); len(c.functions[name]) > maxOverloads {
		panic(syntax.Errorf(s.Name, "function %s has more than %d overloads", syntax.Quote(name), maxOverloads))
	}
}

// chooseOverload returns the user function whose parameters are closest to the arguments; the
// earliest wins a tie. It returns nil if the call is one of a built-in function.
func (c *checker) chooseOverload(call *syntax.Call, args []*expr.Expr) (best *userFunction) {
	least := 0
	overloads := c.functions[call.Name.Text]
	for _, f := range overloads {
		if cost, ok := f.conversionCost(args); ok && (best == nil || cost < least) {
			best, least = f, cost
		}
	}
	if best == nil && !expr.IsFunction(call.Name.Text) {
		given := mapSlice(args, func(e *expr.Expr) string { return e.Type.String() })
		declared := mapSlice(overloads, func(f *userFunction) string {
			return strings.Join(mapSlice(f.parameters, func(p value.Column) string { return p.Type.String() }), ", ")
		})
		panic(syntax.Errorf(call, "function %s takes (%s), not (%s)",
			syntax.Quote(call.Name.Text), strings.Join(declared, ") or ("), strings.Join(given, ", ")))
	}
	return best
}

func (f *userFunction) conversionCost(args []*expr.Expr) (cost int, ok bool) {
	const narrowing, otherFamily = 100, 10_000
	if len(args) != len(f.parameters) {
		return 0, false
	}
	for i, parameter := range f.parameters {
		if _, err := expr.Assign(expr.Column(0, args[i].Type), parameter, ""); err != nil {
			return 0, false
		}
		// Within a family, wider kinds have larger numbers.
		from, to := args[i].Type.Kind, parameter.Type.Kind
		switch {
		case from == value.Null:
		case from.IsNumeric() != to.IsNumeric(), from.IsText() != to.IsText():
			cost += otherFamily
		case to < from:
			cost += narrowing + int(from-to)
		default:
			cost += int(to - from)
		}
	}
	return cost, true
}

// inline returns the function's body with the arguments in place of the parameters.
func (c *checker) inline(call *syntax.Call, f *userFunction, args []*expr.Expr) *expr.Expr {
	for i, parameter := range f.parameters {
		c.spend(call, paddingTerms(parameter.Type))
		args[i] = located(call.Args[i])(expr.Assign(args[i], parameter, "parameter "+syntax.Quote(parameter.Name)))
	}
	// Copying the body is work even if it folds to a constant. The caller pays for the result's size.
	c.spend(call, f.terms)
	return plan.MapColumns(f.body, func(parameter *expr.Expr) *expr.Expr { return args[parameter.Index] })
}

// substitutes says what replaces functions that other dialects have.
var substitutes = map[string]string{
	"LEAD":       "LAG, because a window ends at the current row",
	"ROW_NUMBER": "COUNT(*) OVER (ROWS UNBOUNDED PRECEDING)",
	"RANK":       "the table function GROUP_RANK",
	"NOW":        "CURRENT_ROW_TIMESTAMP",
	"TUMBLE":     monotonicExample,
	"CONCAT":     "the operator ||",
	"LENGTH":     "CHAR_LENGTH",
	"ROUND":      "CAST(x AS DECIMAL(18, digits))",
}

func (c *checker) unknownFunction(name syntax.Name) *syntax.Error {
	switch {
	case clock(name) != nil:
		return syntax.Errorf(name, "%s is written without parentheses", name.Text)
	case tableFunctions[name.Text] != nil:
		return syntax.Errorf(name, "%[1]s is a table function; write FROM TABLE(%[1]s(CURSOR(SELECT STREAM ...)))", name.Text)
	case substitutes[name.Text] != "":
		return syntax.Errorf(name, "function %s is not supported; use %s", name.Text, substitutes[name.Text])
	}
	return notFound("function", name, append(slices.Sorted(maps.Keys(c.functions)), Functions()...))
}
