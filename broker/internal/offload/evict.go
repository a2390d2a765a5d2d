package offload

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/internal/tier"
	"github.com/runnel-io/runnel/stream"
)

// followerGrace is how long an eviction waits for a follower that lacks the segment. Blocks are also
// the Raft log, so that follower needs a snapshot afterwards.
const followerGrace = 30 * time.Second

// Ask makes the leader's next pass meet a follower's demand as well as its own.
func (o *Offloader) Ask(d Demand) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.asked = o.asked.merge(d)
	if d.Urgent {
		o.urgentAt = time.Now()
	}
}

// demand returns what the budgets of all replicas require.
func (o *Offloader) demand(segments []shardlog.SegmentInfo) Demand {
	d := o.node.demand(segments)
	if age := o.node.cfg.LocalAge; age > 0 {
		beforeMs := o.cfg.Coalescer.NowMs() - age.Milliseconds()
		for i := 0; i < len(segments) && segments[i].LastArrivalMs < beforeMs; i++ {
			d.Through = max(d.Through, segments[i].LastPosition)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.urgentAt) > crowdedFor { // the position need not lapse, because none is reused
		o.asked.Urgent = false
	}
	return d.merge(o.asked)
}

// evict removes the uploaded segments that d covers from all replicas.
func (o *Offloader) evict(ctx context.Context, segments []shardlog.SegmentInfo, d Demand) (progressed bool, err error) {
	replicated, _ := o.cfg.Raft.Followed()
	deadline := time.Now().Add(stepTime)
	for _, s := range segments {
		if s.LastPosition > d.Through || time.Now().After(deadline) {
			break
		}
		p := o.tenure.closed[s.SegmentID]
		if p == nil || !p.uploaded || replicated < p.index && !d.Urgent && time.Since(p.seen) < followerGrace {
			continue
		}
		id := tierstate.SegmentID(s.SegmentID)
		if err := o.recheck(ctx, id, p); err != nil {
			return false, err
		}
		o.node.cfg.Store.Pass(fault.TierChecked, o.group)
		evicted, err := o.propose(ctx, tierstate.Command{Op: tierstate.Evict, Segment: id}, fault.TierEvicted)
		if err != nil {
			return false, err
		}
		if p.uploaded = evicted; evicted {
			progressed = true
			o.update(func(s *Stats) { s.Evictions++ })
		}
	}
	return progressed, nil
}

// recheck confirms that a segment's objects are still there, because their upload may be days old.
// It discards those that are missing or corrupt, so that they are uploaded again.
func (o *Offloader) recheck(ctx context.Context, id tierstate.SegmentID, p *progress) error {
	objects, err := tierstate.Uploads(o.node.cfg.Store, o.group, id)
	if err != nil || planted.On(planted.TierNoRecheck) {
		return err
	}
	objects = slices.DeleteFunc(objects, func(object tierstate.Object) bool { return object.State != tierstate.Stored })
	errs := forEach(ctx, objects, func(ctx context.Context, object tierstate.Object) error {
		return tier.Check(ctx, o.node.cfg.Client, object.Ref(o.group))
	})
	var lost []tierstate.Object
	for i, err := range errs {
		if err != nil && stream.CodeOf(err) == stream.CodeCorrupt {
			lost, p.uploaded = append(lost, objects[i]), false
		}
	}
	for some := range slices.Chunk(lost, tierstate.MaxObjects) {
		if _, err := o.propose(ctx, tierstate.Command{Op: tierstate.Discard, Objects: some}, fault.TierDiscarded); err != nil {
			return err
		}
	}
	return cmp.Or(errs...)
}
