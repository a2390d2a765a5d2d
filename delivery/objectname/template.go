package objectname

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Kinds of expressions, as they are written.
const (
	exprTime         = "timestamp"
	exprFirehose     = "firehose"
	exprFromQuery    = "partitionKeyFromQuery"
	exprFromLambda   = "partitionKeyFromLambda"
	valueRandom      = "random-string"
	valueFailureKind = "error-output-type"
)

// template is a prefix with expressions, taken apart.
type template []piece

// piece is a literal or an expression.
type piece struct {
	literal string
	space   string // of an expression, "" for a literal
	value   string
	time    timePattern
}

func parseTemplate(text string) (template, error) {
	var t template
	for text != "" {
		literal, rest, found := strings.Cut(text, "!{")
		if literal != "" {
			t = append(t, piece{literal: literal})
		}
		if !found {
			break
		}
		inner, after, closed := strings.Cut(rest, "}")
		space, value, ok := strings.Cut(inner, ":")
		if !closed || !ok || value == "" {
			return nil, fmt.Errorf("%q is not an expression of the form !{namespace:value}", "!{"+inner)
		}
		p, err := expression(space, value)
		if err != nil {
			return nil, err
		}
		t, text = append(t, p), after
	}
	return t, nil
}

func expression(space, value string) (piece, error) {
	p := piece{space: space, value: value}
	var err error
	switch space {
	case exprTime:
		p.time, err = parseTimePattern(value)
	case exprFirehose:
		if value != valueRandom && value != valueFailureKind {
			err = fmt.Errorf("unknown expression !{%s:%s}", space, value)
		}
	case exprFromQuery, exprFromLambda:
	default:
		err = fmt.Errorf("unknown expression namespace %q", space)
	}
	return p, err
}

// has tells whether there is an expression of a namespace; value "" stands for any.
func (t template) has(space, value string) bool {
	return slices.ContainsFunc(t, func(p piece) bool { return p.space == space && (value == "" || p.value == value) })
}

// keys are those of records that the template names.
func (t template) keys() (keys []string) {
	for _, p := range t {
		if p.space == exprFromQuery || p.space == exprFromLambda {
			keys = append(keys, p.space+":"+p.value)
		}
	}
	return keys
}

func (t template) expressions() bool {
	return slices.ContainsFunc(t, func(p piece) bool { return p.space != "" })
}

// values are what expressions stand for.
type values struct {
	time    time.Time
	seed    [16]byte // of random strings
	failure string
	keys    map[string]string
}

func (t template) eval(v values) string {
	var b []byte
	for i, p := range t {
		switch {
		case p.space == "":
			b = append(b, p.literal...)
		case p.space == exprTime:
			b = p.time.appendTo(b, v.time)
		case p.value == valueFailureKind:
			b = append(b, v.failure...)
		case p.value == valueRandom:
			b = append(b, randomString(v.seed, i)...)
		default:
			b = append(b, v.keys[p.space+":"+p.value]...)
		}
	}
	return string(b)
}

// randomString is 11 characters that are the same whenever the batch comes again.
func randomString(seed [16]byte, place int) string {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789ab"
	sum := sha256.Sum256(append(seed[:], byte(place), byte(place>>8)))
	out := make([]byte, 11)
	for i := range out {
		out[i] = alphabet[sum[i]%64]
	}
	return string(out)
}
