package control

import (
	"context"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// The requests and responses of the control plane's peer calls.
type (
	deleteCall struct {
		Name             string `json:"Name"`
		EnforceConsumers bool   `json:"EnforceConsumers"`
	}
	splitCall struct {
		Name  string         `json:"Name"`
		Shard string         `json:"Shard"`
		At    stream.HashKey `json:"At"`
	}
	mergeCall struct {
		Name     string `json:"Name"`
		Shard    string `json:"Shard"`
		Adjacent string `json:"Adjacent"`
	}
	scaleCall struct {
		Name   string `json:"Name"`
		Target int    `json:"Target"`
	}
	retainCall struct {
		Name  string                 `json:"Name"`
		Hours int                    `json:"Hours"`
		Dir   stream.RetentionChange `json:"Dir"`
	}
	listCall struct {
		Realm stream.Realm `json:"Realm"`
		After string       `json:"After"`
		Limit int          `json:"Limit"`
	}
	listAnswer struct {
		Infos []stream.StreamInfo `json:"Infos"`
		More  bool                `json:"More"`
	}
	shardsCall struct {
		Name   string             `json:"Name"`
		Filter stream.ShardFilter `json:"Filter"`
		After  int64              `json:"After"`
		Limit  int                `json:"Limit"`
	}
	shardsAnswer struct {
		Shards []stream.ShardInfo `json:"Shards"`
		More   bool               `json:"More"`
	}
)

func (svc *Service) handleCreate(ctx context.Context, c StreamSpec) (cluster.Empty, error) {
	return cluster.Empty{}, svc.CreateStreamLocal(ctx, c)
}

func (svc *Service) handleDelete(ctx context.Context, c deleteCall) (cluster.Empty, error) {
	return cluster.Empty{}, svc.DeleteStreamLocal(ctx, c.Name, c.EnforceConsumers)
}

func (svc *Service) handleSplit(ctx context.Context, c splitCall) (cluster.Empty, error) {
	return cluster.Empty{}, svc.SplitShardLocal(ctx, c.Name, c.Shard, c.At)
}

func (svc *Service) handleMerge(ctx context.Context, c mergeCall) (cluster.Empty, error) {
	return cluster.Empty{}, svc.MergeShardsLocal(ctx, c.Name, c.Shard, c.Adjacent)
}

func (svc *Service) handleScale(ctx context.Context, c scaleCall) (int, error) {
	return svc.UpdateShardCountLocal(ctx, c.Name, c.Target)
}

func (svc *Service) handleRetention(ctx context.Context, c retainCall) (cluster.Empty, error) {
	return cluster.Empty{}, svc.SetRetentionLocal(ctx, c.Name, c.Hours, c.Dir)
}

func (svc *Service) handleDescribe(ctx context.Context, name string) (stream.StreamInfo, error) {
	return svc.DescribeStreamLocal(ctx, name)
}

func (svc *Service) handleSummary(ctx context.Context, name string) (stream.StreamInfo, error) {
	return svc.DescribeStreamSummaryLocal(ctx, name)
}

func (svc *Service) handleList(ctx context.Context, c listCall) (listAnswer, error) {
	infos, more, err := svc.ListStreamsLocal(ctx, c.Realm, c.After, c.Limit)
	return listAnswer{infos, more}, err
}

func (svc *Service) handleShards(ctx context.Context, c shardsCall) (shardsAnswer, error) {
	shards, more, err := svc.ListShardsLocal(ctx, c.Name, c.Filter, c.After, c.Limit)
	return shardsAnswer{shards, more}, err
}

// CreateStream implements broker.Broker.CreateStream, which documents it.
func (svc *Service) CreateStream(ctx context.Context, spec StreamSpec) error {
	_, err := changeMetadata(ctx, svc, callCreate, spec)
	return err
}

// DeleteStream implements broker.Broker.DeleteStream, which documents it.
func (svc *Service) DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error {
	_, err := changeMetadata(ctx, svc, callDelete, deleteCall{name, enforceConsumerDeletion})
	return err
}

// SplitShard returns when the stream is UPDATING.
func (svc *Service) SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error {
	_, err := changeMetadata(ctx, svc, callSplit, splitCall{name, shard, at})
	return err
}

// MergeShards returns when the stream is UPDATING. shard is the lower neighbour.
func (svc *Service) MergeShards(ctx context.Context, name, shard, adjacent string) error {
	_, err := changeMetadata(ctx, svc, callMerge, mergeCall{name, shard, adjacent})
	return err
}

// UpdateShardCount implements broker.Broker.UpdateShardCount, which documents it.
func (svc *Service) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	return changeMetadata(ctx, svc, callScale, scaleCall{name, target})
}

// SetRetention returns when the new retention holds for every shard.
func (svc *Service) SetRetention(ctx context.Context, name string, hours int, dir stream.RetentionChange) error {
	_, err := changeMetadata(ctx, svc, callRetention, retainCall{name, hours, dir})
	return err
}

// DescribeStream implements broker.Broker.DescribeStream, which documents it.
func (svc *Service) DescribeStream(ctx context.Context, name string) (stream.StreamInfo, error) {
	info, err := cluster.AtLeaderUntilStale(ctx, svc.cluster, raftlog.MetadataGroup, callDescribe, name)
	if svc.leaderless(err) {
		return svc.staleStream(name)
	}
	return info, err
}

// DescribeStreamSummary is DescribeStream with its own rate limit and the number of channels.
func (svc *Service) DescribeStreamSummary(ctx context.Context, name string) (stream.StreamInfo, error) {
	info, err := cluster.AtLeaderUntilStale(ctx, svc.cluster, raftlog.MetadataGroup, callSummary, name)
	if svc.leaderless(err) {
		info, err = svc.staleStream(name)
	}
	info.Channels = svc.Channels(name)
	return info, err
}

// ListStreams implements broker.Broker.ListStreams, which documents it.
func (svc *Service) ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []stream.StreamInfo, more bool, err error) {
	a, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callStreams, listCall{realm, after, limit})
	return a.Infos, a.More, err
}

// ListShards implements broker.Broker.ListShards, which documents it.
func (svc *Service) ListShards(ctx context.Context, name string, f stream.ShardFilter, after int64, limit int) (shards []stream.ShardInfo, more bool, err error) {
	a, err := cluster.AtLeaderUntilStale(ctx, svc.cluster, raftlog.MetadataGroup, callShards, shardsCall{name, f, after, limit})
	if svc.leaderless(err) {
		return svc.staleShards(name, f, after, limit)
	}
	return a.Shards, a.More, err
}

// staleStream describes a stream from this node's metadata, which cannot prove that a stream does not
// exist.
func (svc *Service) staleStream(name string) (stream.StreamInfo, error) {
	s, ok := svc.meta.Stream(name)
	if !ok {
		return stream.StreamInfo{}, cluster.ErrStaleMetadata
	}
	info := svc.Info(s)
	info.Stale = true
	return info, nil
}

// staleShards lists shards from this node's metadata, which cannot prove that there are none, or that
// the stream is missing or not ready.
func (svc *Service) staleShards(name string, f stream.ShardFilter, after int64, limit int) (shards []stream.ShardInfo, more bool, err error) {
	shards, more, err = svc.listShards(name, f, after, limit)
	if code := stream.CodeOf(err); code == stream.CodeNotFound || code == stream.CodeInUse || err == nil && len(shards) == 0 {
		return nil, false, cluster.ErrStaleMetadata
	}
	for i := range shards {
		shards[i].Stale = true
	}
	return shards, more, err
}

// leaderless reports whether a call failed because the metadata group has had no leader for a while, so
// that this node's copy may be served. A copy that lacks a change made through this node never is.
func (svc *Service) leaderless(err error) bool {
	c := svc.cluster
	if stream.CodeOf(err) != stream.CodeUnavailable || c.Standalone() || c.MetadataLeader() != "" || !c.MayBeStale(raftlog.MetadataGroup) {
		return false
	}
	missed := svc.missedChange.Load()
	return missed == nil || c.MetadataAge() <= c.Elapsed()-*missed
}

// changeMetadata runs a change on the metadata leader and then tries to apply it locally, so that the
// client's next request to this node sees it.
func changeMetadata[Q, A any](ctx context.Context, svc *Service, call cluster.Call[Q, A], q Q) (A, error) {
	answer, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, call, q)
	if err == nil && !svc.cluster.LeadsMetadata() && svc.cluster.ReadBarrier(ctx) != nil {
		svc.missedChange.Store(new(svc.cluster.Elapsed())) // not an error: the change is committed
	}
	if err == nil {
		svc.awaitChange(ctx, q)
	}
	return answer, err
}
