package tablesvc

import (
	"errors"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

func registerMetrics(r prometheus.Registerer, tables *store.Store) error {
	counter := func(name, help string, value *atomic.Int64) error {
		return r.Register(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value.Load()) }))
	}
	c := &tables.Counters
	return errors.Join(
		counter("runnel_table_items_read_total", "Items that gets, queries and scans examined.", &c.Read),
		counter("runnel_table_items_written_total", "Items that were created, changed or deleted.", &c.Written),
		counter("runnel_table_items_expired_total", "Items that were deleted because their time to live had passed.", &c.Expired),
		counter("runnel_table_items_backfilled_total", "Existing items that were examined for a new index or time to live.", &c.Backfilled),
		counter("runnel_table_write_conflicts_total", "Writes that were evaluated again because of a concurrent change.", &c.Conflicts),
		counter("runnel_table_changes_total", "Change records that were queued for a stream.", &c.Captured),
		counter("runnel_table_changes_skipped_total", "Changes whose record exceeded 1 MiB and was not sent.", &c.Skipped),
		r.Register(destinationMetrics(tables)),
	)
}

func destinationMetrics(tables *store.Store) prometheus.Collector {
	type status = store.CaptureStatus
	labels := []string{"table", "stream"}
	return metric.OfEach(tables.Captures, func(s status) []string { return []string{s.Table, s.Stream} },
		metric.Gauge("runnel_table_destination_backlog_records", "Change records of all tables that wait for the stream.", labels,
			func(s status) float64 { return float64(s.Backlog.Events) }),
		metric.Gauge("runnel_table_destination_backlog_bytes", "Size of the waiting change records. Writes are rejected at 256 MiB.", labels,
			func(s status) float64 { return float64(s.Backlog.Bytes) }),
		metric.Gauge("runnel_table_destination_failing", "1 if the stream is missing or rejects records.", labels,
			func(s status) float64 { return metric.Bool(s.Missing || s.Backlog.Problem != "") }),
		metric.Gauge("runnel_table_destination_recreated", "1 if the stream was recreated after the destination was enabled.", labels,
			func(s status) float64 { return metric.Bool(s.Recreated) }),
	)
}
