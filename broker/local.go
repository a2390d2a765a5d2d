package broker

import (
	"context"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Peers reaches the brokers of the other nodes of the cluster.
type Peers interface {
	// Peer returns the broker of a node, which may be unreachable.
	Peer(node string) Peer
}

// Peer is the Local of another node, reached over the network. All errors are *stream.Error, and
// CodeUnavailable means that the call had no effect.
type Peer interface {
	// Put is Local.Put.
	Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error)
	// PutOnce is Local.PutOnce.
	PutOnce(ctx context.Context, name string, once stream.Once, records []PutRecord) ([]PutResult, error)
	// Read is Local.Read.
	Read(ctx context.Context, req ReadRequest) (Part, error)
	// Call is Local.Call, which carries every request other than puts and reads.
	Call(ctx context.Context, method string, request []byte) (response []byte, err error)
}

// Local serves the requests that other nodes forward. The methods declared on it never forward again,
// and fail with CodeUnavailable if another node is the leader. Those promoted from Broker do forward.
type Local struct{ *Broker }

// Local returns the broker as other nodes see it.
func (b *Broker) Local() Local { return Local{b} }

// Call serves a call from another node. Requests and responses are JSON.
func (b Local) Call(ctx context.Context, name string, request []byte) ([]byte, error) {
	return b.cluster.Serve(ctx, name, request)
}

// peerCalls adapts Peers to cluster.Peers.
type peerCalls struct{ peers Peers }

func (p peerCalls) Call(ctx context.Context, node, name string, request []byte) ([]byte, error) {
	return p.peers.Peer(node).Call(ctx, name, request)
}

func callsOver(peers Peers) cluster.Peers {
	if peers == nil {
		return nil
	}
	return peerCalls{peers}
}

// CreateStream is Broker.CreateStream on the metadata leader.
func (b Local) CreateStream(ctx context.Context, spec StreamSpec) error {
	return b.control.CreateStreamLocal(ctx, spec)
}

// DeleteStream is Broker.DeleteStream on the metadata leader.
func (b Local) DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error {
	return b.control.DeleteStreamLocal(ctx, name, enforceConsumerDeletion)
}

// SplitShard is Broker.SplitShard on the metadata leader.
func (b Local) SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error {
	return b.control.SplitShardLocal(ctx, name, shard, at)
}

// MergeShards is Broker.MergeShards on the metadata leader.
func (b Local) MergeShards(ctx context.Context, name, shard, adjacent string) error {
	return b.control.MergeShardsLocal(ctx, name, shard, adjacent)
}

// UpdateShardCount is Broker.UpdateShardCount on the metadata leader.
func (b Local) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	return b.control.UpdateShardCountLocal(ctx, name, target)
}

// SetRetention is Broker.SetRetention on the metadata leader.
func (b Local) SetRetention(ctx context.Context, name string, hours int, dir RetentionChange) error {
	return b.control.SetRetentionLocal(ctx, name, hours, dir)
}

// DescribeStream is Broker.DescribeStream on the metadata leader.
func (b Local) DescribeStream(ctx context.Context, name string) (StreamInfo, error) {
	return b.control.DescribeStreamLocal(ctx, name)
}

// DescribeStreamSummary is Broker.DescribeStreamSummary on the metadata leader.
func (b Local) DescribeStreamSummary(ctx context.Context, name string) (StreamInfo, error) {
	return b.control.DescribeStreamSummaryLocal(ctx, name)
}

// ListStreams is Broker.ListStreams on the metadata leader.
func (b Local) ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []StreamInfo, more bool, err error) {
	return b.control.ListStreamsLocal(ctx, realm, after, limit)
}

// ListShards is Broker.ListShards on the metadata leader.
func (b Local) ListShards(ctx context.Context, name string, f ShardFilter, after int64, limit int) (shards []ShardInfo, more bool, err error) {
	return b.control.ListShardsLocal(ctx, name, f, after, limit)
}

// PutOnce is Broker.PutOnce for a shard whose group this node leads.
func (b Local) PutOnce(ctx context.Context, name string, once stream.Once, records []PutRecord) ([]PutResult, error) {
	return b.ingest.PutOnceLocal(ctx, name, once, records)
}

// Put is Broker.Put for records whose groups this node leads.
func (b Local) Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	return b.ingest.PutLocal(ctx, name, records)
}

// Read reads from this node's replica of the shard's group, which must be the leader unless the
// request accepts stale data.
func (b Local) Read(ctx context.Context, req ReadRequest) (Part, error) {
	return b.fetch.ReadLocal(ctx, req)
}
