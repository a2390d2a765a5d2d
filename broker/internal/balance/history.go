package balance

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

const (
	// staleAfter is the age at which the latest sample no longer describes the cluster.
	staleAfter = 30 * time.Second
	// volumeMemory is the time constant of planner.Shard.Volume.
	volumeMemory = 24 * time.Hour
	// freePieces is how many earlier pieces a shard may have before it must rest between moves.
	freePieces = spans.Max / 2
)

// history is the recent traffic of all shards that have records. The zero value is empty.
type history struct {
	at       time.Time // of the latest counters
	counters map[piece]counter
	shards   map[stream.ShardID]traffic
	total    planner.Series // the cost per second of all shards
	samples  int
	// sinceMove counts the samples that began after the last move. It is -1 until the next one begins.
	sinceMove int
	// minLength is the least duration of a sample.
	minLength time.Duration
}

type piece struct {
	group uint32
	shard stream.ShardID
}

type traffic struct {
	bytes, records planner.Series // per second
	volume         float64
}

// add turns the counters of all groups into a sample. A shard's traffic is the sum over the groups that
// it has been in, so a move does not disturb it.
func (h *history) add(now time.Time, counters []counter) {
	before, seconds := *h, now.Sub(h.at).Seconds()
	if seconds <= 0 || seconds < h.minLength.Seconds() {
		return
	}
	*h = history{
		at: now, sinceMove: before.sinceMove + 1, minLength: before.minLength,
		counters: make(map[piece]counter, len(counters)), shards: make(map[stream.ShardID]traffic, len(before.shards)),
	}
	copy(h.total[1:], before.total[:])
	if !before.at.IsZero() {
		h.samples = min(before.usable(now)+1, planner.Window)
	}
	for _, c := range counters {
		was := before.counters[piece{c.Group, c.Shard}]
		c.Bytes, c.Records = max(c.Bytes, was.Bytes), max(c.Records, was.Records) // a new leader may still be applying its log
		h.counters[piece{c.Group, c.Shard}] = c
		if h.samples == 0 {
			continue
		}
		t, ok := h.shards[c.Shard]
		if !ok {
			t = before.shards[c.Shard].aged(seconds)
		}
		bytes, records := float64(c.Bytes-was.Bytes), float64(c.Records-was.Records)
		t.bytes[0] += bytes / seconds
		t.records[0] += records / seconds
		t.volume += planner.Cost(bytes, records)
		h.total[0] += planner.Cost(bytes, records) / seconds
		h.shards[c.Shard] = t
	}
}

// aged returns the traffic with an empty newest sample.
func (t traffic) aged(seconds float64) traffic {
	next := traffic{volume: t.volume * math.Exp(-seconds/volumeMemory.Seconds())}
	copy(next.bytes[1:], t.bytes[:])
	copy(next.records[1:], t.records[:])
	return next
}

// usable returns how many samples can be trusted.
func (h *history) usable(now time.Time) int {
	if now.Sub(h.at) > h.minLength+staleAfter {
		return 0
	}
	return h.samples
}

// input combines the history with the current shard maps.
func (svc *Service) input(l *layout.Layout) planner.Input {
	now, nowMs := time.Now(), svc.cluster.NowMs()
	svc.mu.Lock()
	h, recent := svc.histories.best(), svc.histories.recent // their maps are replaced, never changed
	in := planner.Input{Layout: l, Samples: h.usable(now), KeepLeaders: now.Before(svc.keepLeadersUntil), KeepReplicas: now.Before(svc.keepReplicasUntil)}
	in.BeforeMove, in.Intermittent = max(0, in.Samples-max(0, h.sinceMove)), svc.histories.intermittent
	svc.mu.Unlock()

	streams := slices.SortedFunc(svc.meta.All, func(a, b *metadata.Stream) int { return cmp.Compare(a.ID, b.ID) })
	for _, s := range streams {
		for _, sh := range s.Shards() {
			if sh.Phase != metadata.Open || s.Status == metadata.Deleting {
				continue
			}
			t := h.shards[sh.ID]
			pinned := !sh.CanMove() || resting(sh.History, nowMs) || s.Settings().Mirror.State != mirror.Writable
			one := planner.Shard{ID: sh.ID, Group: sh.Group, Volume: recent.shards[sh.ID].volume, Pinned: pinned}
			for i := range in.Samples {
				one.Load[i] = planner.Cost(t.bytes[i], t.records[i])
			}
			in.Shards = append(in.Shards, one)
		}
	}
	return in
}

// resting reports whether a shard that has moved often must wait: for one hour, then four, then sixteen.
// A hot spot that wanders could otherwise use up all its pieces within minutes.
func resting(h *spans.History, nowMs int64) bool {
	extra := len(h.Earlier()) - freePieces
	return extra >= 0 && nowMs-h.LastMs() < time.Hour.Milliseconds()<<(2*extra)
}
