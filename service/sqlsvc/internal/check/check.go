// Package check compiles streaming SQL to a plan. It resolves names, checks types and grouping,
// proves that every window can close, and expands user functions.
//
// Checking stops at the first fault by panicking with a *syntax.Error, which Script and Query return.
package check

import (
	"maps"
	"slices"
	"strconv"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Catalog describes what exists before the code runs. All names are case-sensitive.
type Catalog struct {
	Inputs       []string       // PREFIX_001, PREFIX_002, …
	Columns      []value.Column // of each input, without value.SourceColumns
	Table        string         // the reference table, or ""
	TableColumns []value.Column

	// OnGrowth, if set, is told how many terms the code has expanded to so far. It may panic to stop the compilation.
	OnGrowth func(terms int)
}

// Script compiles an application's code. An error is a *syntax.Error.
func Script(code string, catalog Catalog) (_ *plan.Script, err error) {
	statements, err := syntax.ParseScript(code)
	if err != nil {
		return nil, err
	}
	defer syntax.Recover(&err)
	c := newChecker(catalog)
	for _, statement := range statements {
		switch s := statement.(type) {
		case *syntax.CreateStream:
			c.createStream(s)
		case *syntax.CreatePump:
			c.createPump(s)
		case *syntax.CreateFunction:
			c.createFunction(s)
		}
	}
	return c.finish(c.sortedPumps()), nil
}

// Query compiles an ad-hoc query to a script whose last stream receives the result. Unlike in an
// application, an unquoted name also matches a name that differs only in case. An error is a
// *syntax.Error.
func Query(code string, catalog Catalog) (_ *plan.Script, err error) {
	query, err := syntax.ParseQuery(code)
	if err != nil {
		return nil, err
	}
	defer syntax.Recover(&err)
	c := newChecker(catalog)
	c.ignoreCase, c.folded = true, map[syntax.Span]string{}
	result := c.streamingQuery(query)
	stream := plan.Stream{Name: plan.ResultStream}
	for c.streamIndex(stream.Name) >= 0 {
		stream.Name += "_"
	}
	uses := map[string]int{}
	for _, col := range result.columns {
		name := col.name
		for uses[name] > 0 { // results become JSON objects, whose keys must differ
			uses[col.name]++
			name = col.name + "_" + strconv.Itoa(uses[col.name])
		}
		uses[name]++
		stream.Columns = append(stream.Columns, value.Column{Name: name, Type: col.value.Type})
	}
	c.streams = append(c.streams, stream)
	node := &plan.Project{Input: result.node, Exprs: valuesOf(result.columns)}
	return c.finish([]*plan.Pump{{Name: "QUERY", Target: len(c.streams) - 1, Query: node}}), nil
}

// Functions returns the names of all built-in functions, sorted.
func Functions() []string {
	names := slices.Clone(expr.Functions())
	for f := aggregate.Count; f <= aggregate.ExpAvg; f++ {
		names = append(names, f.String())
	}
	names = slices.AppendSeq(slices.AppendSeq(names, maps.Keys(tableFunctions)), maps.Keys(clockFunctions))
	slices.Sort(names)
	return slices.Compact(names)
}

// checker holds what the statements so far have defined.
type checker struct {
	budget
	catalog    Catalog
	ignoreCase bool
	folded     map[syntax.Span]string
	truncates  bool
	streams    []plan.Stream
	pumps      []*pump
	functions  map[string][]*userFunction
}

func newChecker(catalog Catalog) *checker {
	c := &checker{budget: budget{onGrowth: catalog.OnGrowth}, catalog: catalog, functions: map[string][]*userFunction{}}
	for _, name := range catalog.Inputs {
		c.streams = append(c.streams, plan.Stream{Name: name, Columns: catalog.Columns, Input: true})
	}
	return c
}

func (c *checker) finish(pumps []*plan.Pump) *plan.Script {
	script := &plan.Script{Streams: c.streams, Pumps: pumps, Folded: c.folded, Truncates: c.truncates}
	script.UsedColumns = make([]bool, len(c.catalog.Columns)+len(value.SourceColumns))
	script.Optimize()
	return script
}

// failOn locates an error of a package that does not know the code.
func failOn(at syntax.Node, err error) {
	if err != nil {
		panic(syntax.Errorf(at, "%v", err))
	}
}

// located returns a function that unwraps the results of a constructor of package expr.
func located(at syntax.Node) func(*expr.Expr, error) *expr.Expr {
	return func(e *expr.Expr, err error) *expr.Expr {
		failOn(at, err)
		return e
	}
}

func apply(at syntax.Node, op string, args ...*expr.Expr) *expr.Expr {
	return located(at)(expr.Call(op, args...))
}

// choose returns CASE WHEN condition THEN result ELSE otherwise END. Otherwise may be nil.
func choose(at syntax.Node, condition, result, otherwise *expr.Expr) *expr.Expr {
	return located(at)(expr.Case(nil, []*expr.Expr{condition}, []*expr.Expr{result}, otherwise))
}

func convert(at syntax.Node, e *expr.Expr, to value.Type) *expr.Expr {
	if e.Type.Equal(to) {
		return e
	}
	return located(at)(expr.Cast(e, to))
}
