package balance

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// sampleTimeout is generous, because the samples of saturated nodes matter most.
const sampleTimeout = 4 * time.Second

// counter is what one group has ever stored of a shard. It is replicated, so successive samples may
// come from different replicas.
type counter struct {
	Group   uint32         `json:"Group"`
	Shard   stream.ShardID `json:"Shard"`
	Bytes   uint64         `json:"Bytes"`
	Records uint64         `json:"Records"`
}

// callCounters asks a node for the counters of some groups. It omits those that are zero.
var callCounters = cluster.Call[[]uint32, []counter]{Name: "balance.counters", Idempotent: true}

func (svc *Service) handleCounters(_ context.Context, groups []uint32) (counters []counter, err error) {
	for _, id := range groups {
		g := svc.groups.Get(id)
		if g == nil || g.Raft.LeaderID() == "" {
			return nil, cluster.ErrNoLeader
		}
		for _, s := range g.Machine.Stats() {
			if s.InRecords > 0 {
				counters = append(counters, counter{id, s.ID, s.InBytes, s.InRecords})
			}
		}
	}
	return counters, nil
}

// sample reads every group's counters from its leader. It records nothing unless all respond, because
// a silent node would look idle. The next sample then covers the gap.
func (svc *Service) sample(ctx context.Context, l *layout.Layout) {
	led := map[string][]uint32{}
	for _, g := range l.Groups {
		if l.Topology.Complete(g.Group) {
			led[l.Leaders[g.Group]] = append(led[l.Leaders[g.Group]], g.Group)
		}
	}
	if len(led[""]) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	now, responses := time.Now(), make([][]counter, len(led))
	var all errgroup.Group
	for i, node := range slices.Sorted(maps.Keys(led)) {
		all.Go(func() (err error) {
			responses[i], err = cluster.AtNode(ctx, svc.cluster, node, callCounters, led[node])
			return err
		})
	}
	if all.Wait() != nil {
		return
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.histories.add(now, slices.Concat(responses...), len(led))
}
