package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/storage"
)

// RegisterStore tells what the store wrote, holds and has still to do.
func RegisterStore(reg prometheus.Registerer, metrics func() storage.Metrics) {
	type m = storage.Metrics
	reg.MustRegister(metric.Of(metrics,
		metric.Counter("runnel_store_wal_bytes_total", "Bytes written to the write-ahead log.", nil, func(s m) float64 { return float64(s.WALBytes) }),
		metric.Counter("runnel_store_flushed_bytes_total", "Bytes written to tables by flushes.", nil, func(s m) float64 { return float64(s.FlushedBytes) }),
		metric.Counter("runnel_store_compacted_bytes_total", "Bytes written to tables by compactions.", nil, func(s m) float64 { return float64(s.CompactedBytes) }),
		metric.Counter("runnel_store_compactions_total", "Completed compactions.", nil, func(s m) float64 { return float64(s.Compactions) }),
		metric.Gauge("runnel_store_compaction_debt_bytes", "Estimated bytes that compactions still have to write or move.", nil, func(s m) float64 { return float64(s.CompactionDebt) }),
		metric.Gauge("runnel_store_table_bytes", "Size of live SSTables in bytes.", nil, func(s m) float64 { return float64(s.TableBytes) }),
		metric.Gauge("runnel_store_value_files", "Closed journal files and value files.", nil, func(s m) float64 { return float64(s.ValueFiles) }),
		metric.Gauge("runnel_store_value_bytes", "Size of closed journal files and value files in bytes.", nil, func(s m) float64 { return float64(s.ValueBytes) }),
		metric.Gauge("runnel_store_dead_bytes", "Estimated bytes of closed journal files and value files that hold no live record.", nil, func(s m) float64 { return float64(s.DeadBytes) }),
		metric.Counter("runnel_store_rewritten_bytes_total", "Bytes copied to reclaim the space of deleted records.", nil, func(s m) float64 { return float64(s.RewrittenBytes) }),
		metric.Counter("runnel_store_reclaimed_bytes_total", "Bytes freed in journal files and value files, including files that are kept for reuse.", nil, func(s m) float64 { return float64(s.ReclaimedBytes) }),
		metric.Gauge("runnel_store_memtable_bytes", "Size of memtables in bytes.", nil, func(s m) float64 { return float64(s.MemtableBytes) }),
		metric.Gauge("runnel_store_spare_bytes", "Free disk space above the reserve, in bytes. The node rejects writes at zero or below.", nil, func(s m) float64 { return float64(s.FreeBytesSpared) }),
		metric.Counter("runnel_store_cache_hits_total", "SSTable blocks found in the block cache.", nil, func(s m) float64 { return float64(s.CacheHits) }),
		metric.Counter("runnel_store_cache_misses_total", "SSTable blocks read from the file system.", nil, func(s m) float64 { return float64(s.CacheMisses) }),
	))
}

// RegisterTailCache tells how often readers found recent records in memory.
func RegisterTailCache(reg prometheus.Registerer, stats func() broker.TailCacheStats) {
	type c = broker.TailCacheStats
	reg.MustRegister(metric.Of(stats,
		metric.Counter("runnel_tail_cache_hits_total", "Record blocks served from the in-memory cache of recent writes.", nil, func(s c) float64 { return float64(s.Hits) }),
		metric.Counter("runnel_tail_cache_misses_total", "Record blocks read from the store because they were not in the cache of recent writes.", nil, func(s c) float64 { return float64(s.Misses) }),
		metric.Gauge("runnel_tail_cache_bytes", "Size of the in-memory cache of recent writes, in bytes.", nil, func(s c) float64 { return float64(s.Bytes) }),
	))
}
