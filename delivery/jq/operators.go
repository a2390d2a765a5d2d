package jq

import (
	"slices"
	"strings"

	"github.com/itchyny/gojq"
)

type operator func(m *machine, a, b any) (any, error)

func comparison(holds func(order int) bool) operator {
	return func(m *machine, a, b any) (any, error) { return holds(m.compare(a, b)), nil }
}

var operators = map[gojq.Operator]operator{
	gojq.OpAdd: add, gojq.OpSub: subtract, gojq.OpMul: multiply, gojq.OpDiv: divide, gojq.OpMod: remainder,
	gojq.OpEq: comparison(func(o int) bool { return o == 0 }), gojq.OpNe: comparison(func(o int) bool { return o != 0 }),
	gojq.OpLt: comparison(func(o int) bool { return o < 0 }), gojq.OpLe: comparison(func(o int) bool { return o <= 0 }),
	gojq.OpGt: comparison(func(o int) bool { return o > 0 }), gojq.OpGe: comparison(func(o int) bool { return o >= 0 }),
}

// updates are the assignments that combine the old value with the right side.
var updates = map[gojq.Operator]operator{
	gojq.OpUpdateAdd: add, gojq.OpUpdateSub: subtract, gojq.OpUpdateMul: multiply, gojq.OpUpdateDiv: divide, gojq.OpUpdateMod: remainder,
	gojq.OpAssign: func(_ *machine, _, b any) (any, error) { return b, nil },
	gojq.OpUpdateAlt: func(_ *machine, a, b any) (any, error) {
		if truthy(a) {
			return a, nil
		}
		return b, nil
	},
}

func add(m *machine, a, b any) (any, error) {
	if x, y, ok := both[float64](a, b); ok {
		return x + y, nil
	}
	return m.sum([]any{a, b})
}

// sum adds values from left to right, copying each once.
func (m *machine) sum(values []any) (any, error) {
	var total any
	t := text{m: m}
	for _, v := range values {
		m.step(1)
		if v == nil {
			continue
		}
		if _, isBool := v.(bool); total != nil && (isBool || rank(total) != rank(v)) {
			return nil, m.mismatch2(total, v, "cannot be added")
		}
		switch v := v.(type) {
		case bool:
			total = v
		case float64:
			if before, ok := total.(float64); ok {
				v += before
			}
			total = v
		case string:
			t.write(v)
			total = t.String()
		case []any:
			before, _ := total.([]any)
			total = m.push(before, v...)
		case *object:
			o, ok := total.(*object)
			if !ok {
				total = m.clone(v)
				continue
			}
			for i, key := range v.keys {
				m.put(o, key, v.values[i])
			}
		}
	}
	return total, nil
}

func subtract(m *machine, a, b any) (any, error) {
	if x, y, ok := both[float64](a, b); ok {
		return x - y, nil
	}
	x, y, ok := both[[]any](a, b)
	if !ok {
		return nil, m.mismatch2(a, b, "cannot be subtracted")
	}
	var rest []any
	for _, v := range x {
		if !slices.ContainsFunc(y, func(w any) bool { return m.equal(v, w) }) {
			rest = m.push(rest, v)
		}
	}
	return rest, nil
}

func multiply(m *machine, a, b any) (any, error) {
	if x, y, ok := both[float64](a, b); ok {
		return x * y, nil
	}
	if x, y, ok := both[*object](a, b); ok {
		return m.merge(x, y), nil
	}
	for _, pair := range [][2]any{{a, b}, {b, a}} {
		s, isString := pair[0].(string)
		times, isNumber := pair[1].(float64)
		if !isString || !isNumber {
			continue
		}
		n := toInt(times-1) + 1
		if n <= 0 {
			return nil, nil
		}
		m.alloc(int(min(int64(n)*int64(len(s)), maxBytes+1)))
		return strings.Repeat(s, n), nil
	}
	return nil, m.mismatch2(a, b, "cannot be multiplied")
}

func (m *machine) merge(a, b *object) *object {
	m.enter()
	defer m.leave()
	out := m.clone(a)
	for i, key := range b.keys {
		v := b.values[i]
		if x, y, ok := both[*object](m.get(a, key), v); ok {
			v = m.merge(x, y)
		}
		m.put(out, key, v)
	}
	return out
}

func divide(m *machine, a, b any) (any, error) {
	if x, y, ok := both[string](a, b); ok {
		return m.split(x, y), nil
	}
	x, y, ok := both[float64](a, b)
	switch {
	case !ok:
		return nil, m.mismatch2(a, b, "cannot be divided")
	case y == 0:
		return nil, m.mismatch2(a, b, "cannot be divided because the divisor is zero")
	}
	return x / y, nil
}

func remainder(m *machine, a, b any) (any, error) {
	x, y, ok := both[float64](a, b)
	switch {
	case !ok:
		return nil, m.mismatch2(a, b, "cannot be divided (remainder)")
	case toInt64(y) == 0:
		return nil, m.mismatch2(a, b, "cannot be divided (remainder) because the divisor is zero")
	}
	return float64(toInt64(x) % toInt64(y)), nil
}
