package deliverycmd

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
)

func TestBacklogNote(t *testing.T) {
	t.Parallel()
	const (
		http     = `{"HttpEndpointDestinationDescription": {"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 10}, "S3DestinationDescription": {"BufferingHints": {"SizeInMBs": 5, "IntervalInSeconds": 300}}}}`
		redshift = `{"RedshiftDestinationDescription": {"S3DestinationDescription": {"BufferingHints": {"SizeInMBs": 2, "IntervalInSeconds": 60}}}}`
	)
	failing := &client.DeliveryNode{LastFailure: time.Unix(2, 0), LastSuccess: time.Unix(1, 0)}
	for _, c := range []struct {
		name, destination, paused string
		records                   uint64
		lag                       time.Duration
		node                      *client.DeliveryNode
		want                      string
	}{
		{name: "idle", destination: http, want: "no records are waiting"},
		{name: "buffering", destination: http, records: 1, lag: time.Second, want: "after 10s or at 1.0 MiB"},
		{name: "buffering for Redshift", destination: redshift, records: 1, lag: time.Second, want: "after 1m0s or at 2.0 MiB"},
		{name: "behind", destination: http, records: 1, lag: 2 * time.Minute, want: "behind its buffer interval of 10s"},
		{name: "failing", destination: http, records: 1, lag: time.Second, node: failing},
		{name: "paused", destination: http, records: 1, paused: "a user paused it"},
		{name: "unknown destination", destination: "{}", records: 1},
	} {
		got := backlogNote(&client.DeliveryInfo{
			Delivery: client.Delivery{Status: client.StatusActive, Destination: c.destination, Paused: c.paused},
			Shards:   []client.DeliveryShard{{}, {LagRecords: c.records, Lag: c.lag}},
			Node:     c.node,
		})
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
