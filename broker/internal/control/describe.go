package control

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// DescribeStreamLocal is Broker.DescribeStream on the metadata leader.
func (svc *Service) DescribeStreamLocal(ctx context.Context, name string) (stream.StreamInfo, error) {
	return svc.describe(ctx, OpDescribeStream, name)
}

// DescribeStreamSummaryLocal is Broker.DescribeStreamSummary on the metadata leader.
func (svc *Service) DescribeStreamSummaryLocal(ctx context.Context, name string) (stream.StreamInfo, error) {
	return svc.describe(ctx, OpDescribeStreamSummary, name)
}

// Lookup implements broker.Broker.Lookup, which documents it.
func (svc *Service) Lookup(name string) (stream.StreamInfo, error) {
	s, err := svc.groups.StreamNamed(context.Background(), name)
	if err != nil {
		return stream.StreamInfo{}, err
	}
	return svc.Info(s), nil
}

func (svc *Service) describe(ctx context.Context, op Op, name string) (stream.StreamInfo, error) {
	if err := svc.rates.charge(op.admission(name), svc.cluster.Now()); err != nil {
		return stream.StreamInfo{}, err
	}
	if err := cluster.VerifyLeader(ctx, svc.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return stream.StreamInfo{}, err
	}
	s, ok := svc.meta.Stream(name)
	if !ok {
		return stream.StreamInfo{}, svc.account.NoStream(name)
	}
	return svc.Info(s), nil
}

// Info returns the public description of a stream.
func (svc *Service) Info(s *metadata.Stream) stream.StreamInfo {
	set := s.Settings()
	return stream.StreamInfo{
		ID: s.ID, Name: s.Name, ARN: svc.account.Realm().ARN(s.Name), Status: stream.Status(s.Status.String()), Mode: set.Mode.String(),
		CreatedMs: s.CreatedMs, RetentionHours: int(s.RetentionHours), OpenShards: len(s.OpenShards()),
		MaxRecordBytes: set.MaxRecordBytes(), WarmMiBps: int(set.WarmMiBps), CurrentMiBps: len(s.OpenShards()),
		ScatterKeys: set.ScatterKeys, Monitored: MetricNames(set.Metrics), KeyID: set.KeyID, Consumers: len(s.Consumers(svc.cluster.MetadataTimeMs())),
		Queues: int(set.Queues), Protected: set.Protected,
	}
}

// ListStreamsLocal is Broker.ListStreams on the metadata leader.
func (svc *Service) ListStreamsLocal(ctx context.Context, realm stream.Realm, after string, limit int) (infos []stream.StreamInfo, more bool, err error) {
	if err := svc.rates.charge(OpListStreams.admission(svc.AccountKey(realm)), svc.cluster.Now()); err != nil {
		return nil, false, err
	}
	if err := cluster.VerifyLeader(ctx, svc.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return nil, false, err
	}
	streams, more := svc.meta.List(realm, after, limit)
	infos = make([]stream.StreamInfo, len(streams))
	for i, s := range streams {
		infos[i] = svc.Info(s)
	}
	return infos, more, nil
}

// ListShardsLocal is Broker.ListShards on the metadata leader.
func (svc *Service) ListShardsLocal(ctx context.Context, name string, f stream.ShardFilter, after int64, limit int) (shards []stream.ShardInfo, more bool, err error) {
	if err := svc.rates.charge(OpListShards.admission(name), svc.cluster.Now()); err != nil {
		return nil, false, err
	}
	if err := cluster.VerifyLeader(ctx, svc.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return nil, false, err
	}
	return svc.listShards(name, f, after, limit)
}

// listShards lists shards from this node's metadata.
func (svc *Service) listShards(name string, f stream.ShardFilter, after int64, limit int) (shards []stream.ShardInfo, more bool, err error) {
	s, ok := svc.meta.Stream(name)
	if !ok {
		return nil, false, svc.account.NoStream(name)
	}
	if s.Status != metadata.Active && s.Status != metadata.Updating {
		return nil, false, svc.account.NotActive(name, s.Status)
	}
	keep, err := svc.filter(s, f)
	if err != nil {
		return nil, false, err
	}
	for _, sh := range s.Shards() {
		if int64(sh.ID.Index) <= after || !keep(sh) {
			continue
		}
		if len(shards) == limit {
			return shards, true, nil
		}
		shards = append(shards, shardgroup.ShardInfo(s, sh))
	}
	return shards, false, nil
}

// filter returns the predicate for a shard filter. A shard is open during [OpenedMs, ClosedMs), and
// parents close at the instant that their children open, so at any time since the trim horizon exactly
// one shard is open for each hash key.
func (svc *Service) filter(s *metadata.Stream, f stream.ShardFilter) (func(*metadata.Shard) bool, error) {
	// Metadata time may be ahead of this node's clock, and a shard that it has opened must not appear to
	// be in the future.
	now := max(svc.cluster.NowMs(), svc.meta.TimeMs())
	horizon := s.HorizonMs(now)
	listed := func(sh *metadata.Shard) bool {
		return sh.Phase == metadata.Open || sh.Phase == metadata.Closed && sh.ClosedMs >= horizon
	}
	openAt := func(ms int64) func(*metadata.Shard) bool {
		ms = max(ms, horizon)
		return func(sh *metadata.Shard) bool {
			return listed(sh) && sh.OpenedMs <= ms && (sh.Phase == metadata.Open || ms < sh.ClosedMs)
		}
	}
	switch f.Kind {
	case stream.FilterNone, stream.FilterFromTrimHorizon:
		return listed, nil
	case stream.FilterAtTrimHorizon:
		return openAt(horizon), nil
	case stream.FilterAtLatest:
		return func(sh *metadata.Shard) bool { return sh.Phase == metadata.Open }, nil
	case stream.FilterAtTimestamp:
		if f.TimestampMs > now {
			return nil, shardgroup.FutureTimestamp(f.TimestampMs, now)
		}
		return openAt(f.TimestampMs), nil
	case stream.FilterFromTimestamp:
		if f.TimestampMs > now {
			return nil, shardgroup.FutureTimestamp(f.TimestampMs, now)
		}
		from := max(f.TimestampMs, horizon)
		return func(sh *metadata.Shard) bool {
			return sh.Phase == metadata.Open || sh.Phase == metadata.Closed && sh.ClosedMs >= from
		}, nil
	case stream.FilterAfterShard:
		index, err := stream.ParseShardName(f.ShardID)
		if err != nil {
			return nil, svc.account.NoShard(f.ShardID, s.Name)
		}
		return func(sh *metadata.Shard) bool { return listed(sh) && sh.ID.Index > index }, nil
	}
	return nil, stream.Errorf(stream.CodeInvalidArgument, "unknown shard filter type %d", f.Kind)
}

// Channels returns the number of a stream's channels in this node's metadata, or that of all streams
// for "".
func (svc *Service) Channels(source string) (n int) {
	for _, d := range svc.meta.Deliveries().All() {
		if stream.IsChannel(d.Name) && (source == "" || d.Source == source) {
			n++
		}
	}
	return n
}
