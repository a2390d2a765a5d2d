// Package metric declares Prometheus metrics whose values are read from their owner at each scrape.
package metric

import "github.com/prometheus/client_golang/prometheus"

// Scraped is a metric whose value is read from a T.
type Scraped[T any] struct {
	Desc  *prometheus.Desc
	Kind  prometheus.ValueType
	Value func(T) float64
}

// Counter returns a metric whose value only grows.
func Counter[T any](name, help string, labels []string, value func(T) float64) Scraped[T] {
	return Scraped[T]{prometheus.NewDesc(name, help, labels, nil), prometheus.CounterValue, value}
}

// Gauge returns a metric whose value can grow and shrink.
func Gauge[T any](name, help string, labels []string, value func(T) float64) Scraped[T] {
	return Scraped[T]{prometheus.NewDesc(name, help, labels, nil), prometheus.GaugeValue, value}
}

// Collector collects the same metrics from each of a changing set of items.
type Collector[T any] struct {
	Metrics []Scraped[T]
	// Items yields each item with the values of its labels.
	Items func(yield func(item T, labels ...string))
}

// Describe implements prometheus.Collector.
func (c *Collector[T]) Describe(to chan<- *prometheus.Desc) {
	for _, m := range c.Metrics {
		to <- m.Desc
	}
}

// Collect implements prometheus.Collector.
func (c *Collector[T]) Collect(to chan<- prometheus.Metric) {
	c.Items(func(item T, labels ...string) {
		for _, m := range c.Metrics {
			to <- prometheus.MustNewConstMetric(m.Desc, m.Kind, m.Value(item), labels...)
		}
	})
}

// Of returns a collector of metrics without labels. Each scrape calls read once.
func Of[T any](read func() T, metrics ...Scraped[T]) *Collector[T] {
	return &Collector[T]{metrics, func(yield func(T, ...string)) { yield(read()) }}
}

// OfEach returns a collector of the items that list returns. labels gives the values of an item's labels.
func OfEach[T any](list func() []T, labels func(T) []string, metrics ...Scraped[T]) *Collector[T] {
	return &Collector[T]{metrics, func(yield func(T, ...string)) {
		for _, item := range list() {
			yield(item, labels(item)...)
		}
	}}
}

// Bool returns 1 for true and 0 for false.
func Bool(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
