package compile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

const maxGroupingSets = 2048 // as in Trino

// grouping is the aggregation of one SELECT.
type grouping struct {
	source    *scope
	keys      []groupKey
	input     *layer // computes the keys if they cannot be named by position; otherwise nil
	result    *layer
	clause    string
	unchecked bool // columns may be used without being keys
}

type groupKey struct {
	expr  syntax.Expr
	field *field // if expr names one
	sql   string // in GROUP BY
	value value  // above the aggregation
}

func (c *compiler) isAggregate(n *syntax.Call) bool {
	return n.Over == nil && c.env.Library.ClassOf(functionName(n)) == library.Aggregate
}

// groupBy compiles the keys. n is nil if all rows form one group.
func (c *compiler) groupBy(n *syntax.GroupBy, outputs []*output, source *scope) *grouping {
	g := &grouping{source: source, result: c.newLayer(), unchecked: source.failed}
	sets := c.groupingSets(cmp.Or(n, &syntax.GroupBy{}), outputs, g)
	values := lists.Map(g.keys, func(key groupKey) value { return c.expr(key.expr, source) })
	if len(sets) > 1 || c.needKeys(values) {
		g.input = c.newLayer()
	}
	for i, v := range values {
		key := &g.keys[i]
		if key.sql = strconv.Itoa(i + 1); g.input != nil {
			identity := c.key(v)
			if key.sql = c.add(g.input, identity).SQL; identity.SQL == v.SQL {
				v.SQL = key.sql
			} else {
				v.SQL = "CASE WHEN GROUPING(" + key.sql + ") = 0 THEN first(" + c.add(g.input, v).SQL + ") END"
			}
		}
		if key.value = c.add(g.result, v); len(sets) == 1 && isConstant(v) {
			key.value = values[i]
		}
	}
	texts := lists.Map(sets, func(set []int) string { return commas(lists.Map(set, func(i int) string { return g.keys[i].sql })) })
	if len(sets) > 1 {
		g.clause = " GROUP BY GROUPING SETS ((" + strings.Join(texts, "), (") + "))"
	} else if len(g.keys) > 0 {
		g.clause = " GROUP BY " + commas(texts)
	}
	return g
}

// over returns the FROM clause for the groups, given the clauses that produce the rows.
func (g *grouping) over(clauses string) string {
	if g.input != nil {
		clauses = g.input.over(clauses)
	}
	if g.result.items == nil {
		g.result.items = []string{"count(*)"} // the rows still form one group
	}
	return g.result.over(clauses + g.clause)
}

// groupingSets adds the keys to g, and returns the sets as sorted indexes of keys.
func (c *compiler) groupingSets(n *syntax.GroupBy, outputs []*output, g *grouping) [][]int {
	sets := [][]int{nil}
	for _, element := range n.Elements {
		switch parts := c.addKeys(element, outputs, g); element.Kind {
		case "CUBE":
			for _, part := range parts {
				sets = c.product(sets, [][]int{part, nil})
			}
		case "ROLLUP":
			prefixes, all := [][]int{nil}, []int(nil)
			for _, part := range parts {
				all = append(all, part...)
				prefixes = append(prefixes, all)
			}
			sets = c.product(sets, prefixes)
		case "GROUPING SETS":
			sets = c.product(sets, parts)
		default:
			sets = c.product(sets, [][]int{slices.Concat(parts...)})
		}
	}
	if n.Distinct {
		sorting.Sort(sets, slices.Compare)
		sets = slices.CompactFunc(sets, slices.Equal)
	}
	return sets
}

func (c *compiler) product(left, right [][]int) (sets [][]int) {
	const bytesPerKey = 16
	if len(left)*len(right) > maxGroupingSets {
		c.invalid("GROUP BY has more than %d grouping sets", maxGroupingSets)
		return left
	}
	for _, a := range left {
		for _, b := range right {
			if !c.spend(bytesPerKey * (len(a) + len(b))) {
				return nil
			}
			set := slices.Concat(a, b)
			slices.Sort(set)
			sets = append(sets, slices.Compact(set))
		}
	}
	return sets
}

func (c *compiler) addKeys(element *syntax.GroupingElement, outputs []*output, g *grouping) (parts [][]int) {
	add := func(n syntax.Expr) int {
		o := operand{n, g.source}
		if i := c.findKey(o, g); i >= 0 {
			return i
		}
		g.keys = append(g.keys, groupKey{expr: n, field: c.column(&o)})
		return len(g.keys) - 1
	}
	for i := 0; element.Kind == "AUTO" && i < len(outputs); i++ {
		if aggregates, windows := c.functionsIn(outputs[i].expr); !aggregates && !windows {
			parts = append(parts, []int{add(outputs[i].expr)})
		}
	}
	for _, set := range element.Sets {
		parts = append(parts, lists.Map(set, func(n syntax.Expr) int {
			if i := c.outputAt(n, outputs); i >= 0 {
				n = outputs[i].expr
			}
			return add(n)
		}))
	}
	return parts
}

// keyIndex returns the index of the key of GROUP BY that n repeats, or -1.
func (c *compiler) keyIndex(n syntax.Expr, s *scope) int {
	if _, isLiteral := n.(*syntax.Literal); isLiteral || s.groups == nil {
		return -1
	}
	return c.findKey(operand{n, s}, s.groups)
}

func (c *compiler) findKey(o operand, g *grouping) int {
	if len(g.keys) == 0 || !c.step(len(g.keys)) {
		return -1
	}
	f := c.column(&o)
	return slices.IndexFunc(g.keys, func(key groupKey) bool {
		return f == key.field && (f != nil || c.same(o, operand{key.expr, g.source}))
	})
}

func (c *compiler) aggregate(n *syntax.Call, s *scope) value {
	g := s.groups
	if g == nil || len(s.parameters) > 0 {
		return c.invalid("the aggregate function %s is not allowed here", functionName(n))
	}
	rows := *g.source
	rows.layer = g.input
	return c.lift(s.layer, c.lift(g.result, c.callOverRows(n, "", &rows)))
}

// groupingMask compiles GROUPING.
func (c *compiler) groupingMask(n *syntax.Grouping, s *scope) value {
	const maxIntegerBits = 31
	var keys []string
	for _, arg := range n.Args {
		switch i := c.keyIndex(arg, s); {
		case i >= 0:
			keys = append(keys, s.groups.keys[i].sql)
		case s.groups == nil || !s.groups.unchecked:
			return c.invalid("the arguments of GROUPING must be in GROUP BY")
		}
	}
	mask := number("0", sqltype.Of(sqltype.Integer))
	if len(keys) > maxIntegerBits {
		mask = number("0", bigintType)
	}
	if keys == nil || s.groups.input == nil {
		return mask
	}
	mask = value{SQL: "CAST(GROUPING(" + commas(keys) + ") AS " + mask.Type.DuckDB() + ")", Type: mask.Type}
	return c.lift(s.layer, c.lift(s.groups.result, mask))
}
