package fetch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

// filterCounts are numbers of stored records, by filter.Verdict.
type filterCounts [filter.Verdicts]uint64

func (c *filterCounts) add(more filterCounts) {
	for verdict, n := range more {
		c[verdict] += n
	}
}

// filterReader is a registered consumer or, without one, all other subscribers of a stream.
type filterReader struct {
	Stream     stream.StreamID
	Consumer   string
	CreatedSec int64
}

// FilterStats is what the filters of a registered consumer have done since the node started. If Consumer
// is empty, it covers the stream's other subscribers.
type FilterStats struct {
	Stream       string                  `json:"Stream"`
	Consumer     string                  `json:"Consumer"`
	Records      [filter.Verdicts]uint64 `json:"Records"` // by filter.Verdict
	ScannedBytes uint64                  `json:"ScannedBytes"`
	Delay        time.Duration           `json:"Delay"` // imposed by the limit on scans
}

// filterCounters is safe for concurrent use.
type filterCounters struct {
	mu    sync.Mutex
	stats FilterStats
}

func (c *filterCounters) add(counts filterCounts, cost int, delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	(*filterCounts)(&c.stats.Records).add(counts)
	c.stats.ScannedBytes += uint64(cost)
	c.stats.Delay += delay
}

func (svc *Service) countersOf(of filterReader) *filterCounters {
	c, known := svc.filterCounters.LoadOrStore(of, &filterCounters{})
	if !known {
		svc.FilterStats() // a node that nobody scrapes must forget deleted readers too
	}
	return c.(*filterCounters)
}

// FilterStats returns this node's counters, and drops those of deleted streams and consumers.
func (svc *Service) FilterStats() (all []FilterStats) {
	for key, value := range svc.filterCounters.Range {
		of, c := key.(filterReader), value.(*filterCounters)
		s, ok := svc.meta.StreamByID(of.Stream)
		if ok && of.Consumer != "" {
			_, ok = s.Consumer(of.Consumer, of.CreatedSec, svc.cluster.MetadataTimeMs())
		}
		if !ok {
			svc.filterCounters.Delete(key)
			continue
		}
		c.mu.Lock()
		stats := c.stats
		c.mu.Unlock()
		stats.Stream, stats.Consumer = s.Name, of.Consumer
		all = append(all, stats)
	}
	return all
}

var callFilterStats = cluster.Call[string, []FilterStats]{Name: "filters.stats", Idempotent: true}

func (svc *Service) handleFilterStats(_ context.Context, name string) ([]FilterStats, error) {
	return slices.DeleteFunc(svc.FilterStats(), func(s FilterStats) bool { return s.Stream != name }), nil
}

// FilteredRecords sums FilterStats.Records of a stream over all nodes, by consumer. partial means that a
// node did not respond.
func (svc *Service) FilteredRecords(ctx context.Context, name string) (byConsumer map[string][filter.Verdicts]uint64, partial bool) {
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	nodes, topology := []string{""}, svc.meta.Topology()
	for _, n := range topology.Nodes {
		if n.State != metadata.NodeRemoved && n.ID != svc.cluster.NodeID() && topology.Version >= metadata.VersionStrictAuth {
			nodes = append(nodes, n.ID)
		}
	}
	reports, errs := make([][]FilterStats, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() { reports[i], errs[i] = cluster.AtNode(ctx, svc.cluster, node, callFilterStats, name) })
	}
	calls.Wait()
	byConsumer = map[string][filter.Verdicts]uint64{}
	for _, stats := range slices.Concat(reports...) {
		sum := filterCounts(byConsumer[stats.Consumer])
		sum.add(stats.Records)
		byConsumer[stats.Consumer] = sum
	}
	return byConsumer, slices.ContainsFunc(errs, func(err error) bool { return err != nil })
}
