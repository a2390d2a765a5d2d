//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const customMetric = `"MetricName": "Orders", "Unit": "Count", "Dimensions": [{"Name": "shop", "Value": "north"}]`

func (d *dataset) createMetrics(s *session) {
	d.MetricMinute = s.node.now().Truncate(time.Minute).Unix()
}

func (d *dataset) writeMetrics(s *session) {
	s.aws("monitoring:PutMetricData", `{"Namespace": %q, "MetricData": [{%s, "Timestamp": %d, "Values": [0.5, %d]}]}`,
		d.Name, customMetric, d.MetricMinute, d.Round)
}

func (d *dataset) observeMetrics(s *session, seen document) {
	type point struct{ SampleCount, Sum, Minimum, Maximum float64 }
	var got struct {
		Label      string
		Datapoints []point
	}
	// A result says so if it lacks the samples of a node that did not respond in time. It may also warn of
	// a crash or a backup, but the tests wait for a save before those, so the figures must be right.
	testenv.Eventually(s.t, "the statistics are complete", func() bool {
		check(s.t, json.Unmarshal(s.aws("monitoring:GetMetricStatistics", `{"Namespace": %q, %s,
			"StartTime": %d, "EndTime": %d, "Period": 60, "Statistics": ["SampleCount", "Sum", "Minimum", "Maximum"]}`,
			d.Name, customMetric, d.MetricMinute, d.MetricMinute+60), &got))
		return !strings.Contains(got.Label, "did not respond")
	})
	rounds := float64(d.Round)
	if want := []point{{2 * rounds, rounds/2 + rounds*(rounds+1)/2, 0.5, rounds}}; !slices.Equal(got.Datapoints, want) {
		s.t.Fatalf("the custom metric of %s has the points %+v, want %+v", d.Name, got.Datapoints, want)
	}
	seen.addAWS(s, "monitoring:ListMetrics", `{"Namespace": %q}`, d.Name)
}

// createAlarm creates an alarm that ignores its lack of data, so only writeAlarm changes its state.
func (d *dataset) createAlarm(s *session) {
	s.aws("monitoring:PutMetricAlarm", `{"AlarmName": %q, "Namespace": "silent", %s, "Statistic": "Sum", "Period": 60, "EvaluationPeriods": 3,
		"DatapointsToAlarm": 2, "Threshold": 1.5, "ComparisonOperator": "GreaterThanThreshold", "TreatMissingData": "ignore",
		"Tags": [{"Key": "team", "Value": "ops"}]}`, d.Name, customMetric)
}

func (d *dataset) writeAlarm(s *session) {
	s.aws("monitoring:SetAlarmState", `{"AlarmName": %q, "StateValue": %q, "StateReason": "round %d"}`, d.Name, []string{"OK", "ALARM"}[d.Round%2], d.Round)
}

func (d *dataset) observeAlarm(s *session, seen document) {
	alarms := decode[struct{ MetricAlarms []map[string]any }](s.t, s.aws("monitoring:DescribeAlarms", `{"AlarmNames": [%q]}`, d.Name)).MetricAlarms
	for _, alarm := range alarms {
		// After a crash or a restore, these report that samples may be missing. The history keeps the reasons.
		delete(alarm, "StateReason")
		delete(alarm, "EvaluationState")
	}
	seen.add(s.t, "alarm "+d.Name, alarms)
	seen.addAWS(s, "monitoring:ListTagsForResource", `{"ResourceARN": %q}`, arn("cloudwatch", "alarm:"+d.Name))
	history := seen.addAWS(s, "monitoring:DescribeAlarmHistory", `{"AlarmName": %q, "HistoryItemType": "StateUpdate"}`, d.Name)
	if len(decode[struct{ AlarmHistoryItems []any }](s.t, history).AlarmHistoryItems) != d.Round {
		s.t.Fatalf("after %d changes of state, the alarm has the history %s", d.Round, history)
	}
}

// waitForSavedMetrics waits until a crash of the node or a backup would lose no custom metrics.
func (n *node) waitForSavedMetrics() {
	n.t.Helper()
	if !n.site.hasServices() {
		return
	}
	testenv.EventuallyNoError(n.t, "the node has saved its custom metrics", func() error {
		unsaved, err := n.Metric("runnel_cloudwatch_unsaved_data")
		if unsaved > 0 {
			return fmt.Errorf("%v data points are unsaved", unsaved)
		}
		return err
	})
}
