package expression

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// maxNumber keeps integers exact in a float64.
const maxNumber = 1e15

// value is a string, a fieldText, an int64, a float64 or a time.Time.
type value any

// fieldText is the value of a field or a parameter. Definitions have only strings, so it may stand for a number.
type fieldText string

func toText(v value) string {
	switch v := v.(type) {
	case time.Time:
		return v.Format(TimeLayout)
	case float64:
		if v == math.Trunc(v) {
			return strconv.FormatFloat(v, 'f', 1, 64)
		}
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return fmt.Sprint(v)
}

func toNumber(text string) (value, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || strings.Trim(text, "-.0123456789") != "" || math.Abs(n) >= maxNumber {
		return nil, fmt.Errorf("%.60q is not a number of at most 15 digits", text)
	}
	if strings.Contains(text, ".") {
		return n, nil
	}
	return int64(n), nil
}

func toFloat(v value) (n float64, integer bool, err error) {
	v, err = toNumber(toText(v))
	if whole, ok := v.(int64); ok {
		return float64(whole), true, nil
	}
	n, _ = v.(float64)
	return n, false, err
}

func is[T any](v value) bool {
	_, ok := v.(T)
	return ok
}

func apply(operator byte, left, right value) (value, error) {
	a, leftInteger, leftErr := toFloat(left)
	b, rightInteger, rightErr := toFloat(right)
	switch err := cmp.Or(leftErr, rightErr); {
	case operator == '+' && (err != nil || is[string](left) || is[string](right)):
		return toText(left) + toText(right), nil
	case err != nil:
		return nil, err
	case operator == '+' && is[fieldText](left) && is[fieldText](right):
		return nil, fmt.Errorf("%v + %v is ambiguous; write 0 + A + B to add two fields, or '' + A + B to join them", a, b)
	}
	n := map[byte]float64{'+': a + b, '-': a - b, '*': a * b, '/': a / b, '^': math.Pow(a, b)}[operator]
	switch {
	case math.IsNaN(n) || math.Abs(n) >= maxNumber:
		return nil, fmt.Errorf("%v %c %v is undefined or has more than 15 digits", a, operator, b)
	case leftInteger && rightInteger && operator != '^':
		return int64(n), nil
	}
	return n, nil
}
