package unread

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// startGraceMs excuses a new reader from the records that had less than this time left when it was created.
// One that starts at the oldest record of a busy stream always loses some before its first checkpoint.
const startGraceMs = 60 * 60_000

// readerShard identifies a reader's progress in one shard.
type readerShard struct {
	name  string
	shard stream.ShardID
}

// place is how far a reader has come in a shard.
type place struct {
	shard       *shardlog.ShardState
	name, label string
	next        stream.Position
	sinceMs     int64  // the reader does not want earlier records
	earlyOnly   bool   // it is not checked against retention
	unknown     string // why the reader may be further than next
}

func (p place) key() readerShard { return readerShard{p.name, p.shard.ID} }

// checkedAgainstRetention reports whether a loss to retention raises an alarm. It does not in a mirror's copy,
// because the readers there are idle until the copy is promoted.
func (p place) checkedAgainstRetention() bool { return !p.earlyOnly && !p.shard.Mirror.Copying() }

// startsAt excuses the place from the records that were about to expire when its reader was created.
func (p place) startsAt(createdMs int64) place {
	p.sinceMs = max(p.sinceMs, createdMs-p.shard.RetentionMs()+startGraceMs)
	return p
}

func groupPlace(s *shardlog.ShardState, name string, g Group, next stream.Position) place {
	// Without its description, the group may be new, and then nothing shows which records it wants.
	return place{shard: s, name: "consumer group " + name, label: g.Label, next: next, earlyOnly: g.Name == ""}.startsAt(g.CreatedMs)
}

// lostBefore returns the loss of the place's unread records that arrived before a time.
func (p place) lostBefore(beforeMs, firstMs int64) loss {
	return loss{
		readerID: readerID{p.shard.ID.Stream, p.name}, Label: p.label, Unknown: p.unknown,
		FirstMs: firstMs, LastMs: min(beforeMs-1, shardstate.Visible(*p.shard).LastArrivalMs),
	}
}

func groupsByStream(groups []Group) map[stream.StreamID]map[string]Group {
	all := map[stream.StreamID]map[string]Group{}
	for _, g := range groups {
		if all[g.Stream] == nil {
			all[g.Stream] = map[string]Group{}
		}
		all[g.Stream][g.Name] = g
	}
	return all
}

// shardsOf returns the shards of some streams that have had records in g.
func shardsOf(g *shardgroup.Group, streams []stream.StreamID) []shardlog.ShardState {
	wanted := make(map[stream.StreamID]bool, len(streams))
	for _, id := range streams {
		wanted[id] = true
	}
	return slices.DeleteFunc(slices.Clone(g.Machine.Shards()), func(s shardlog.ShardState) bool {
		return !wanted[s.ID.Stream] || s.Phase == shardlog.Deleting || s.LastPosition == 0
	})
}

// placesIn returns the readers that have records left in some shards. It may return some of them together
// with an error.
func (svc *Service) placesIn(ctx context.Context, shards []shardlog.ShardState, of Readers) (places []place, _ error) {
	checkpoints, err := svc.checkpointsOf(ctx, shards)
	groups, byStream := groupsByStream(of.Groups), map[stream.StreamID][]*shardlog.ShardState{}
	add := func(p place) {
		if last := shardstate.Visible(*p.shard); p.next <= last.LastPosition && p.sinceMs <= last.LastArrivalMs {
			places = append(places, p)
		}
	}
	for i := range shards {
		s := &shards[i]
		byStream[s.ID.Stream] = append(byStream[s.ID.Stream], s)
		for name, p := range checkpoints[s.ID] {
			if name != "" && !p.Finished {
				add(groupPlace(s, name, groups[s.ID.Stream][name], p.Next).startsAt(p.ResetMs))
			}
		}
		sh, ok := svc.shard(s.ID)
		if _, complete := checkpoints[s.ID][""]; !ok || !complete || s.Mirror.Copying() {
			continue
		}
		// A group begins with a checkpoint in every shard, so only later shards are unassigned. It lacks
		// others only while it is being deleted.
		for name, g := range groups[s.ID.Stream] {
			if _, assigned := checkpoints[s.ID][name]; !assigned && (sh.Parent >= 0 || g.Unstarted) {
				p := groupPlace(s, name, g, 0)
				p.sinceMs = g.CreatedMs
				add(p)
			}
		}
	}
	for _, r := range slices.Concat(of.Readers, of.Unchecked) {
		p := place{name: r.Name, sinceMs: r.SinceMs, earlyOnly: r.CreatedMs == 0, unknown: r.Unknown}
		if r.Unknown != "" { // a possible loss must not replace the alarm of a definite one
			p.name, p.label = "unchecked "+r.Name, r.Name
		}
		for _, s := range byStream[r.Stream] {
			p.shard, p.next = s, r.Next[s.ID.Index]
			add(p.startsAt(r.CreatedMs))
		}
	}
	return places, err
}

// firstUnread returns the arrival time of a reader's first stored record from floorMs on, or 0 if it has none.
// It also finds records that have expired but are not removed yet.
func (svc *Service) firstUnread(ctx context.Context, g *shardgroup.Group, p place, floorMs int64) (arrivedMs int64, _ error) {
	view := svc.views.Of(g, p.shard)
	stored, copiedMs, err := view.Stored(ctx, p.next, floorMs)
	if err != nil || copiedMs != 0 {
		return copiedMs, err
	}
	lag, err := g.Machine.LagContext(ctx, p.shard.ID, stored, floorMs)
	return lag.ArrivedMs, err
}

// checkCall asks a data group's leader which readers retention has overtaken.
type checkCall struct {
	Group uint32  `json:"Group"`
	Of    Readers `json:"Of"`
	// All readers of Streams are checked. AtMs is a time before their checkpoints were read.
	Streams []stream.StreamID `json:"Streams"`
	AtMs    int64             `json:"AtMs"`
	Leases  []lease           `json:"Leases"`
}

var callCheck = cluster.Call[checkCall, cluster.Empty]{Name: "unread.check", Idempotent: true}

// nextRecord is what a check has found at a reader's position. It saves the lookups of later checks, and it
// proves the loss of a record that expires and is removed between two of them. It need not be stored,
// because a new leader trims nothing for ten minutes.
type nextRecord struct {
	from      stream.Position
	arrivedMs int64
}

func (svc *Service) handleCheck(ctx context.Context, c checkCall) (cluster.Empty, error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return cluster.Empty{}, cluster.ErrNoLeader
	}
	svc.mu.Lock()
	before := svc.watched[g.ID]
	svc.mu.Unlock()
	var losses []loss
	check := func(p place, atMs int64) nextRecord {
		if !p.checkedAgainstRetention() {
			return nextRecord{}
		}
		horizonMs := shardstate.Visible(*p.shard).HorizonMs(min(atMs, g.Coalescer.ExpiryMs()))
		next, lost := svc.overtaken(ctx, g, p, horizonMs, before[p.key()])
		if lost {
			losses = append(losses, p.lostBefore(horizonMs, next.arrivedMs))
		}
		return next
	}
	groups := groupsByStream(c.Of.Groups)
	for _, l := range c.Leases {
		if s, ok := g.Machine.Shard(l.Shard); ok && s.Phase != shardlog.Deleting && max(l.Next, 1) <= shardstate.Visible(s).LastPosition {
			check(groupPlace(&s, l.Name, groups[l.Shard.Stream][l.Name], l.Next), l.AtMs)
		}
	}
	places, err := svc.placesIn(ctx, shardsOf(g, c.Streams), c.Of)
	watched := make(map[readerShard]nextRecord, len(places))
	for _, p := range places {
		watched[p.key()] = check(p, c.AtMs)
	}
	if len(c.Streams) > 0 {
		svc.mu.Lock()
		svc.watched[g.ID] = watched
		svc.mu.Unlock()
	}
	svc.report(ctx, losses)
	return cluster.Empty{}, cmp.Or(err, ctx.Err())
}

// overtaken reports whether a reader has not finished a record that arrived before horizonMs. known is the
// result of the previous check, or zero.
func (svc *Service) overtaken(ctx context.Context, g *shardgroup.Group, p place, horizonMs int64, known nextRecord) (next nextRecord, lost bool) {
	// Records before the shard's floor were reported when they expired, or expired before the reader began.
	s := shardstate.Visible(*p.shard)
	floorMs := max(p.sinceMs, s.FloorMs, 1)
	switch {
	case s.LastArrivalMs < floorMs:
		return nextRecord{}, false
	case known.arrivedMs < floorMs:
	case known.from == p.next:
		return known, known.arrivedMs < horizonMs
	case known.from < p.next && known.arrivedMs > horizonMs+lookAheadMs:
		return known, false
	}
	arrivedMs, err := svc.firstUnread(ctx, g, p, floorMs)
	if err != nil || arrivedMs == 0 { // the shard's state still shows when its last record arrived
		return nextRecord{}, s.LastArrivalMs < horizonMs
	}
	return nextRecord{p.next, arrivedMs}, arrivedMs < horizonMs
}

// BeforeCap reports the readers from which a cap is about to take the records that arrived before a time.
// It takes a few seconds at most, and the caller should expire the records even after an error.
func (svc *Service) BeforeCap(ctx context.Context, g *shardgroup.Group, streams []stream.StreamID, of Readers, beforeMs int64, by Cap) error {
	return svc.beforeRemoval(ctx, g, streams, of, beforeMs, cause{Cap: by})
}

// BeforeCrowdedTrim reports the delivery streams whose direct puts the trimmer is about to remove, because
// the disk of g's leader is nearly full.
func (svc *Service) BeforeCrowdedTrim(g *shardgroup.Group) {
	beforeMs := g.CrowdedCutoffMs()
	if beforeMs == 0 {
		return
	}
	var buffers []stream.StreamID
	for s := range svc.meta.All {
		if stream.BehindDelivery(s.Name) {
			buffers = append(buffers, s.ID)
		}
	}
	ctx := svc.cluster.Context()
	readers, listErr := svc.list(ctx, urgentTimeout, false)
	if err := errors.Join(listErr, svc.beforeRemoval(ctx, g, buffers, readers, beforeMs, cause{Crowded: true})); err != nil && ctx.Err() == nil {
		svc.cluster.Logger().Warn("cannot check whether the direct puts that a nearly full disk removes have been delivered", "error", err)
	}
}

func (svc *Service) beforeRemoval(ctx context.Context, g *shardgroup.Group, streams []stream.StreamID, of Readers, beforeMs int64, why cause) error {
	nowMs := g.Coalescer.ExpiryMs()
	shards := slices.DeleteFunc(shardsOf(g, streams), func(s shardlog.ShardState) bool { return s.LastArrivalMs < s.HorizonMs(nowMs) })
	listing, cancel := context.WithTimeout(ctx, urgentTimeout)
	defer cancel()
	places, err := svc.placesIn(listing, shards, of)
	reading, cancel := context.WithTimeout(ctx, urgentTimeout)
	defer cancel()
	var losses []loss
	for _, p := range places {
		floorMs := max(p.sinceMs, p.shard.HorizonMs(nowMs))
		if floorMs >= beforeMs {
			continue
		}
		// If the next record cannot be read, the reader is probably stuck at it too.
		if firstMs, err := svc.firstUnread(reading, g, p, floorMs); err != nil || firstMs != 0 && firstMs < beforeMs {
			l := p.lostBefore(beforeMs, firstMs)
			l.cause = why
			losses = append(losses, l)
		}
	}
	svc.report(ctx, losses)
	return err
}
