package threshold

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
)

type kind int

const (
	latencyKind kind = iota
	rateKind
	failureKind
	lagKind
)

// metric is a figure of the put or the read flow.
type metric struct {
	name     string
	kind     kind
	read     bool
	quantile float64                   // of a latency, from 0 to 1
	count    func(*figures.Flow) int64 // of failures or of lag
}

var metrics = []metric{
	{name: "put.max", kind: latencyKind, quantile: 1},
	{name: "put.rate", kind: rateKind},
	{name: "put.rejected", kind: failureKind, count: func(f *figures.Flow) int64 { return f.Rejected }},
	{name: "put.unknown", kind: failureKind, count: func(f *figures.Flow) int64 { return f.Unknown }},
	{name: "put.unsent", kind: failureKind, count: func(f *figures.Flow) int64 { return f.Missed }},
	{name: "put.failed", kind: failureKind, count: func(f *figures.Flow) int64 { return f.Rejected + f.Unknown + f.Missed }},
	{name: "read.max", kind: latencyKind, quantile: 1},
	{name: "read.rate", kind: rateKind},
	{name: "read.rejected", kind: failureKind, count: func(f *figures.Flow) int64 { return f.Rejected }},
	{name: "read.lag", kind: lagKind, count: func(f *figures.Flow) int64 { return *f.Lag }},
	{name: "read.unread", kind: lagKind, count: func(f *figures.Flow) int64 { return f.Unread }},
}

var percentileName = regexp.MustCompile(`^(?:put|read)\.p(\d+(?:\.\d+)?)$`)

// metricNamed returns a metric that the load measures.
func metricNamed(name string, load scenario.Traits) (metric, error) {
	m, err := lookUp(name)
	m.read = strings.HasPrefix(name, "read.")
	switch {
	case err != nil:
		return m, err
	case !m.read && !load.Puts:
		return m, fmt.Errorf("this load does not measure %s: it only reads", name)
	case m.read && !load.Reads:
		return m, fmt.Errorf("this load does not measure %s: it only puts", name)
	case m.read && m.kind == failureKind && !load.ReadFailures:
		return m, fmt.Errorf("this load does not measure %s: its readers retry without reporting failures; limit read.lag or read.max instead", name)
	case m.read && m.kind == latencyKind && !load.ReadLatency, m.kind == lagKind && !load.Lag:
		return m, fmt.Errorf(`this load does not measure %s; "runnel bench mixed" does`, name)
	}
	return m, nil
}

func lookUp(name string) (metric, error) {
	if match := percentileName.FindStringSubmatch(name); match != nil {
		p, err := strconv.ParseFloat(match[1], 64)
		if err != nil || p <= 0 || p > 100 {
			return metric{}, errors.New("a percentile must be above 0 and at most 100, as in p99 or p99.9")
		}
		return metric{name: name, kind: latencyKind, quantile: p / 100}, nil
	}
	var names []string
	for _, m := range metrics {
		if m.name == name {
			return m, nil
		}
		names = append(names, m.name)
	}
	return metric{}, fmt.Errorf("unknown metric %q; use a percentile such as put.p99 or read.p50, or one of %s", name, strings.Join(names, ", "))
}

// IsRate reports whether the threshold sets a minimum rate. All others set a maximum.
func (t Threshold) IsRate() bool { return t.metric.kind == rateKind }

// Metric returns the name of the figure that the threshold limits.
func (t Threshold) Metric() string { return t.metric.name }
