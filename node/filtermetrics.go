package node

import (
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

// observeFilters registers the metrics of subscriptions' filters.
func (n *Node) observeFilters() {
	type stats = filter.Stats
	labels := []string{"stream", "consumer"}
	records := func(name, help string, verdict filter.Verdict) metric.Scraped[stats] {
		return metric.Counter(name, help, labels, func(s stats) float64 { return float64(s.Records[verdict]) })
	}
	n.registry.MustRegister(metric.OfEach(n.broker.Filters().Stats, func(s stats) []string { return []string{s.Stream, s.Consumer} },
		records("runnel_filter_matched_records_total", "Records that matched a subscription's filter.", filter.Matched),
		records("runnel_filter_unmatched_records_total", "Records that a filter skipped because a condition did not hold.", filter.Unmatched),
		records("runnel_filter_not_json_records_total", "Records that a filter skipped because their data is not JSON.", filter.NotJSON),
		records("runnel_filter_unexamined_records_total", "Records that a filter passed on because examining them would cost too much.", filter.Unexamined),
		metric.Counter("runnel_filter_scanned_bytes_total", "Bytes that filters were charged against --filter-rate.", labels,
			func(s stats) float64 { return float64(s.ScannedBytes) }),
		metric.Counter("runnel_filter_delay_seconds_total", "Time for which --filter-rate delayed subscriptions.", labels,
			func(s stats) float64 { return s.Delay.Seconds() }),
	))
}
