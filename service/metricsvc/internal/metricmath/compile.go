// Package metricmath compiles and evaluates CloudWatch's metric math, for alarms and GetMetricData alike.
//
// The queries of a request compile to a graph of Series. Arrays exist only during compilation, because
// their lengths follow from the text. Every error, and the cost of an evaluation, is therefore known before
// any metric is read. docs/reference/metric-math.md has the rules.
package metricmath

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
)

const (
	// maxNesting limits the parentheses, brackets and calls around an operand.
	maxNesting = 32
	// maxOperands limits all queries together, once arrays and METRICS() are expanded.
	maxOperands = 20_000
	// MaxCost limits Series.Cost times the number of periods, for all results of a request together.
	MaxCost = 2_000_000
)

// Query is a metric or an expression. Alarms store it as JSON.
type Query struct {
	// An expression has only the PeriodSeconds, which may be 0.
	series.Selector

	ID         string `json:"id"`
	Expression string `json:"expression,omitempty"`
	Label      string `json:"label,omitempty"`
	Account    string `json:"account,omitempty"`
	Hidden     bool   `json:"hidden,omitempty"` // ReturnData is false
}

// Series has a value, or none, for each period. A scalar is a Series whose values are all the same.
type Series struct {
	Metric *Query // nil if it is computed

	periodSeconds int64 // 0 if it fits any period
	scalar        bool
	label         string
	args          []*Series
	compute       computation
	acrossPeriods bool // a value depends on other periods of args
}

// computation fills out, which has an element for each period, as each of args has.
type computation = func(out []float64, args [][]float64, periodSeconds int64)

// value is the result of an expression: one series or scalar, or an array of series.
type value struct {
	items []*Series
	array bool
}

func single(s *Series) value { return value{items: []*Series{s}} }

// Output is a series that a request returns. A query whose value is an array has several.
type Output struct {
	*Series

	ID, Label     string
	Index         int // in the array
	PeriodSeconds int64
}

type compiler struct {
	queries  []Query
	values   map[string]*value // by ID; nil while the query is being compiled
	operands int
	err      error // the first one
}

// Compile checks all queries, and returns the series of those that are not hidden.
func Compile(queries []Query) (outputs []Output, err error) {
	c := &compiler{queries: queries, values: map[string]*value{}}
	var firstPeriod int64
	for i, q := range queries {
		if c.index(q.ID) != i {
			return nil, fmt.Errorf("two queries have the Id %q", q.ID)
		}
		firstPeriod = cmp.Or(firstPeriod, q.PeriodSeconds)
	}
	for i, q := range queries {
		v := c.valueOf(i)
		if c.err != nil {
			return nil, c.err
		}
		for index, s := range v.items {
			o := Output{s, q.ID, cmp.Or(q.Label, q.MetricName, q.ID), index, cmp.Or(q.PeriodSeconds, s.periodSeconds, firstPeriod)}
			if v.array {
				o.Label = strings.TrimSpace(q.Label + " " + s.label)
			}
			switch {
			case s.periodSeconds != 0 && s.periodSeconds != o.PeriodSeconds:
				return nil, q.errorf("its Period must be that of its metrics, %d", s.periodSeconds)
			case q.Hidden:
			case s.scalar:
				return nil, q.errorf("the result is a scalar; set ReturnData to false, or use TIME_SERIES")
			case o.PeriodSeconds == 0:
				return nil, q.errorf("it needs a Period, because the request has no metric")
			default:
				outputs = append(outputs, o)
			}
		}
	}
	return outputs, nil
}

func (q *Query) errorf(format string, args ...any) error {
	return fmt.Errorf("in the Expression of %q, %s", q.ID, fmt.Sprintf(format, args...))
}

func (c *compiler) index(id string) int {
	return slices.IndexFunc(c.queries, func(q Query) bool { return q.ID == id })
}

// valueOf compiles a query once, so that all references to it share its series.
func (c *compiler) valueOf(index int) value {
	q := &c.queries[index]
	if v, begun := c.values[q.ID]; v != nil {
		return *v
	} else if begun {
		c.err = cmp.Or(c.err, q.errorf("the result depends on itself"))
		return value{}
	}
	c.values[q.ID] = nil
	v := single(&Series{Metric: q, periodSeconds: q.PeriodSeconds, label: cmp.Or(q.Label, q.MetricName)})
	if q.Expression != "" {
		v = parse(c, q)
	}
	c.values[q.ID] = &v
	return v
}

// walk returns s and all that it is computed from, each once and after its arguments.
func (s *Series) walk() (order []*Series) {
	seen := map[*Series]bool{}
	var visit func(*Series)
	visit = func(s *Series) {
		if seen[s] {
			return
		}
		seen[s] = true
		for _, arg := range s.args {
			visit(arg)
		}
		order = append(order, s)
	}
	visit(s)
	return order
}

// Metrics returns the metrics that s is computed from.
func (s *Series) Metrics() (metrics []*Query) {
	for _, one := range s.walk() {
		if one.Metric != nil {
			metrics = append(metrics, one.Metric)
		}
	}
	return metrics
}

// Cost returns how many values an evaluation of s reads and writes for each period.
func (s *Series) Cost() (cost int64) {
	for _, one := range s.walk() {
		cost += int64(1 + len(one.args))
	}
	return cost
}

// AcrossPeriods reports whether a value of s can depend on the samples of other periods than its own.
func (s *Series) AcrossPeriods() bool {
	return slices.ContainsFunc(s.walk(), func(one *Series) bool { return one.acrossPeriods })
}
