package node

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/metric"
)

// shortRetryWindow is what boto3 can take to send its third attempt, after two read timeouts.
const shortRetryWindow = 2 * time.Minute

// observeRetries reports on the deduplication of AWS SDKs' retries.
func (n *Node) observeRetries() {
	type s = invocation.Stats
	n.registry.MustRegister(metric.Of(n.broker.RetryStats,
		metric.Gauge("runnel_sdk_retry_window_seconds", "For how long the node recognizes the retry of an AWS SDK's put; 0 if that is off.", nil,
			func(s s) float64 { return float64(s.WindowMs) / 1000 }),
		metric.Gauge("runnel_sdk_retry_memory_bytes", "Memory in which the node remembers the puts of AWS SDKs.", nil,
			func(s s) float64 { return float64(s.Bytes) }),
		metric.Counter("runnel_sdk_retry_duplicates_avoided_total", "Records that were sent again, and that this node as their leader did not store again.", nil,
			func(s s) float64 { return float64(s.Avoided) }),
		metric.Counter("runnel_sdk_retry_unchecked_total", "Puts that went ahead although a group that may have an earlier attempt was unavailable.", nil,
			func(s s) float64 { return float64(s.Unchecked) }),
	))
	n.broker.Cluster().Health().Add(func() []health.Condition { return retryConditions(n.broker.RetryStats()) })
}

func retryConditions(s invocation.Stats) []health.Condition {
	if !s.Enabled || s.WindowMs >= shortRetryWindow.Milliseconds() {
		return nil
	}
	return []health.Condition{{
		Kind: health.MemoryShort, Subject: "sdk_retries", Remedy: "batch records with PutRecords, or " + memory.Remedy,
		Message: fmt.Sprintf("the node has memory to remember the puts of AWS SDKs for only %d s; a later retry stores its records again", s.WindowMs/1000),
	}}
}
