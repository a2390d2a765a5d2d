package control

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/scaling"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Scaler fits the shards of on-demand streams to their traffic. Every node samples the traffic, so
// that any new metadata leader knows the peaks, but only the leader makes changes. For a month after
// it starts, a node assumes that the existing shards were needed.
//
// It uses the monotonic clock, so that a jump of the wall clock does not look like a quiet week.
type Scaler struct {
	svc     *Service
	Elapsed func() time.Duration
	begun   int64 // ms of the wall
	streams map[stream.StreamID]*watchedStream
}

type watchedStream struct {
	peak    scaling.Peaks
	next    uint32    // NextShard at the last sample
	changed time.Time // when that was another
	shards  map[uint32]*watchedShard
}

type watchedShard struct {
	at     time.Time
	total  shardgroup.Traffic
	recent float64 // load between the last two samples
	peak   scaling.Peaks
}

// ScaleEvery is how often loads are sampled. A load counts only if it lasts for two samples.
const ScaleEvery = 5 * time.Second

// NewScaler returns a Scaler that has observed nothing yet.
func NewScaler(svc *Service) *Scaler {
	return &Scaler{svc: svc, Elapsed: svc.cluster.Elapsed, begun: svc.cluster.NowMs(), streams: map[stream.StreamID]*watchedStream{}}
}

func (s *Scaler) run(ctx context.Context) {
	tick := time.NewTicker(s.svc.cfg.ScaleEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.Look(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// Look samples the loads of all on-demand streams and, on the metadata leader, scales them.
func (s *Scaler) Look(ctx context.Context) {
	var all []*metadata.Stream
	s.svc.meta.All(func(st *metadata.Stream) bool {
		set := st.Settings()
		if set.Mode == metadata.OnDemand && set.Mirror.State == mirror.Writable && st.Status != metadata.Creating && st.Status != metadata.Deleting {
			all = append(all, st)
		}
		return true
	})
	watched := make(map[stream.StreamID]*watchedStream, len(all))
	if len(all) > 0 {
		totals := s.svc.groups.TrafficOf(ctx, all)
		now := time.Unix(0, 0).Add(s.Elapsed())
		leads := s.svc.cluster.LeadsMetadata()
		var led map[uint32]bool
		if leads {
			led = s.svc.GroupsWithLeader(ctx)
		}
		for _, st := range all {
			seen := s.Observe(st, totals, now)
			watched[st.ID] = s.streams[st.ID]
			if leads && st.Status == metadata.Active && st.Op == nil {
				s.Change(ctx, st, seen, led)
			}
		}
	}
	s.streams = watched
}

// Observe records a stream's traffic totals at now, and returns the loads to decide on.
func (s *Scaler) Observe(st *metadata.Stream, totals map[stream.ShardID]shardgroup.Traffic, now time.Time) scaling.Stream {
	w := s.watched(st, now)
	s.streams[st.ID] = w
	return w.look(st, totals, now)
}

func (s *Scaler) watched(st *metadata.Stream, now time.Time) *watchedStream {
	if w := s.streams[st.ID]; w != nil {
		return w
	}
	floor := 0.0
	if st.CreatedMs < s.begun || len(st.Settings().SwitchedMs) > 0 {
		floor = float64(len(st.OpenShards())) / 2 // capacity is twice the peak
	}
	return &watchedStream{peak: scaling.NewPeaks(scaling.StreamDays, floor, now), next: st.NextShard, changed: now}
}

// look records the shards' traffic and returns the input for a scaling decision.
func (w *watchedStream) look(st *metadata.Stream, totals map[stream.ShardID]shardgroup.Traffic, now time.Time) scaling.Stream {
	if w.next != st.NextShard {
		w.next, w.changed = st.NextShard, now
	}
	open := make(map[uint32]*watchedShard, len(st.OpenShards()))
	out := scaling.Stream{Warm: int(st.Settings().WarmMiBps), Calm: now.Sub(w.changed)}
	together := 0.0
	for _, sh := range st.OpenShards() {
		seen := w.shards[sh.ID.Index]
		total, told := totals[sh.ID]
		one := scaling.Shard{Index: sh.ID.Index, Range: sh.Range, Fixed: !told}
		switch {
		case seen == nil && told:
			seen = &watchedShard{at: now, total: total, peak: scaling.NewPeaks(scaling.ShardDays, 0, now)}
		case told:
			one.Load = seen.lasting(total, now)
		}
		if seen != nil {
			open[sh.ID.Index] = seen
			one.Peak, one.Watched = seen.peak.Greatest(), seen.peak.Watched(now)
		}
		together += one.Load
		out.Shards = append(out.Shards, one)
	}
	w.shards = open
	w.peak.Note(together, now)
	out.Peak = w.peak.Greatest()
	return out
}

// lasting returns the load that a shard has sustained over the last two samples.
func (w *watchedShard) lasting(total shardgroup.Traffic, now time.Time) float64 {
	seconds := now.Sub(w.at).Seconds()
	if seconds <= 0 {
		return w.recent
	}
	// A lagging replica may report less than one that was asked earlier.
	bytes, records := float64(max(total.Bytes, w.total.Bytes)-w.total.Bytes), float64(max(total.Records, w.total.Records)-w.total.Records)
	load := scaling.Load(bytes/seconds, records/seconds)
	lasts := min(load, w.recent)
	w.at, w.total, w.recent = now, total, load
	w.peak.Note(lasts, now)
	return lasts
}

// Change starts the next scaling step, if any, for shards whose groups have a leader. After a failure,
// the next sample decides again.
func (s *Scaler) Change(ctx context.Context, st *metadata.Stream, seen scaling.Stream, led map[uint32]bool) {
	if s.svc.meta.Frozen(s.svc.cluster.MetadataTimeMs()) {
		return
	}
	if seen.Warm > 0 {
		seen.Warm = s.svc.warmShards(seen.Warm, s.svc.warmStreams())
	}
	seen.Room = s.svc.cfg.ShardLimit - s.svc.meta.ChargedShards()
	for i := range seen.Shards {
		if sh, ok := st.Shard(seen.Shards[i].Index); !ok || !led[sh.Group] {
			seen.Shards[i].Fixed = true
		}
	}
	for i, children := range rounds(st, childrenOf(st, seen)) {
		if err := s.round(ctx, st, children, led, i > 0); err != nil {
			s.svc.log.Warn("cannot scale a stream to match its traffic", "stream", st.Name, "error", err)
			return
		}
		s.svc.log.Info("scaling a stream to match its traffic", "stream", st.Name, "shards", len(st.OpenShards()), "new", len(children), "peak", seen.Peak)
	}
}

// rounds partitions the children by the groups of their parents. Each round closes the parents in one
// group, or two for a merge, so a failed group keeps no other group's shards closed.
func rounds(st *metadata.Stream, children []metadata.Child) (out [][]metadata.Child) {
	places := make(map[[2]uint32]int)
	for _, ch := range children {
		groups := parentGroups(st, []metadata.Child{ch})
		of := [2]uint32{slices.Min(groups), slices.Max(groups)}
		i, ok := places[of]
		if !ok {
			i = len(out)
			places[of], out = i, append(out, nil)
		}
		out[i] = append(out[i], ch)
	}
	return out
}

// round proposes one round, after waiting for the previous one if follows is set.
func (s *Scaler) round(ctx context.Context, st *metadata.Stream, children []metadata.Child, led map[uint32]bool, follows bool) error {
	ctx, cancel := context.WithTimeout(ctx, 2*s.svc.cluster.LeaderTimeout())
	defer cancel()
	if follows {
		if err := s.svc.Await(ctx, st.ID, func(now *metadata.Stream) bool { return now.Op == nil }); err != nil {
			return err
		}
		now, ok := s.svc.meta.StreamByID(st.ID)
		if !ok {
			return nil
		}
		st = now
	}
	if err := s.svc.placeRound(ctx, st, led, children); err != nil {
		return err
	}
	_, err := s.svc.propose(ctx, &metadata.Rescale{Stream: st.ID, First: st.NextShard, Children: children, Limits: s.svc.limits()})
	return err
}

// childrenOf returns the shards that the next step creates, not yet assigned to groups.
func childrenOf(st *metadata.Stream, seen scaling.Stream) (children []metadata.Child) {
	splits, merges := scaling.Next(seen)
	for _, split := range splits {
		if sh, ok := st.Shard(split.Shard); ok {
			if lo, hi, err := sh.Range.Split(split.At); err == nil {
				children = append(children,
					metadata.Child{Range: lo, Parent: split.Shard, Adjacent: -1}, metadata.Child{Range: hi, Parent: split.Shard, Adjacent: -1})
			}
		}
	}
	for _, merge := range merges {
		lower, ok := st.Shard(merge.Lower)
		upper, found := st.Shard(merge.Upper)
		if !ok || !found {
			continue
		}
		if whole, err := lower.Range.Join(upper.Range); err == nil {
			children = append(children, metadata.Child{Range: whole, Parent: merge.Lower, Adjacent: int64(merge.Upper)})
		}
	}
	return children
}
