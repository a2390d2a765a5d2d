package capping

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/meter"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

const (
	// closeWasteBytes is how many expired bytes of one stream close an open segment. Only closed
	// segments can lose blocks, but each segment costs rows for all shards of the group.
	closeWasteBytes = 16 << 20
	// followerGrace is how long a removal waits for a follower that lacks the blocks. Blocks are also
	// the Raft log, so that follower needs a snapshot afterwards.
	followerGrace = 30 * time.Second
	// removalsPerRound bounds one stream's log entries in a round, so that other streams get their turn.
	removalsPerRound = 64
	warnEvery        = time.Minute
)

// freeSpace expires and removes records after each round.
func (svc *Service) freeSpace(ctx context.Context, rounds <-chan round) {
	var warned, unpinned time.Time
	for r := range rounds {
		var errs []error
		readers := sync.OnceValue(func() unread.Readers {
			all, err := svc.unread.List(ctx)
			errs = append(errs, err)
			return all
		})
		for _, l := range r.limits {
			if !svc.cluster.LeadsMetadata() {
				break
			}
			// The totals count only live records, so a purge that has failed would have saved none of them.
			err := svc.purgeKept(ctx, r, l)
			if l.expire && r.totals[l.subject].Bytes > l.bytes {
				err = errors.Join(err, svc.expireOldest(ctx, r, l, readers()))
			}
			errs = append(errs, err)
		}
		for _, group := range svc.cluster.Groups(metadata.KindShards) {
			if g := svc.replica(group); g != nil && g.Coalescer.Serving() {
				errs = append(errs, g.reclaim(ctx, r.streams, anyClass))
			}
		}
		if r.pinsSegments() && time.Since(unpinned) > unpinEvery {
			unpinned = time.Now()
			errs = append(errs, svc.unpin(ctx))
		}
		if err := errors.Join(errs...); err != nil && ctx.Err() == nil && time.Since(warned) > warnEvery {
			warned = time.Now()
			svc.cluster.Logger().Warn("a step of early expiry failed; will retry", "error", err)
		}
	}
}

// expireOldest moves a subject towards 15/16 of its cap, and never below. An account's other streams lose
// records only if they exceed the cap without its video. Video gets what they leave, but at least 1/16.
func (svc *Service) expireOldest(ctx context.Context, r round, l limit, readers unread.Readers) (err error) {
	keepBytes, totalBytes := l.bytes-l.bytes/16, r.totals[l.subject].Bytes
	if l.scope != wholeAccount {
		return svc.expireDownTo(ctx, l, r.members[l.subject], keepBytes, totalBytes-keepBytes, readers)
	}
	var streams, videos []*metadata.Stream
	sizes, videoBytes := r.sizes(), int64(0)
	for _, s := range r.members[l.subject] {
		if logstore.IsVideo(s.Name) {
			videos, videoBytes = append(videos, s), videoBytes+sizes[s.ID].Bytes
		} else if !stream.BehindDelivery(s.Name) && !s.Settings().Protected {
			streams = append(streams, s)
		}
	}
	otherBytes := totalBytes - videoBytes
	// The margin keeps live cameras from causing an expiry in every round.
	if room := max(keepBytes-otherBytes, l.bytes/16); videoBytes > room+room/16 {
		err = svc.expireDownTo(ctx, l, videos, room, videoBytes-room, unread.Readers{})
	}
	if otherBytes > l.bytes {
		buffered := min(r.totals[subject{directPuts, l.name}].Bytes, l.bytes/2)
		roomBytes := max(keepBytes-buffered-r.totals[subject{accountProtected, l.name}].Bytes, l.bytes/16)
		err = errors.Join(err, svc.expireDownTo(ctx, l, streams, roomBytes, otherBytes-keepBytes, readers))
	}
	return err
}

// expireDownTo applies one cutoff time to all groups, so a parent shard's records go before its children's.
func (svc *Service) expireDownTo(ctx context.Context, l limit, streams []*metadata.Stream, keepBytes, excessBytes int64, readers unread.Readers) error {
	readings := svc.survey(ctx, streams, excessBytes).readings
	var steps []meter.Step
	for _, reading := range readings {
		steps = append(steps, reading.Steps...)
	}
	cutoffMs := meter.Cutoff(steps, keepBytes)
	// Expiry cannot be undone, so confirm that the operator has not changed the cap.
	if err := svc.cluster.ReadBarrier(ctx); err != nil || svc.limitOn(svc.Current(), l.subject) != l {
		return err
	}
	groups := svc.cluster.Groups(metadata.KindShards)
	errs := make([]error, len(groups))
	var all sync.WaitGroup
	for i, group := range groups {
		all.Go(func() {
			call := expireCall{Group: group, BeforeMs: cutoffMs, Cap: l.name, OfAccount: l.scope == wholeAccount, CapBytes: l.bytes}
			for _, s := range streams {
				reading := readings[part{group, s.ID}]
				hasOlder := slices.ContainsFunc(reading.Steps, func(s meter.Step) bool { return s.FromMs < cutoffMs })
				if hasOlder && reading.HorizonMs < cutoffMs && !svc.protected(s.Name) {
					call.Streams = append(call.Streams, s.ID)
				}
			}
			if len(call.Streams) > 0 {
				call.Readers = readers.Of(call.Streams)
				_, errs[i] = cluster.AtLeader(ctx, svc.cluster, group, callExpire, call)
				svc.measureSoon()
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// expireCall asks a data group's leader to expire the records that arrived before a time.
type expireCall struct {
	Group    uint32            `json:"Group"`
	Streams  []stream.StreamID `json:"Streams"`
	BeforeMs int64             `json:"BeforeMs"`
	unread.Readers
	// Cap names the stream or account whose cap asks for it.
	Cap       string `json:"Cap"`
	OfAccount bool   `json:"OfAccount"`
	CapBytes  int64  `json:"CapBytes"`
}

var callExpire = cluster.Call[expireCall, cluster.Empty]{Name: "group.expire", Idempotent: true}

// handleExpire expires records even if it cannot count them or check their readers, because the cap
// protects the disks. It returns those errors afterwards.
func (svc *Service) handleExpire(ctx context.Context, c expireCall) (cluster.Empty, error) {
	g := svc.replica(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return cluster.Empty{}, cluster.ErrNoLeader
	}
	// Report first: a proposal that fails may still be applied, and a retry would find no records.
	err := svc.unread.BeforeCap(ctx, g.Group, c.Streams, c.Readers, c.BeforeMs, unread.Cap{Name: c.Cap, OfAccount: c.OfAccount, Bytes: c.CapBytes})
	for _, id := range c.Streams {
		if g.floorMs(id) >= c.BeforeMs { // the call is a retry
			continue
		}
		bytes, countErr := g.meter.BytesBefore(id, c.BeforeMs)
		if _, err := g.Coalescer.Do(ctx, shardlog.Expire{Stream: id, BeforeMs: c.BeforeMs}); err != nil {
			return cluster.Empty{}, err
		}
		svc.expiredBytes.Add(bytes)
		err = errors.Join(err, countErr)
	}
	return cluster.Empty{}, err
}

// ExpiredBytes returns the bytes that this node has expired early as a leader since it started.
func (svc *Service) ExpiredBytes() int64 { return svc.expiredBytes.Load() }

// reclaim removes the expired blocks of capped streams from the disks. They no longer count against
// the cap, and the trimmer would keep them until the other streams of their segment expire.
func (g *replica) reclaim(ctx context.Context, streams []*metadata.Stream, inClass func(uint8) bool) error {
	var nowMs int64
	if g.MayExpire() {
		nowMs = g.Coalescer.ExpiryMs()
	}
	replicated, tip := g.replicated(), g.Machine.Tip()
	for _, s := range streams {
		if s.Settings().Kept.Hours > 0 { // the meter takes the records that are kept for waste
			continue
		}
		waste := slices.DeleteFunc(slices.Clone(g.meter.Waste(s.ID)), func(w meter.Waste) bool { return !inClass(w.Segment.Class) })
		for _, w := range waste[:min(len(waste), removalsPerRound)] {
			var command shardlog.Command
			switch seg, exists := g.Machine.Segment(w.Segment); {
			case !exists:
			case w.Segment == tip.Segment(seg.Class).SegmentID:
				if w.Bytes >= closeWasteBytes && shardlog.Tierable(seg.Class) {
					command = shardlog.Tier{Command: tierstate.Command{Op: tierstate.Close, Segment: tierstate.SegmentID(w.Segment)}}
				}
			case w.Whole && seg.LastPosition < replicated && (nowMs != 0 || seg.LastArrivalMs < g.floorMs(s.ID)):
				command = shardlog.Expire{Stream: s.ID, Segments: []shardlog.SegmentID{w.Segment}, NowMs: nowMs}
			}
			if command == nil {
				continue
			}
			if _, err := g.Coalescer.Do(ctx, command); err != nil {
				return err
			}
		}
	}
	return nil
}

// floorMs returns the time before which a stream's records have expired whatever the clock says.
func (g *replica) floorMs(id stream.StreamID) (ms int64) {
	g.Machine.EachShardOf(id, func(s shardlog.ShardState) { ms = max(ms, s.FloorMs) })
	return ms
}

// followers tracks how far a group's records have been replicated.
type followers struct {
	have stream.Position
	// Once all have the entry at index, which was the latest at time since, they have position next.
	index uint64
	since time.Time
	next  stream.Position
}

// replicated returns the position before which all followers have the records, or have had their time.
func (g *replica) replicated() stream.Position {
	f, next := &g.followers, g.Machine.NextPosition()
	if all, here := g.Raft.Followed(); all >= f.index || time.Since(f.since) > followerGrace {
		*f = followers{have: f.next, index: here, since: time.Now(), next: next}
	}
	return f.have
}
