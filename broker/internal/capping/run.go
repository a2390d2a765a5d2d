package capping

import (
	"cmp"
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

const (
	measureEvery = time.Second
	measurePause = 20 * time.Millisecond // at least, between two measurements
)

// round is one measurement of everything that is capped.
type round struct {
	survey
	streams []*metadata.Stream
	limits  []limit
	members map[subject][]*metadata.Stream
	totals  map[subject]meter.Size         // of the members
	kept    map[subject][]*metadata.Stream // the streams with data that is kept for undo, oldest first
}

// Run enforces the storage caps until ctx ends.
func (svc *Service) Run(ctx context.Context) {
	// Proposals can wait for an election, which must not delay the measurements.
	rounds := make(chan round)
	defer close(rounds)
	svc.cluster.Go(func() { svc.freeSpace(ctx, rounds) })
	tick := time.NewTicker(measureEvery)
	defer tick.Stop()
	var last round
	for {
		select {
		case <-tick.C:
		case <-svc.hurry:
		case <-ctx.Done():
			return
		}
		if last = svc.measure(ctx, last); len(last.streams) == 0 {
			continue
		}
		select {
		case rounds <- last:
		default:
		}
		if last.counting {
			svc.measureSoon()
		}
		time.Sleep(measurePause)
	}
}

func (svc *Service) measureSoon() {
	select {
	case svc.hurry <- struct{}{}:
	default:
	}
}

// newRound lists what is capped now.
func (svc *Service) newRound() round {
	set, nowMs := svc.Current(), svc.cluster.NowMs()
	r := round{members: map[subject][]*metadata.Stream{}, totals: map[subject]meter.Size{}, kept: map[subject][]*metadata.Stream{}}
	for s := range svc.meta.All {
		limits := svc.limitsOf(set, s)
		// Video and purged records expire long before the rest of their segments, and only measured streams are reclaimed.
		if len(limits) > 0 || logstore.IsVideo(s.Name) || recentlyPurged(s, nowMs) {
			r.streams = append(r.streams, s)
		}
		for _, l := range limits {
			if r.members[l.subject] == nil {
				r.limits = append(r.limits, l)
			}
			r.members[l.subject] = append(r.members[l.subject], s)
		}
	}
	svc.addKept(&r)
	return r
}

// measure measures what is capped, and updates the tallies.
func (svc *Service) measure(ctx context.Context, last round) round {
	included := map[*tally]int64{}
	svc.mu.Lock()
	for _, t := range svc.tallies {
		included[t] = t.finished
	}
	svc.mu.Unlock()

	r := svc.newRound()
	r.survey = svc.survey(ctx, r.streams, 0)
	horizons := map[stream.StreamID]int64{}
	for p, now := range r.readings {
		horizons[p.stream] = max(horizons[p.stream], now.HorizonMs)
		// An outage, or a new leader that is still counting, must not look like free room.
		if before := last.readings[p]; now.Size.Partial && before.Size.Bytes > now.Size.Bytes {
			r.readings[p] = before
		}
	}
	sizes := r.sizes()
	for subject, members := range r.members {
		for _, s := range members {
			r.totals[subject] = r.totals[subject].Plus(sizes[s.ID])
		}
	}

	svc.mu.Lock()
	defer svc.mu.Unlock()
	tallies := make(map[subject]*tally, len(r.totals))
	for subject, size := range r.totals {
		t := cmp.Or(svc.tallies[subject], &tally{})
		t.size, t.admitted, t.finished = size, t.admitted-included[t], t.finished-included[t]
		tallies[subject] = t
	}
	close(svc.measured)
	svc.tallies, svc.horizons, svc.measured = tallies, horizons, make(chan struct{})
	return r
}

// HorizonMs is s.HorizonMs with early expiry, as last measured. It is a hint for readers that look
// for records they have missed; only a shard's leader knows which records have expired.
func (svc *Service) HorizonMs(s *metadata.Stream, nowMs int64) int64 {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return max(s.HorizonMs(nowMs), svc.horizons[s.ID])
}
