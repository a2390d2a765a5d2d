// Package threshold parses the limits of "runnel bench --threshold" and judges reports by them.
//
// A list has the form
//
//	list      = threshold { "," threshold }
//	threshold = metric ( "<" | "<=" | ">" | ">=" ) number [ unit ]
//
// with optional white space between the parts. docs/streams/load-testing.md lists the metrics.
package threshold

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/bench/scenario"
)

// Limits of a list.
const (
	maxBytes      = 4096
	maxThresholds = 64
)

// The units of limits and observed values.
const (
	seconds   = "seconds"
	count     = "count"
	percent   = "percent"
	records   = "records/s"
	megabytes = "MB/s"
)

// Threshold is a limit on one figure of a report.
type Threshold struct {
	text    string // without white space
	metric  metric
	orEqual bool
	limit   float64
	unit    string
}

func (t Threshold) String() string { return t.text }

// Error is a fault at a position in a list.
type Error struct {
	List   string
	Column int // in characters, from 1
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("column %d of %q: %s", e.Column, e.List, e.Reason) }

// Parse parses a list for a load, and rejects thresholds on what the load does not measure. An
// empty list has no thresholds.
func Parse(list string, load scenario.Traits) ([]Threshold, error) {
	if len(list) > maxBytes {
		return nil, fmt.Errorf("the list has %d bytes, but the limit is %d", len(list), maxBytes)
	}
	if list == "" {
		return nil, nil
	}
	p := &parser{list: list}
	var all []Threshold
	for {
		t, err := p.threshold(load)
		if err != nil {
			return nil, err
		}
		all = append(all, t)
		switch comma := p.next(commaToken); {
		case comma == "" && p.at == len(list):
			return all, nil
		case comma == "":
			return nil, p.errorf("expected a comma before the next threshold")
		case len(all) == maxThresholds:
			return nil, p.errorf("a list may have at most %d thresholds", maxThresholds)
		}
	}
}

var (
	metricToken   = regexp.MustCompile(`^[^\s<>=,]+`)
	operatorToken = regexp.MustCompile(`^[<>]=?`)
	numberToken   = regexp.MustCompile(`^(\d+(\.\d+)?|\.\d+)`)
	unitToken     = regexp.MustCompile(`^[\pL%/]+`)
	commaToken    = regexp.MustCompile(`^,`)
)

type parser struct {
	list      string
	start, at int // the offsets of the last token and of its end
}

// next skips white space and consumes a token. It returns "" if another kind of token follows.
func (p *parser) next(token *regexp.Regexp) string {
	rest := strings.TrimLeft(p.list[p.at:], " \t\r\n")
	text := token.FindString(rest)
	p.start = len(p.list) - len(rest)
	p.at = p.start + len(text)
	return text
}

// errorf returns an error at the last token.
func (p *parser) errorf(format string, args ...any) error {
	return &Error{List: p.list, Column: 1 + utf8.RuneCountInString(p.list[:p.start]), Reason: fmt.Sprintf(format, args...)}
}

func (p *parser) threshold(load scenario.Traits) (t Threshold, err error) {
	name := p.next(metricToken)
	if name == "" {
		return t, p.errorf("expected a threshold such as put.p99<50ms")
	}
	if t.metric, err = metricNamed(name, load); err != nil {
		return t, p.errorf("%v", err)
	}

	operator, want := p.next(operatorToken), "<"
	if t.metric.kind == rateKind {
		want = ">"
	}
	if !strings.HasPrefix(operator, want) {
		hint := ""
		if p.start == len(p.list) {
			hint = "; quote the threshold, or the shell takes the rest as a redirection"
		}
		return t, p.errorf("expected %s or %[1]s= after %s%s", want, name, hint)
	}
	t.orEqual = len(operator) == 2

	number := p.next(numberToken)
	if t.limit, err = strconv.ParseFloat(number, 64); err != nil || t.limit > 1e15 {
		return t, p.errorf("expected a number from 0 to 10^15, in digits")
	}
	numberStart := p.start
	unit := p.next(unitToken)
	if err := t.setUnit(unit); err != nil {
		return t, p.errorf("%v", err)
	}
	if err := t.checkLimit(); err != nil {
		p.start = numberStart
		return t, p.errorf("%v", err)
	}
	t.text = name + operator + number + unit
	return t, nil
}

// perSecond maps each unit of time to its count in a second. Dividing by it is exact for limits
// that are whole microseconds, which multiplying by its inverse is not.
var perSecond = map[string]float64{"us": 1e6, "µs": 1e6, "ms": 1e3, "s": 1, "m": 1.0 / 60}

func (t *Threshold) setUnit(unit string) error {
	switch kind := t.metric.kind; {
	case kind == latencyKind && perSecond[unit] > 0:
		t.unit, t.limit = seconds, t.limit/perSecond[unit]
	case kind == latencyKind:
		return errors.New("expected a unit of time: us, ms, s or m")
	case kind == rateKind && (unit == "" || unit == "/s"):
		t.unit = records
	case kind == rateKind && unit == megabytes:
		t.unit = megabytes
	case kind == rateKind:
		return errors.New("a rate is in records per second, without a unit, or in MB/s")
	case unit == "":
		t.unit = count
	case kind == lagKind:
		return errors.New("lag is in records, without a unit; to limit it in time, use read.max")
	case unit == "%":
		t.unit = percent
	default:
		return errors.New("expected a count without a unit, or a share in %")
	}
	return nil
}

func (t *Threshold) checkLimit() error {
	switch {
	case t.unit == percent && t.limit > 100:
		return errors.New("a share cannot exceed 100%")
	case t.unit == seconds && t.limit >= 3600:
		return errors.New("latencies are measured up to one hour; use a lower limit")
	case t.limit == 0 && !t.orEqual && t.metric.kind != rateKind:
		return errors.New("nothing is below 0; use <=0")
	}
	return nil
}
