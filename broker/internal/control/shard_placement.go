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

// GroupsWithLeader are the data groups that have a leader, as far as this node can learn.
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

// place chooses groups for n new shards, n being at least 1, among those that are led.
func (svc *Service) place(led map[uint32]bool, n int) ([]uint32, error) {
	t := svc.meta.Topology()
	var groups []placement.Group
	for _, id := range svc.cluster.Groups(metadata.KindShards) {
		if svc.meta.Bootstrapped(id) && t.Complete(id) && led[id] {
			groups = append(groups, placement.Group{ID: id, Shards: svc.meta.Load(id)})
		}
	}
	if len(groups) == 0 {
		return nil, stream.Errorf(stream.CodeUnavailable, "no data group currently has both a leader and enough replicas")
	}
	return placement.Spread(groups, n), nil
}

// placeRound gives the children of a round their groups, and returns when these and the
// parents' have shown that they take entries. The metadata refuses what s does not have.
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

// parentGroups are the groups of the shards that children take the place of.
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

// probeGroups puts an entry that changes nothing into each of these groups' logs.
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
