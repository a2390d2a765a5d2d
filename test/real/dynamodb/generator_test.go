//go:build real

package dynamodb

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Values come from small pools, so that comparisons are often true. Each pool is ascending.
var scalars = map[string][]string{
	"S": {"", "10", "B", "a", "a%", "ab", "abc", "b", "é", "\uffee", "😀"},
	"N": {"-12345678901234567890.123456789", "-1.01", "-1", "0", "2.95E-4", "0.1", "1", "2.0", "3", "10", "99", "1e30"},
	"B": {"", "AA==", "AAA=", "AAE=", "YQ==", "YWI=", "gA==", "/w==", "//8="},
}

var (
	orderedTypes = []string{"S", "N", "B"}
	setTypes     = []string{"SS", "NS", "BS"}
	allTypes     = []string{"S", "N", "B", "SS", "NS", "BS", "BOOL", "NULL", "L", "M"}
)

// generator builds one request at a time. In its items, the attribute "vN" usually has type N, and
// so on, which keeps most expressions well typed.
type generator struct {
	*rand.Rand
	request object
}

func (g *generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// usually returns t, or sometimes any type.
func (g *generator) usually(t string) string {
	if g.oneIn(10) {
		return g.pick(allTypes...)
	}
	return t
}

func (g *generator) list(most int, element func() string) string {
	elements := make([]string, 1+g.IntN(most))
	for i := range elements {
		elements[i] = element()
	}
	return strings.Join(elements, g.pick(",", ", "))
}

func (g *generator) value(t string, depth int) object {
	switch t {
	case "S", "N", "B":
		return object{t: g.pick(scalars[t]...)}
	case "BOOL", "NULL":
		return object{t: t == "NULL" || g.oneIn(2)}
	case "M":
		return object{t: g.fields(depth - 1)}
	}
	elements := []any{}
	if t == "L" {
		for range g.IntN(2 + 2*max(depth, 0)) {
			elements = append(elements, g.value(g.usually(g.pick("N", "S", "M")), depth-1))
		}
		return object{t: elements}
	}
	for _, i := range g.Perm(4)[:1+g.IntN(3)] {
		elements = append(elements, scalars[t[:1]][i])
	}
	return object{t: elements}
}

func (g *generator) fields(depth int) object {
	fields := object{}
	for _, t := range allTypes {
		if depth >= 0 && !g.oneIn(2+4*depth) {
			fields["v"+t] = g.value(g.usually(t), depth)
		}
	}
	return fields
}

// define adds a placeholder to the request and returns it.
func (g *generator) define(parameter, sigil string, definition any) string {
	if g.request[parameter] == nil {
		g.request[parameter] = object{}
	}
	defined := g.request[parameter].(object)
	key := fmt.Sprint(sigil, len(defined))
	defined[key] = definition
	return key
}

func (g *generator) constant(v object) string { return g.define("ExpressionAttributeValues", ":", v) }

// path returns a path that probably leads to a value of type t.
func (g *generator) path(t string) string {
	if g.oneIn(5) {
		return fmt.Sprintf("%s[%d]", g.pick("vL", "vL", "vL", "vM.vL"), g.IntN(5))
	}
	name := "v" + g.usually(t)
	if g.oneIn(5) {
		name = g.define("ExpressionAttributeNames", "#", g.pick(name, name, name, "vM.vN", "status"))
	}
	return g.pick("", "", "", "", "", "vM.", "vM.", g.pick("vM.vM.", "vL[1].")) + name
}

// operand returns a constant, or a path that path cannot return.
func (g *generator) operand(t string) string {
	if g.oneIn(5) {
		return "twin.v" + t
	}
	return g.constant(g.value(t, 0))
}

func (g *generator) condition(depth int) string {
	n := g.IntN(5)
	if depth == 0 || n == 0 {
		return g.pick("", "", "NOT ") + g.comparison()
	}
	joined := g.condition(depth-1) + g.pick(" AND ", " OR ", " and ", "\nor ") + g.condition(depth-1)
	if n <= 2 {
		return g.pick("(", "not(") + joined + ")"
	}
	return joined
}

func (g *generator) comparison() string {
	t, ordered, comparator := g.pick(allTypes...), g.pick(orderedTypes...), g.pick("=", "<>", "<", " <= ", ">", " >= ")
	switch g.IntN(10) {
	case 0:
		return g.path(t) + g.pick(" = ", " <> ") + g.operand(t)
	case 1:
		return g.path(ordered) + comparator + g.operand(ordered)
	case 2:
		return g.operand(ordered) + comparator + g.path(ordered)
	case 3:
		if g.oneIn(4) {
			return g.path(ordered) + " BETWEEN twin.v" + ordered + " AND " + g.operand(ordered)
		}
		pool := scalars[ordered]
		low := g.IntN(len(pool))
		return g.path(ordered) + " BETWEEN " + g.constant(object{ordered: pool[low]}) + " AND " + g.constant(object{ordered: g.pick(pool[low:]...)})
	case 4:
		return g.path(t) + " IN (" + g.list(4, func() string { return g.operand(g.usually(t)) }) + ")"
	case 5:
		return g.pick("attribute_exists (", "attribute_not_exists(") + g.path(t) + ")"
	case 6:
		return "attribute_type(" + g.path(t) + ", " + g.constant(object{"S": t}) + ")"
	case 7:
		t = g.pick("S", "B")
		return "begins_with(" + g.path(t) + ", " + g.operand(t) + ")"
	case 8:
		return "contains(" + g.path(g.pick(ordered, ordered+"S", "L")) + ", " + g.operand(g.usually(ordered)) + ")"
	}
	return "size(" + g.path(t) + ")" + comparator + g.operand("N")
}

func (g *generator) term(t string) string {
	switch n := g.IntN(6); {
	case n == 0:
		return g.path(t)
	case n == 1:
		return "if_not_exists(" + g.path(t) + ", " + g.term(t) + ")"
	case n <= 3 && t == "L":
		return "list_append(" + g.term(t) + ", " + g.term(t) + ")"
	}
	return g.operand(t)
}

func (g *generator) action(verb string) string {
	t := g.pick(setTypes...)
	switch verb {
	case "REMOVE":
		return g.path(g.pick(allTypes...))
	case "SET":
		if g.oneIn(3) {
			return g.path("N") + " = " + g.term("N") + g.pick(" + ", "-") + g.term("N")
		}
		t = g.pick("L", g.pick(allTypes...))
		return g.path(t) + "=" + g.term(t)
	case "ADD":
		t = g.pick("N", t)
	}
	return g.path(t) + " " + g.constant(g.value(g.usually(t), 0))
}

func (g *generator) update() string {
	var sections []string
	for _, i := range g.Perm(4)[:1+g.IntN(2)] {
		verb := []string{"SET", "REMOVE", "ADD", "DELETE"}[i]
		sections = append(sections, g.pick(verb, strings.ToLower(verb)), g.list(2, func() string { return g.action(verb) }))
	}
	return strings.Join(sections, " ")
}

// damage sometimes replaces one character, which usually makes an expression invalid.
func (g *generator) damage(expression string) string {
	if !g.oneIn(10) {
		return expression
	}
	i := g.IntN(len(expression))
	return expression[:i] + g.pick("", " ", "(", ")", ",", ".", "[", "!") + expression[i+1:]
}

func (g *generator) keyCondition(t string) string {
	key := func() string { return g.constant(object{t: g.pick(scalars[t][1:]...)}) }
	partition, comparator := "pk = "+g.constant(object{"S": "p"}), g.pick("=", "<", "<=", ">", ">=")
	switch g.IntN(5) {
	case 0:
		return partition
	case 1:
		return partition + " AND sk BETWEEN " + key() + " AND " + key()
	case 2:
		return "begins_with(sk, " + key() + ") AND " + partition
	case 3:
		return partition + " AND " + key() + comparator + "sk"
	}
	return "(" + partition + ") AND (sk" + comparator + key() + ")"
}

func (g *generator) legacyConditions() object {
	conditions := object{}
	for range 1 + g.IntN(2) {
		operator := g.pick("EQ", "NE", "LT", "LE", "GT", "GE", "BETWEEN", "IN", "NULL", "NOT_NULL", "BEGINS_WITH", "CONTAINS")
		t, values := g.pick(orderedTypes...), []any{}
		switch operator {
		case "EQ", "NE":
			t = g.pick(allTypes...)
		case "BEGINS_WITH":
			t = g.pick("S", "B")
		}
		for range 1 + map[string]int{"BETWEEN": 1, "IN": 2, "NULL": -1, "NOT_NULL": -1}[operator] {
			values = append(values, g.value(t, 0))
		}
		conditions["v"+g.usually(t)] = object{"ComparisonOperator": operator, "AttributeValueList": values}
	}
	if len(conditions) > 1 {
		g.request["ConditionalOperator"] = g.pick("AND", "OR")
	}
	return conditions
}

func (g *generator) legacyUpdates() object {
	updates := object{"v" + g.pick(allTypes...): object{"Action": "DELETE"}}
	for range g.IntN(3) {
		t := g.usually(g.pick("N", "L", "SS", "NS", "BS"))
		updates["v"+t] = object{"Action": g.pick("PUT", "ADD", "DELETE"), "Value": g.value(t, 0)}
	}
	return updates
}
