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

// metricMinute is the minute to which all rounds add their samples, in seconds since 1970.
var metricMinute = time.Now().Truncate(time.Minute).Unix()

func (d *dataset) writeMetrics(s *session) {
	s.aws("monitoring:PutMetricData", `{"Namespace": %q, "MetricData": [{%s, "Timestamp": %d, "Values": [0.5, %d]}]}`,
		d.Name, customMetric, metricMinute, d.Round)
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
			d.Name, customMetric, metricMinute, metricMinute+60), &got))
		return !strings.Contains(got.Label, "did not respond")
	})
	rounds := float64(d.Round)
	if want := []point{{2 * rounds, rounds/2 + rounds*(rounds+1)/2, 0.5, rounds}}; !slices.Equal(got.Datapoints, want) {
		s.t.Fatalf("the custom metric of %s has the points %+v, want %+v", d.Name, got.Datapoints, want)
	}
	seen.addAWS(s, "monitoring:ListMetrics", `{"Namespace": %q}`, d.Name)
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
