package broker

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

// A parent that is closed takes no records, and its children none before all groups of
// their round have answered. So a round is planned only when each of these groups has
// just stored an entry: what can not be finished is not begun.

// led are the data groups that have a leader, as far as this node can learn.
func (b *Broker) led(ctx context.Context) map[uint32]bool {
	out := make(map[uint32]bool)
	var mu sync.Mutex
	var all sync.WaitGroup
	for id := uint32(1); id <= b.meta.Founded(); id++ {
		all.Go(func() {
			if b.leader(ctx, id) != "" {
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
func (b *Broker) place(led map[uint32]bool, n int) ([]uint32, error) {
	t := b.meta.Topology()
	var groups []placement.Group
	for id := uint32(1); id <= b.meta.Founded(); id++ {
		if b.meta.Bootstrapped(id) && t.Complete(id) && led[id] {
			groups = append(groups, placement.Group{ID: id, Shards: b.meta.Load(id)})
		}
	}
	if len(groups) == 0 {
		return nil, stream.Errorf(stream.CodeUnavailable, "no data group currently has both a leader and enough replicas")
	}
	return placement.Spread(groups, n), nil
}

// placeRound gives the children of a round their groups, and returns when these and the
// parents' have shown that they take entries. The metadata refuses what s does not have.
func (b *Broker) placeRound(ctx context.Context, s *metadata.Stream, led map[uint32]bool, children []metadata.Child) error {
	groups, err := b.place(led, len(children))
	if err != nil {
		return err
	}
	for i, g := range groups {
		children[i].Group = g
	}
	return b.reach(ctx, append(groups, parentGroups(s, children)...))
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

// reach puts an entry that changes nothing into each of these groups' logs.
func (b *Broker) reach(ctx context.Context, groups []uint32) error {
	ctx, cancel := context.WithTimeout(ctx, b.cfg.leaderPatience)
	defer cancel()
	all, ctx := errgroup.WithContext(ctx)
	groups = slices.Clone(groups)
	slices.Sort(groups)
	for _, id := range slices.Compact(groups) {
		all.Go(func() error {
			if _, err := b.do(ctx, id, shardlog.Prepare{}, false); err != nil {
				return stream.Wrap(stream.CodeUnavailable, fmt.Errorf("group %d: %w", id, err), "a shard's group is not accepting writes right now")
			}
			return nil
		})
	}
	return all.Wait()
}
