package trafficsvc

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/stream"
)

const (
	callRates   broker.ServiceCall[struct{}, []shardRates] = "traffic.rates"
	peerTimeout                                            = minInterval + 2*time.Second
)

// snapshot is the traffic of the whole cluster. It is immutable, because responses share its messages.
type snapshot struct {
	taken               time.Time
	timeMs              int64
	missing             []string
	shards              map[stream.StreamID][]*runnelv1.ShardTraffic
	streams, deliveries []*runnelv1.StreamTraffic
}

// snapshot returns the cached snapshot, after replacing it if it is older than minInterval.
func (s *server) snapshot(ctx context.Context) (*snapshot, error) {
	select {
	case s.collecting <- struct{}{}:
		defer func() { <-s.collecting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s.cached != nil && time.Since(s.cached.taken) < minInterval {
		return s.cached, nil
	}
	// Other callers get this result too, so it must not depend on whether this caller waits for it.
	shares, missing := s.askNodes(context.WithoutCancel(ctx))
	snap := &snapshot{taken: time.Now(), timeMs: s.env.Now().UnixMilli(), missing: missing, shards: merge(shares)}
	for id, shards := range snap.shards {
		if found, ok := s.metadata().StreamByID(id); ok && !stream.Hidden(found.Name) {
			snap.streams = append(snap.streams, total(found.Name, shards))
		}
	}
	for _, d := range s.metadata().Deliveries().All() {
		if source, ok := s.metadata().Stream(d.Source); ok && d.OwnSource && snap.shards[source.ID] != nil {
			snap.deliveries = append(snap.deliveries, total(d.Name, snap.shards[source.ID]))
		}
	}
	byName := func(a, b *runnelv1.StreamTraffic) int { return cmp.Compare(a.Name, b.Name) }
	sorting.Sort(snap.streams, byName)
	sorting.Sort(snap.deliveries, byName)
	s.cached = snap
	return snap, nil
}

// askNodes returns the rates of all nodes that respond, and the IDs of the others.
func (s *server) askNodes(ctx context.Context) (shares []shardRates, missing []string) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	c := s.env.Broker.Cluster()
	ask := func(node string) ([]shardRates, error) {
		if node == c.NodeID() {
			return s.sampler.rates(), nil
		}
		return callRates.At(ctx, s.env.Broker, node, struct{}{})
	}
	for _, r := range fanout.Ask(ctx, fanout.Nodes(c), ask) {
		if r.Err != nil {
			s.env.Logger.Debug("cannot read a node's traffic", "node", r.Node, "error", r.Err)
			missing = append(missing, r.Node)
		} else {
			shares = append(shares, r.Value...)
		}
	}
	slices.Sort(missing)
	return shares, missing
}

// merge adds up the nodes' shares of each shard. It reorders shares.
func merge(shares []shardRates) map[stream.StreamID][]*runnelv1.ShardTraffic {
	sorting.Sort(shares, func(a, b shardRates) int { return cmp.Compare(a.ID.Index, b.ID.Index) })
	limits := quota.Kinesis()
	streams := map[stream.StreamID][]*runnelv1.ShardTraffic{}
	for _, share := range shares {
		shards := streams[share.ID.Stream]
		if len(shards) == 0 || shards[len(shards)-1].Shard != share.ID.Index {
			shards = append(shards, &runnelv1.ShardTraffic{Shard: share.ID.Index, Rates: &runnelv1.TrafficRates{}})
			streams[share.ID.Stream] = shards
		}
		t, r := shards[len(shards)-1], share.PerSecond
		add(t.Rates, &runnelv1.TrafficRates{
			InRecords: r[inRecords], InBytes: r[inBytes], OutRecords: r[outRecords], OutBytes: r[outBytes],
			WriteThrottled: r[writeThrottled], ReadThrottled: r[readThrottled],
		})
		t.WriteLoad = max(t.Rates.InRecords/limits.WriteRecords, t.Rates.InBytes/limits.WriteBytes)
		t.IteratorAgeMs = max(t.IteratorAgeMs, share.IteratorAgeMs)
	}
	return streams
}

func total(name string, shards []*runnelv1.ShardTraffic) *runnelv1.StreamTraffic {
	t := &runnelv1.StreamTraffic{Name: name, Rates: &runnelv1.TrafficRates{}}
	for _, shard := range shards {
		add(t.Rates, shard.Rates)
		t.PeakWriteLoad = max(t.PeakWriteLoad, shard.WriteLoad)
		t.IteratorAgeMs = max(t.IteratorAgeMs, shard.IteratorAgeMs)
	}
	return t
}

func add(sum, r *runnelv1.TrafficRates) {
	sum.InRecords += r.InRecords
	sum.InBytes += r.InBytes
	sum.OutRecords += r.OutRecords
	sum.OutBytes += r.OutBytes
	sum.WriteThrottled += r.WriteThrottled
	sum.ReadThrottled += r.ReadThrottled
}

// shardAge returns the time since a shard was opened, or the longest duration if it is unknown.
func (s *server) shardAge(id stream.ShardID) time.Duration {
	if found, ok := s.metadata().StreamByID(id.Stream); ok {
		if shard, ok := found.Shard(id.Index); ok {
			return s.env.Now().Sub(time.UnixMilli(shard.OpenedMs))
		}
	}
	return math.MaxInt64
}
