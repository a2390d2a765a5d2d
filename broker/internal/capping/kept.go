package capping

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Data that is kept for undo takes room under a cap, or deleting streams would evade it. But it is purged as soon as
// live records need that room, so it never throttles a put or makes a live record expire.

// addKept adds the kept data that falls under the round's limits.
func (svc *Service) addKept(r *round) {
	set := svc.Current()
	if len(set.Streams)+len(set.Accounts) == 0 {
		return
	}
	for _, s := range svc.undo.Streams() {
		limits := svc.limitsOf(set, s)
		if len(limits) > 0 && s.Status == metadata.Deleting {
			r.streams = append(r.streams, s)
		}
		for _, l := range limits {
			r.kept[l.subject] = append(r.kept[l.subject], s)
		}
	}
}

// purgeKept purges a subject's kept data, oldest first, until the rest fits beside its live records.
func (svc *Service) purgeKept(ctx context.Context, r round, l limit) error {
	liveBytes := r.totals[l.subject].Bytes
	if len(r.kept[l.subject]) == 0 || liveBytes == 0 {
		return nil
	}
	sizes, total := map[stream.StreamID]int64{}, liveBytes
	for p, reading := range r.readings {
		sizes[p.stream] += reading.KeptBytes
	}
	for _, s := range r.kept[l.subject] {
		total += sizes[s.ID]
	}
	for _, s := range r.kept[l.subject] {
		if total <= l.bytes || sizes[s.ID] == 0 {
			continue
		}
		if err := svc.undo.Purge(ctx, s, "the cap of "+l.target()+" needs the room"); err != nil && stream.CodeOf(err) != stream.CodeFenced {
			return err
		}
		total -= sizes[s.ID]
	}
	return nil
}

// protected reports whether a live stream with that name is protected, in which case no cap may expire its records.
func (svc *Service) protected(name string) bool {
	s, ok := svc.meta.Stream(name)
	return ok && s.Settings().Protected
}

// reclaimPurgedFor is for how long a stream is measured after a purge. That outlasts an outage or a pause in expiry.
const reclaimPurgedFor = 24 * time.Hour

// recentlyPurged reports whether a live stream may have purged records in segments that other streams still need.
func recentlyPurged(s *metadata.Stream, nowMs int64) bool {
	kept := &s.Settings().Kept // its epoch is the time of its last change
	return kept.Epoch != 0 && kept.Hours == 0 && nowMs-kept.Epoch < reclaimPurgedFor.Milliseconds()
}
