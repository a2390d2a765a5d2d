package control

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// A closed parent accepts no records, and its children accept none until every group in their round
// has responded. A round is therefore planned only after each of those groups has just committed an
// entry, so that a resharding that cannot finish does not begin.

// GroupsWithLeader returns the groups of shards for which this node can find a leader.
func (svc *Service) GroupsWithLeader(ctx context.Context) map[uint32]bool {
	out := make(map[uint32]bool)
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, id := range svc.cluster.Groups(metadata.KindShards) {
		all.Go(func() {
			if svc.cluster.Leader(ctx, id) != "" {
				mu.Lock()
				defer mu.Unlock()
				out[id] = true
			}
		})
	}
	all.Wait()
	return out
}

// place chooses groups for n new shards, among those with a leader. n must be at least 1.
func (svc *Service) place(led map[uint32]bool, n int) ([]uint32, error) {
	t := svc.meta.Topology()
	var groups []placement.Group
	usable := map[uint32]int{}
	for _, id := range svc.cluster.Groups(metadata.KindShards) {
		if svc.meta.Bootstrapped(id) && t.Complete(id) && led[id] {
			usable[id] = svc.meta.Load(id)
			groups = append(groups, placement.Group{ID: id, Shards: usable[id]})
		}
	}
	if len(groups) == 0 {
		return nil, stream.Errorf(stream.CodeUnavailable, "no data group currently has both a leader and enough replicas")
	}
	if svc.PlaceByLoad != nil {
		if chosen := svc.PlaceByLoad(usable, n); chosen != nil {
			return chosen, nil
		}
	}
	return placement.Spread(groups, n), nil
}

// placeRound assigns the children of a round to groups, and checks that those and the parents' groups
// accept writes. Parents missing from s are left for the metadata to reject.
func (svc *Service) placeRound(ctx context.Context, s *metadata.Stream, led map[uint32]bool, children []metadata.Child) error {
	groups, err := svc.place(led, len(children))
	if err != nil {
		return err
	}
	for i, g := range groups {
		children[i].Group = g
	}
	return svc.probeGroups(ctx, append(groups, parentGroups(s, children)...))
}

// parentGroups returns the groups of the children's parents.
func parentGroups(s *metadata.Stream, children []metadata.Child) (groups []uint32) {
	for _, ch := range children {
		for _, parent := range []int64{int64(ch.Parent), ch.Adjacent} {
			if parent < 0 {
				continue
			}
			if sh, ok := s.Shard(uint32(parent)); ok {
				groups = append(groups, sh.Group)
			}
		}
	}
	return groups
}

// probeGroups commits a no-op entry in each of the groups.
func (svc *Service) probeGroups(ctx context.Context, groups []uint32) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cluster.LeaderTimeout())
	defer cancel()
	all, ctx := errgroup.WithContext(ctx)
	groups = slices.Clone(groups)
	slices.Sort(groups)
	for _, id := range slices.Compact(groups) {
		all.Go(func() error {
			if _, err := svc.groups.Do(ctx, id, shardlog.Prepare{}, false); err != nil {
				return stream.Wrap(stream.CodeUnavailable, fmt.Errorf("group %d: %w", id, err), "a shard's group is not accepting writes right now")
			}
			return nil
		})
	}
	return all.Wait()
}
