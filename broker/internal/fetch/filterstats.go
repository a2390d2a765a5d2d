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

// Filters is the part of the service that reports on filters.
type Filters struct{ svc *Service }

// Filters returns the part of the service that reports on filters.
func (svc *Service) Filters() Filters { return Filters{svc} }

// Check returns an error if filters must wait for `runnel cluster finalize`. It changes nothing.
func (f Filters) Check(ctx context.Context) error { return f.svc.groups.CheckFilters(ctx) }

// filterCounters is safe for concurrent use.
type filterCounters struct {
	mu    sync.Mutex
	stats filter.Stats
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
		svc.Filters().Stats() // drops the counters of deleted readers, even if the metrics are never read
	}
	return c.(*filterCounters)
}

// Stats returns this node's counters, and drops the counters of deleted streams and consumers.
func (f Filters) Stats() (all []filter.Stats) {
	svc := f.svc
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

var callFilterStats = cluster.Call[string, []filter.Stats]{Name: "filters.stats", Idempotent: true}

func (svc *Service) handleFilterStats(_ context.Context, name string) ([]filter.Stats, error) {
	return slices.DeleteFunc(svc.Filters().Stats(), func(s filter.Stats) bool { return s.Stream != name }), nil
}

// Records sums filter.Stats.Records of a stream over all nodes, by consumer. partial means that a
// node did not respond.
func (f Filters) Records(ctx context.Context, name string) (byConsumer map[string][filter.Verdicts]uint64, partial bool) {
	svc := f.svc
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	nodes, topology := []string{""}, svc.meta.Topology()
	for _, n := range topology.Nodes {
		if n.State != metadata.NodeRemoved && n.ID != svc.cluster.NodeID() && topology.Version >= metadata.VersionStrictAuth {
			nodes = append(nodes, n.ID)
		}
	}
	reports, errs := make([][]filter.Stats, len(nodes)), make([]error, len(nodes))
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
