package observe

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/node/diagnosis"
)

// RegisterTier exports the state of tiered storage. client is nil on a node without it.
func RegisterTier(reg prometheus.Registerer, client *tier.Client, groups func() []broker.TierStats, report func() diagnosis.Tier) {
	type r = diagnosis.Tier
	reg.MustRegister(metric.Of(report,
		metric.Gauge("runnel_tier_enabled", "1 if the node runs with --tier-to.", nil, func(s r) float64 { return metric.Bool(s.Enabled) }),
		metric.Gauge("runnel_tier_failing_seconds", "How long uploads, evictions or deletions have been failing; 0 if they work.", nil, func(s r) float64 { return s.FailingFor.Seconds() }),
		metric.Counter("runnel_tier_damaged_reads_total", "Reads that failed because an object was missing or corrupt.", nil, func(s r) float64 { return float64(s.DamagedReads) }),
	))
	type g = broker.TierStats
	group := []string{"group"}
	reg.MustRegister(metric.OfEach(groups, func(s g) []string { return []string{strconv.Itoa(int(s.Group))} },
		metric.Gauge("runnel_tier_local_bytes", "Size of the segments on this node's disk, uploaded or not.", group, func(s g) float64 { return float64(s.LocalBytes) }),
		metric.Gauge("runnel_tier_pending_bytes", "Size of the closed segments that wait to be uploaded.", group, func(s g) float64 { return float64(s.PendingBytes) }),
		metric.Gauge("runnel_tier_remote_bytes", "Size of the group's objects.", group, func(s g) float64 { return float64(s.RemoteBytes) }),
		metric.Gauge("runnel_tier_evicted_bytes", "Size of the objects whose records have no local copy.", group, func(s g) float64 { return float64(s.EvictedBytes) }),
		metric.Gauge("runnel_tier_objects", "Objects that the group has in tiered storage.", group, func(s g) float64 { return float64(s.RemoteObjects) }),
		metric.Gauge("runnel_tier_garbage_objects", "Objects that wait to be deleted.", group, func(s g) float64 { return float64(s.GarbageObjects) }),
	))
	registerTierClient(reg, client)
}

func registerTierClient(reg prometheus.Registerer, client *tier.Client) {
	type c = tier.Stats
	reg.MustRegister(metric.Of(client.Stats,
		metric.Counter("runnel_tier_written_bytes_total", "Bytes uploaded to tiered storage.", nil, func(s c) float64 { return float64(s.WrittenBytes) }),
		metric.Counter("runnel_tier_read_bytes_total", "Bytes downloaded for readers, verification and backups.", nil, func(s c) float64 { return float64(s.ReadBytes) }),
		metric.Counter("runnel_tier_cache_hits_total", "Pages of objects found in the cache.", nil, func(s c) float64 { return float64(s.CacheHits) }),
		metric.Counter("runnel_tier_cache_misses_total", "Pages of objects that were not in the cache.", nil, func(s c) float64 { return float64(s.CacheMisses) }),
		metric.Gauge("runnel_tier_cache_bytes", "Size of the in-memory cache of objects.", nil, func(s c) float64 { return float64(s.CacheBytes) }),
	))
	type r = tier.Requests
	operation := []string{"operation"}
	reg.MustRegister(&metric.Collector[r]{
		Metrics: []metric.Scraped[r]{
			metric.Counter("runnel_tier_requests_total", "Operations on tiered storage.", operation, func(s r) float64 { return float64(s.Total) }),
			metric.Counter("runnel_tier_request_failures_total", "Operations on tiered storage that failed.", operation, func(s r) float64 { return float64(s.Failed) }),
		},
		Items: func(yield func(r, ...string)) {
			s := client.Stats()
			yield(s.Puts, "put")
			yield(s.Gets, "get")
			yield(s.Lists, "list")
			yield(s.Removes, "delete")
		},
	})
}
