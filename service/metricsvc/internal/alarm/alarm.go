// Package alarm stores CloudWatch's metric alarms, evaluates them and runs their actions.
//
// The owner of the partition evaluates every alarm once a minute, and writes only when the result
// changes. One transaction stores a new state, its history item and the actions that it requires. A
// transition is therefore recorded once, and its actions run at least once, whichever node fails.
package alarm

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/service/metricsvc/internal/metricmath"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

// The states of an alarm.
const (
	OK           = "OK"
	Firing       = "ALARM"
	Insufficient = "INSUFFICIENT_DATA"
)

// States lists the states.
var States = []string{OK, Firing, Insufficient}

// Config is what PutMetricAlarm sets. Optional members stay empty, so that tools read back what they sent.
type Config struct {
	Rule
	// Selector is the metric. With Math, it has only the period.
	series.Selector

	Description    string              `json:"description,omitempty"`
	Query          Query               `json:"query,omitzero"`
	Math           []metricmath.Query  `json:"math,omitempty"`           // from format version 7
	LowSampleCount string              `json:"lowSampleCount,omitempty"` // would affect only percentiles
	ActionsEnabled bool                `json:"actionsEnabled"`
	Actions        map[string][]string `json:"actions,omitempty"` // ARNs by state
}

// Targets returns the ARNs of the actions for all states.
func (c *Config) Targets() []string {
	return slices.Concat(c.Actions[OK], c.Actions[Firing], c.Actions[Insufficient])
}

// Queries returns Math, or else the metric as a query.
func (c *Config) Queries() []metricmath.Query {
	if len(c.Math) > 0 {
		return c.Math
	}
	return []metricmath.Query{{Selector: c.Selector, ID: c.Query.ID, Label: c.Query.Label, Account: c.Query.Account}}
}

// Watched returns the series that is compared with the threshold.
func (c *Config) Watched() (metricmath.Output, error) {
	outputs, err := metricmath.Compile(c.Queries())
	if err != nil {
		return metricmath.Output{}, err
	}
	if len(outputs) != 1 {
		return metricmath.Output{}, fmt.Errorf("exactly one time series must have ReturnData set to true, but %d have", len(outputs))
	}
	return outputs[0], nil
}

// Unrecorded reports whether the alarm depends on a metric that can never have samples.
func (c *Config) Unrecorded(recorded func(series.Metric) bool) bool {
	watched, err := c.Watched()
	return err == nil && slices.ContainsFunc(watched.Metrics(), func(q *metricmath.Query) bool { return !recorded(q.Metric(stream.Realm{})) })
}

// Query is set if the metric was given as the one element of the member Metrics.
type Query struct {
	ID      string `json:"id"`
	Label   string `json:"label,omitempty"`
	Account string `json:"account,omitempty"`
}

// State is a state and how it came about.
type State struct {
	Value   string `json:"value"`
	Reason  string `json:"reason"`
	Data    string `json:"data,omitempty"` // JSON
	SinceMs int64  `json:"sinceMs"`
}

// Alarm is stored as JSON; see docs/internals/formats/cloudwatch.md.
type Alarm struct {
	Config

	ID           string              `json:"id"` // differs from the ID of a deleted alarm with the same name
	Realm        stream.Realm        `json:"realm"`
	Name         string              `json:"name"`
	Tags         map[string]string   `json:"tags,omitempty"`
	Owner        principal.Principal `json:"owner"`
	Cluster      string              `json:"cluster"` // see package restorehold
	ConfiguredMs int64               `json:"configuredMs"`
	State        State               `json:"state"`
	Partial      bool                `json:"partial,omitempty"` // the last evaluation may have lacked samples
	Pending      []action            `json:"pending,omitempty"` // oldest first
	HistoryMs    []int64             `json:"historyMs"`         // the times of its history items, strictly ascending
}

// ARN returns the ARN of the alarm with a name.
func ARN(realm stream.Realm, name string) string {
	return awsarn.New("cloudwatch", realm, "alarm:"+name)
}

// ARN returns the alarm's ARN.
func (a *Alarm) ARN() string { return ARN(a.Realm, a.Name) }
