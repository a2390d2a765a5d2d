package filter

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// scalar is a JSON value other than an object or array.
type scalar struct {
	text               string // decoded if it is a string, and otherwise as written
	number             float64
	isString, isNumber bool
}

func parseScalar(value []byte) scalar {
	switch value[0] {
	case '"':
		return scalar{text: string(unquote(value)), isString: true}
	case 't', 'f', 'n':
		return scalar{text: string(value)}
	}
	number, _ := strconv.ParseFloat(string(value), 64) // infinite if out of range
	return scalar{text: string(value), number: number, isNumber: true}
}

// equal compares numbers by value.
func (s scalar) equal(o scalar) bool {
	if s.isNumber && o.isNumber && !math.IsInf(s.number, 0) {
		return s.compare(o) == 0
	}
	return s == o
}

// Numbers from exactBelow on may need an exact comparison, whose work is exactWork.
const exactBelow, exactWork = 1 << 53, 1024

// compare orders two numbers, of which one is finite. Large ones are compared exactly, because a
// float64 confuses neighboring IDs.
func (s scalar) compare(o scalar) int {
	const maxDigits = 400 // bounds the work, and exceeds the digits of any finite integer
	if s.number != o.number || math.Abs(s.number) < exactBelow || max(len(s.text), len(o.text)) > maxDigits {
		return cmp.Compare(s.number, o.number)
	}
	a, _ := new(big.Rat).SetString(s.text) // both are short and finite JSON numbers
	b, _ := new(big.Rat).SetString(o.text)
	return a.Cmp(b)
}

// rule is an entry in a field's list, with an estimate of the work that testing it takes.
type rule struct {
	test        func(scalar) bool
	comparisons int // or their equivalent
	workPerByte int // of a string
}

func newRule(test func(scalar) bool) rule { return rule{test: test, comparisons: 1} }

func (r rule) work(s scalar) int {
	if s.isNumber && math.Abs(s.number) >= exactBelow {
		return r.comparisons * exactWork
	}
	return r.comparisons*ruleWork + r.workPerByte*len(s.text)
}

func compileRules(list []any) (rules []rule, ifAbsent bool, err error) {
	if len(list) == 0 {
		return nil, false, errors.New("the list of values is empty")
	}
	for _, item := range list {
		var r rule
		switch operator, operand := operation(item); operator {
		case "":
			r, err = literal(item)
		case "exists":
			exists, ok := operand.(bool)
			if !ok {
				err = errors.New("exists takes true or false")
			}
			r, ifAbsent = newRule(func(scalar) bool { return exists }), ifAbsent || !exists
		case "numeric":
			r, err = numeric(operand)
		case "anything-but":
			r, err = anythingBut(operand)
		default:
			r, err = stringRule(operator, operand)
		}
		if err != nil {
			return nil, false, err
		}
		rules = append(rules, r)
	}
	return rules, ifAbsent, nil
}

// operation splits an object with one member. For anything else it returns "" and the item.
func operation(item any) (operator string, operand any) {
	if object, _ := item.(map[string]any); len(object) == 1 && object[""] == nil {
		for operator, operand := range object {
			return operator, operand
		}
	}
	return "", item
}

func literal(item any) (rule, error) {
	text, err := json.Marshal(item)
	if err != nil || text[0] == '{' || text[0] == '[' {
		return rule{}, errors.New("expected a string, number, boolean or null, or an object with one operator")
	}
	return newRule(parseScalar(text).equal), nil
}

func anythingBut(item any) (_ rule, err error) {
	operator, operand := operation(item)
	list, ok := operand.([]any)
	if !ok {
		list = []any{operand}
	}
	if len(list) == 0 {
		return rule{}, errors.New("the list after anything-but is empty")
	}
	excluded := make([]rule, len(list))
	for i, value := range list {
		if operator == "" {
			excluded[i], err = literal(value)
		} else {
			excluded[i], err = stringRule(operator, value)
		}
		if err != nil {
			return rule{}, fmt.Errorf("anything-but: %w", err)
		}
	}
	return rule{
		test:        func(s scalar) bool { return !slices.ContainsFunc(excluded, func(r rule) bool { return r.test(s) }) },
		comparisons: len(list) * excluded[0].comparisons, workPerByte: len(list) * slices.MaxFunc(excluded, byWorkPerByte).workPerByte,
	}, nil
}

func byWorkPerByte(a, b rule) int { return a.workPerByte - b.workPerByte }

// comparison is an operator of a numeric rule, as the outcomes that it accepts, and its operand.
type comparison struct {
	less, equal, greater bool
	bound                scalar
}

func (c comparison) accepts(n scalar) bool {
	order := n.compare(c.bound)
	return c.less && order < 0 || c.equal && order == 0 || c.greater && order > 0
}

func numeric(operand any) (rule, error) {
	invalid := errors.New(`numeric takes a comparison such as ["<", 5], or a range such as [">", 0, "<=", 5]`)
	list, _ := operand.([]any)
	if len(list) != 2 && len(list) != 4 {
		return rule{}, invalid
	}
	var all []comparison
	for pair := range slices.Chunk(list, 2) {
		operator, _ := pair[0].(string)
		number, _ := pair[1].(json.Number)
		_, err := number.Float64()
		if err != nil || !slices.Contains([]string{"<", "<=", "=", ">=", ">"}, operator) {
			return rule{}, invalid
		}
		all = append(all, comparison{operator[0] == '<', strings.HasSuffix(operator, "="), operator[0] == '>', parseScalar([]byte(number))})
	}
	low, high := all[0], all[len(all)-1]
	if len(all) == 2 && !(low.greater && high.less && low.bound.compare(high.bound) < 0) {
		return rule{}, invalid
	}
	return newRule(func(s scalar) bool { return s.isNumber && low.accepts(s) && high.accepts(s) }), nil
}

func stringRule(operator string, operand any) (_ rule, err error) {
	r, fold := rule{comparisons: 2}, func(s string) string { return s }
	if inner, value := operation(operand); inner == "equals-ignore-case" && (operator == "prefix" || operator == "suffix") {
		fold, operand, r.workPerByte = strings.ToLower, value, 16
	}
	want, isString := operand.(string)
	want = fold(want)
	var matches func(string) bool
	switch operator {
	case "prefix":
		matches = func(s string) bool { return strings.HasPrefix(fold(s), want) }
	case "suffix":
		matches = func(s string) bool { return strings.HasSuffix(fold(s), want) }
	case "equals-ignore-case":
		matches = func(s string) bool { return strings.EqualFold(s, want) }
	case "wildcard":
		matches, err = wildcard(want)
		r.workPerByte = 2
	case "cidr":
		matches, err = cidr(want)
		r.comparisons, r.workPerByte = 16, 1
	default:
		return r, fmt.Errorf("unknown operator %q", operator)
	}
	if !isString {
		return r, fmt.Errorf("%s takes a string", operator)
	}
	r.test = func(s scalar) bool { return s.isString && matches(s.text) }
	return r, err
}

func cidr(text string) (func(string) bool, error) {
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return nil, fmt.Errorf("cidr takes a network such as 10.0.0.0/24, not %q", text)
	}
	return func(s string) bool {
		address, err := netip.ParseAddr(s)
		return err == nil && network.Contains(address)
	}, nil
}

// wildcard matches without backtracking: the earliest occurrence of each part leaves the most room.
func wildcard(text string) (func(string) bool, error) {
	var parts []string
	var part []byte
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '*':
			if len(parts) > 0 && len(part) == 0 {
				return nil, errors.New("a wildcard cannot have consecutive asterisks")
			}
			parts, part = append(parts, string(part)), nil
			continue
		case '\\':
			if i++; i == len(text) || text[i] != '*' && text[i] != '\\' {
				return nil, errors.New("a backslash in a wildcard must precede an asterisk or a backslash")
			}
		}
		part = append(part, text[i])
	}
	last := string(part)
	return func(s string) bool {
		if len(parts) == 0 {
			return s == last
		}
		s, ok := strings.CutPrefix(s, parts[0])
		for i := 1; ok && i < len(parts); i++ {
			_, s, ok = strings.Cut(s, parts[i])
		}
		return ok && strings.HasSuffix(s, last)
	}, nil
}
