package shardgroup

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Traffic is what a shard has received since it was opened. All replicas count the same.
type Traffic struct {
	Bytes   uint64 `json:"Bytes"`
	Records uint64 `json:"Records"`
}

// shardTraffic is the wire form of a shard's Traffic.
type shardTraffic struct {
	Shard stream.ShardID `json:"Shard"`
	Took  Traffic        `json:"Took"`
}

// TrafficOf returns the traffic of the streams' open shards. Shards with no reachable replica are
// omitted, and must not be taken for idle.
func (svc *Service) TrafficOf(ctx context.Context, streams []*metadata.Stream) map[stream.ShardID]Traffic {
	out := make(map[stream.ShardID]Traffic)
	elsewhere := make(map[uint32][]stream.ShardID)
	for _, s := range streams {
		for _, sh := range s.OpenShards() {
			if t, ok := svc.localTraffic(sh.Group, sh.ID); ok {
				out[sh.ID] = t
			} else {
				elsewhere[sh.Group] = append(elsewhere[sh.Group], sh.ID)
			}
		}
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	for group, ids := range elsewhere {
		all.Go(func() {
			told := svc.remoteTraffic(ctx, group, ids)
			mu.Lock()
			defer mu.Unlock()
			for _, a := range told {
				out[a.Shard] = a.Took
			}
		})
	}
	all.Wait()
	return out
}

// remoteTraffic asks the replicas in turn, each with its own timeout, so that a frozen one does not
// starve the rest.
func (svc *Service) remoteTraffic(ctx context.Context, group uint32, ids []stream.ShardID) []shardTraffic {
	for _, node := range svc.meta.Topology().Replicas(group) {
		if node == svc.cluster.NodeID() {
			continue
		}
		brief, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
		told, err := cluster.AtNode(brief, svc.cluster, node, callTraffic, trafficCall{group, ids})
		cancel()
		if err == nil && len(told) > 0 {
			return told
		}
	}
	return nil
}

// localTraffic returns the local replica's counters if it follows a leader. Those of a quarantined
// replica no longer advance, and nor do those of a group that is not the shard's head.
func (svc *Service) localTraffic(group uint32, id stream.ShardID) (Traffic, bool) {
	g := svc.Get(group)
	if g == nil || g.Raft.LeaderID() == "" {
		return Traffic{}, false
	}
	st, ok := g.Machine.Shard(id)
	total := st.Total()
	return Traffic{total.Bytes, total.Records}, ok && st.Phase != shardlog.Moved && st.Phase != shardlog.Prepared
}

type trafficCall struct {
	Group  uint32           `json:"Group"`
	Shards []stream.ShardID `json:"Shards"`
}

// handleTraffic returns the local replica's counters for shards of a group.
func (svc *Service) handleTraffic(_ context.Context, c trafficCall) ([]shardTraffic, error) {
	if g := svc.Get(c.Group); g == nil || g.Raft.LeaderID() == "" {
		return nil, cluster.ErrNoLeader
	}
	out := make([]shardTraffic, 0, len(c.Shards))
	for _, id := range c.Shards {
		if t, ok := svc.localTraffic(c.Group, id); ok {
			out = append(out, shardTraffic{id, t})
		}
	}
	return out, nil
}
