package filter

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// scalar is a JSON value other than an object or array.
type scalar struct {
	text               string // decoded if it is a string, and otherwise as written
	number             float64
	isString, isNumber bool
}

// scanScalar leaves a number unparsed.
func scanScalar(value []byte) scalar {
	switch value[0] {
	case '"':
		return scalar{text: string(unquote(value)), isString: true}
	case 't', 'f', 'n':
		return scalar{text: string(value)}
	}
	return scalar{text: string(value), isNumber: true}
}

// parsed returns s with its number, if it is one.
func (s scalar) parsed() scalar {
	if s.isNumber {
		s.number, _ = strconv.ParseFloat(s.text, 64) // infinite if out of range
	}
	return s
}

// equal compares numbers by value.
func (s scalar) equal(o scalar) bool {
	if s.isNumber && o.isNumber && !math.IsInf(s.number, 0) {
		return s.compare(o) == 0
	}
	return s == o
}

// Numbers from exactBelow on may need an exact comparison.
const exactBelow = 1 << 53

// compare orders two numbers, of which one is finite. Large ones are compared exactly, because a
// float64 confuses neighboring IDs.
func (s scalar) compare(o scalar) int {
	const maxDigits = 400 // bounds the work, and exceeds the digits of any finite integer
	if s.number != o.number || math.Abs(s.number) < exactBelow || max(len(s.text), len(o.text)) > maxDigits {
		return cmp.Compare(s.number, o.number)
	}
	// The two round to one float64, so their digits line up, unless a power of ten lies between them.
	a, b := significantDigits(s.text), significantDigits(o.text)
	order := strings.Compare(a, b)
	if min(a[0], b[0]) == '1' && max(a[0], b[0]) == '9' {
		order = -order
	}
	return order * cmp.Compare(s.number, 0)
}

func significantDigits(number string) string {
	return strings.Trim(strings.Replace(strings.TrimPrefix(number[:exponentAt(number)], "-"), ".", "", 1), "0")
}

// rule is an entry in a field's list.
type rule struct {
	test      func(scalar) bool
	work      func(scalar) int // of test
	onNumbers bool             // test needs a number to be parsed
}

func plainRule(test func(scalar) bool) rule {
	return rule{test: test, work: func(scalar) int { return ruleWork }}
}

func numberRule(test func(scalar) bool, comparisons int) rule {
	return rule{test: test, onNumbers: true, work: func(s scalar) int {
		if math.Abs(s.number) >= exactBelow {
			return comparisons * exactWork
		}
		return comparisons * ruleWork
	}}
}

func onNumbers(rules []rule) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.onNumbers })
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
			r, ifAbsent = plainRule(func(scalar) bool { return exists }), ifAbsent || !exists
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
	want := scanScalar(text).parsed()
	if want.isNumber {
		return numberRule(want.equal, 1), nil
	}
	return plainRule(want.equal), nil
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
		test:      func(s scalar) bool { return !slices.ContainsFunc(excluded, func(r rule) bool { return r.test(s) }) },
		onNumbers: onNumbers(excluded),
		work: func(s scalar) (sum int) {
			for _, r := range excluded {
				sum += r.work(s)
			}
			return sum
		},
	}, nil
}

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
		all = append(all, comparison{operator[0] == '<', strings.HasSuffix(operator, "="), operator[0] == '>', scanScalar([]byte(number)).parsed()})
	}
	low, high := all[0], all[len(all)-1]
	if len(all) == 2 && !(low.greater && high.less && low.bound.compare(high.bound) < 0) {
		return rule{}, invalid
	}
	return numberRule(func(s scalar) bool { return s.isNumber && low.accepts(s) && high.accepts(s) }, 2), nil
}

func stringRule(operator string, operand any) (r rule, err error) {
	fold, work := func(s string) string { return s }, func(string) int { return 0 }
	if inner, value := operation(operand); inner == "equals-ignore-case" && (operator == "prefix" || operator == "suffix") {
		fold, operand, work = strings.ToLower, value, foldWork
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
		work = func(s string) int { return foldWork(s[:min(len(s), utf8.UTFMax*len(want))]) }
	case "wildcard":
		matches, err = wildcard(want)
		work = func(s string) int { return wildcardWork(want, s) }
	case "cidr":
		matches, err = cidr(want)
		work = func(s string) int { return addressWork + 2*len(s) }
	default:
		return r, fmt.Errorf("unknown operator %q", operator)
	}
	if !isString {
		return r, fmt.Errorf("%s takes a string", operator)
	}
	r.test = func(s scalar) bool { return s.isString && matches(s.text) }
	r.work = func(s scalar) int { return 2*ruleWork + work(s.text) }
	return r, err
}

func cidr(text string) (func(string) bool, error) {
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return nil, fmt.Errorf("cidr takes a network such as 10.0.0.0/24, not %q", text)
	}
	return func(s string) bool {
		if strings.Contains(s, "%") { // no network contains an address with a zone, and parsing one is slow
			return false
		}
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
