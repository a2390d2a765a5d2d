package streamcopy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// Describe implements mirror.Streams.
func (svc *Service) Describe(ctx context.Context, name string) (mirror.Local, error) {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return mirror.Local{}, err
	}
	s, ok := svc.meta.Stream(name)
	if !ok || s.Status == metadata.Deleting {
		return mirror.Local{}, svc.deps.Groups.Account().NoStream(name)
	}
	if s.Status == metadata.Creating {
		return mirror.Local{}, stream.Errorf(stream.CodeUnavailable, "stream %s is still being created", name)
	}
	set := s.Settings()
	d := mirror.Stream{
		Name: name, Identity: identity(s), CreatedMs: s.CreatedMs, RetentionHours: s.RetentionHours,
		OnDemand: set.Mode == metadata.OnDemand, MaxRecordKiB: set.MaxRecordKiB, WarmMiBps: set.WarmMiBps, ScatterKeys: set.ScatterKeys,
		Compression: set.Compression, Monitored: control.MetricNames(set.Metrics), Policy: set.Policy, KeyID: set.KeyID, Tags: map[string]string{},
		Protected:         set.Protected,
		NumberPrefix:      set.NumberPrefix,
		FilteredConsumers: map[string]string{},
	}
	for _, tag := range set.Tags {
		d.Tags[tag.Key] = tag.Value
	}
	for _, consumer := range s.Consumers(svc.cluster.MetadataTimeMs()) {
		if consumer.Filter == "" {
			d.Consumers = append(d.Consumers, consumer.Name)
		} else {
			d.FilteredConsumers[consumer.Name] = consumer.Filter
		}
	}
	for _, sh := range svc.readable(s) {
		d.Shards = append(d.Shards, mirror.Shard{
			Index: sh.ID.Index, Range: sh.Range, Parent: sh.Parent, Adjacent: sh.Adjacent, Closed: sh.Phase == metadata.Closed,
			OpenedMs: sh.OpenedMs, CreatedSec: sh.CreatedSec, StartNumber: sh.OriginStart, EndNumber: sh.OriginEnd,
		})
	}
	return mirror.Local{Stream: d, ID: s.ID, Role: set.Mirror}, nil
}

// identity stays the same in a restored cluster. It covers the mirror because a copy has the creation time of
// its original, and may have the same ID.
func identity(s *metadata.Stream) string {
	return fmt.Sprintf("%d/%d/%.8x", s.ID, s.CreatedMs, sha256.Sum256([]byte(s.Settings().Mirror.Mirror)))
}

// readable returns the shards that have been opened and have not expired.
func (svc *Service) readable(s *metadata.Stream) []*metadata.Shard {
	horizonMs := s.HorizonMs(svc.cluster.NowMs())
	return slices.DeleteFunc(slices.Clone(s.Shards()), func(sh *metadata.Shard) bool {
		return sh.Phase == metadata.Planned || sh.Phase == metadata.Closed && sh.ClosedMs < horizonMs
	})
}

// Progress implements mirror.Streams.
func (svc *Service) Progress(ctx context.Context, id stream.StreamID, indexes ...uint32) ([]mirror.Progress, error) {
	s, err := svc.current(ctx, id)
	if err != nil {
		return nil, err
	}
	var shards []*metadata.Shard
	for _, index := range indexes {
		ref, err := svc.deps.Groups.ShardOf(s, index)
		if err != nil {
			return nil, err
		}
		shards = append(shards, ref.Shard)
	}
	if len(indexes) == 0 {
		shards = svc.readable(s)
	}
	all, err := svc.progress(ctx, shards)
	if s.Op != nil && s.Op.Kind == metadata.OpRole && s.Settings().Mirror.State == mirror.Copying {
		for index, p := range all { // some shards may not know yet that they have rejoined
			p.Copied = p.Last
			all[index] = p
		}
	}
	return sorting.Sorted(maps.Values(all), func(a, b mirror.Progress) int { return cmp.Compare(a.Shard, b.Shard) }), err
}

type progressCall struct {
	Group  uint32           `json:"Group"`
	Shards []stream.ShardID `json:"Shards"`
	Heads  bool             `json:"Heads"` // fail unless the group is the head of all the shards
}

// progress returns the state of shards by index. A shard that has moved keeps its copied records, and the
// place of the last one, in a former group.
func (svc *Service) progress(ctx context.Context, shards []*metadata.Shard) (map[uint32]mirror.Progress, error) {
	heads, former := map[uint32][]stream.ShardID{}, map[uint32][]stream.ShardID{}
	for _, sh := range shards {
		heads[sh.Group] = append(heads[sh.Group], sh.ID)
		if s, ok := svc.meta.StreamByID(sh.ID.Stream); ok && s.Settings().Mirror.Copied() && sh.History != nil {
			for _, group := range sh.History.Former {
				if group != sh.Group {
					former[group] = append(former[group], sh.ID)
				}
			}
		}
	}
	all := make(map[uint32]mirror.Progress, len(shards))
	if err := svc.askGroups(ctx, heads, true, func(p mirror.Progress) { all[p.Shard] = p }); err != nil {
		return nil, err
	}
	return all, svc.askGroups(ctx, former, false, func(p mirror.Progress) {
		head := all[p.Shard]
		if head.CopiedRecords += p.CopiedRecords; p.Copied.Position >= head.Copied.Position {
			head.Copied = p.Copied
		}
		all[p.Shard] = head
	})
}

func (svc *Service) askGroups(ctx context.Context, byGroup map[uint32][]stream.ShardID, heads bool, each func(mirror.Progress)) error {
	for group, shards := range byGroup {
		for part := range slices.Chunk(shards, shardgroup.ShardsPerEntry) {
			found, err := cluster.AtLeader(ctx, svc.cluster, group, callProgress, progressCall{group, part, heads})
			if err != nil {
				return err
			}
			for _, p := range found {
				each(p)
			}
		}
	}
	return nil
}

func (svc *Service) handleProgress(ctx context.Context, c progressCall) (all []mirror.Progress, err error) {
	g := svc.deps.Groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	if err := cluster.VerifyLeader(ctx, g.Raft); err != nil {
		return nil, err
	}
	for _, id := range c.Shards {
		completeMs, _ := svc.deps.Views.CompleteMs(g.Machine, id)
		st, ok := g.Machine.Shard(id)
		if c.Heads && (!ok || st.Phase == shardlog.Moved) {
			return nil, shardlog.Moving(id)
		}
		total, copies := st.Total(), st.Mirror.Get()
		p := mirror.Progress{
			Shard: id.Index, Records: total.Records, Closed: st.Phase == shardlog.Closed,
			Copied: copies.Last, CopiedRecords: copies.Records, CompleteMs: completeMs,
		}
		if p.Last = p.Copied; total.LastPosition > p.Last.Position {
			p.Last = mirror.Place{Position: total.LastPosition, ArrivedMs: total.LastArrivalMs}
		}
		all = append(all, p)
	}
	return all, nil
}
