package check

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const (
	maxForestFeatures   = 30
	maxHotspotsFeatures = 1000
)

// signature describes the arguments that follow a table function's cursor.
type signature struct {
	parameters []string
	optional   bool // any number of the last arguments may be omitted
}

var tableFunctions = map[string]*signature{
	"TOP_K_ITEMS_TUMBLING":               {parameters: []string{"column name", "number of items", "window in seconds"}},
	"COUNT_DISTINCT_ITEMS_TUMBLING":      {parameters: []string{"column name", "window in seconds"}},
	"RANDOM_CUT_FOREST":                  {parameters: []string{"number of trees", "sample size", "time decay", "shingle size"}, optional: true},
	"RANDOM_CUT_FOREST_WITH_EXPLANATION": {parameters: []string{"number of trees", "sample size", "time decay", "shingle size", "directionality"}, optional: true},
	"HOTSPOTS":                           {parameters: []string{"window size", "scan radius", "minimum number of points"}},
	"GROUP_RANK":                         {parameters: []string{"column name", "rank column name", "sort order", "output order", "idle time", "row limit"}},
}

// tableCall is a call of a table function whose number of arguments is correct.
type tableCall struct {
	*checker
	*syntax.Source
	function string
	input    *relation
}

func (c *checker) tableFunction(s *syntax.Source) *relation {
	name := c.find("table function", s.Name, slices.Sorted(maps.Keys(tableFunctions)))
	if f := tableFunctions[name]; len(s.Args) > len(f.parameters) || len(s.Args) < len(f.parameters) && !f.optional {
		panic(syntax.Errorf(s.Name, "%s takes a cursor and then: %s", name, strings.Join(f.parameters, ", ")))
	}
	t := tableCall{checker: c, Source: s, function: name, input: c.streamingQuery(s.Query)}
	switch input := t.input.node; name {
	case "TOP_K_ITEMS_TUMBLING":
		node := &plan.TopK{Input: input, Column: t.column(0), K: t.number(1, 1, 100_000), WindowMs: t.windowMs(2)}
		return withResults(&relation{}, node, "ITEM", "ITEM_COUNT")
	case "COUNT_DISTINCT_ITEMS_TUMBLING":
		node := &plan.CountDistinct{Input: input, Column: t.column(0), WindowMs: t.windowMs(1)}
		return withResults(&relation{}, node, "NUMBER_OF_DISTINCT_ITEMS")
	case "HOTSPOTS":
		return t.hotspots()
	case "GROUP_RANK":
		return t.groupRank()
	}
	return t.forest(name != "RANDOM_CUT_FOREST")
}

// withResults returns r as the relation of a node that emits r's columns and then the named ones.
func withResults(r *relation, node plan.Node, names ...string) *relation {
	r.node = node
	for i, t := range node.Types()[r.width():] {
		r.addColumn(names[i], t)
	}
	return r
}

func (t tableCall) describe(i int) string {
	return "the " + tableFunctions[t.function].parameters[i] + " of " + t.function
}

func (t tableCall) number(i, least, most int) int {
	return t.integer(t.describe(i), t.Args[i], least, most)
}
func (t tableCall) windowMs(i int) int64 { return int64(t.number(i, 1, 3600)) * 1000 }

func (t tableCall) numberOr(absent, i, least, most int) int {
	if i >= len(t.Args) {
		return absent
	}
	return t.number(i, least, most)
}

// column returns the position of the cursor's column that argument i names.
func (t tableCall) column(i int) int {
	text := t.text(t.describe(i), t.Args[i])
	col := t.requireColumn(t.input, syntax.Name{Span: t.Args[i].Location(), Text: text, Quoted: true})
	return scope{clause: t.function}.requireComparable(t.Args[i], col.value).Index
}

func (t tableCall) descending(i int) bool {
	switch strings.ToLower(t.text(t.describe(i), t.Args[i])) {
	case "asc", "ascending":
		return false
	case "desc", "descending":
		return true
	}
	panic(syntax.Errorf(t.Args[i], "%s must be 'asc' or 'desc'", t.describe(i)))
}

func (t tableCall) features(most int) (features []plan.Feature) {
	for i, col := range t.input.columns {
		if kind := col.value.Type.Kind; kind.IsInteger() || kind.IsFloat() {
			features = append(features, plan.Feature{Name: col.name, Column: i})
		}
	}
	if features == nil {
		panic(syntax.Errorf(t.Query, "%s needs an integer, REAL or DOUBLE column; cast a DECIMAL to DOUBLE", t.function))
	}
	if len(features) > most {
		panic(syntax.Errorf(t.Query, "%s takes at most %d numeric columns, not %d", t.function, most, len(features)))
	}
	return features
}

func (t tableCall) forest(explain bool) *relation {
	node := &plan.Forest{
		Input:       t.input.node,
		Features:    t.features(maxForestFeatures),
		Trees:       t.numberOr(100, 0, 1, 1000),
		SampleSize:  t.numberOr(256, 1, 10, 1000),
		TimeDecay:   t.numberOr(100_000, 2, 1, math.MaxInt32),
		ShingleSize: t.numberOr(1, 3, 1, 30),
		Explain:     explain,
	}
	if node.TimeDecay < node.SampleSize {
		panic(syntax.Errorf(t.Args[2], "%s cannot be less than the sample size, %d", t.describe(2), node.SampleSize))
	}
	if len(t.Args) > 4 {
		flag := t.constant(t.describe(4), t.Args[4])
		if flag.Type.Kind != value.Boolean || flag.Value.IsNull() {
			panic(syntax.Errorf(t.Args[4], "%s must be TRUE or FALSE", t.describe(4)))
		}
		node.Directionality = flag.Value.Bool()
	}
	return withResults(t.input, node, "ANOMALY_SCORE", "ANOMALY_EXPLANATION")
}

func (t tableCall) hotspots() *relation {
	node := &plan.Hotspots{Input: t.input.node, Features: t.features(maxHotspotsFeatures), WindowSize: t.number(0, 100, 1000)}
	radius := t.constant(t.describe(1), t.Args[1])
	if !radius.Type.Kind.IsNumeric() || signOf(radius) <= 0 {
		panic(syntax.Errorf(t.Args[1], "%s must be a positive number", t.describe(1)))
	}
	node.Radius = evaluate(t.Args[1], convert(t.Args[1], radius, value.Type{Kind: value.Double})).Value.Float()
	node.MinPoints = t.number(2, 2, node.WindowSize)
	return withResults(t.input, node, "HOTSPOTS_RESULT")
}

func (t tableCall) groupRank() *relation {
	node := &plan.GroupRank{
		Input:            t.input.node,
		Column:           t.column(0),
		Descending:       t.descending(2),
		OutputDescending: t.descending(3),
		MaxIdleMs:        int64(t.number(4, 0, math.MaxInt32)),
		Limit:            t.number(5, 0, math.MaxInt32),
	}
	for i, before := range t.input.trends {
		if before.ofTime == nil { // rows of equal time change their order
			t.input.trends[i] = trend{}
		}
	}
	return withResults(t.input, node, t.text(t.describe(1), t.Args[1]))
}
