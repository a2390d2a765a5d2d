package offload

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// followerGrace is how long an eviction waits for a follower that lacks the segment. Blocks are also
// the Raft log, so that follower needs a snapshot afterwards.
const followerGrace = 30 * time.Second

const (
	// verifiedFor is how long the verification of an upload also counts for its eviction. A node that
	// evicts as fast as it uploads therefore downloads each object only once.
	verifiedFor = time.Minute
	// verifyBytes limits the total size of the objects that a node verifies at a time, because one block
	// can be all of an object. Each also counts an expanded page. A larger object is verified alone.
	verifyBytes = 8 << 20
	// holdFor is how long evictions skip a segment that is damaged both locally and in an object.
	holdFor = 5 * time.Minute
)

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
		if time.Now().Before(p.heldUntil) {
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

// recheck confirms that a segment's objects are still intact, because their upload may be days old.
// It discards those that are missing or corrupt, so that they are uploaded again.
func (o *Offloader) recheck(ctx context.Context, id tierstate.SegmentID, p *progress) error {
	objects, err := tierstate.Uploads(o.node.cfg.Store, o.group, id)
	if err != nil || planted.On(planted.TierNoRecheck) {
		return err
	}
	objects = slices.DeleteFunc(objects, func(object tierstate.Object) bool { return object.State != tierstate.Stored })
	fresh := time.Since(p.verified) < verifiedFor
	errs := make([]error, len(objects))
	checks, checking := errgroup.WithContext(ctx)
	checks.SetLimit(parallelRequests)
	for i, object := range objects {
		checks.Go(func() error {
			err := o.check(checking, object.Ref(o.group), fresh)
			if err != nil && stream.CodeOf(err) == stream.CodeCorrupt {
				errs[i] = err
				return nil
			}
			return err
		})
	}
	if err := checks.Wait(); err != nil {
		return err
	}
	var lost []tierstate.Object
	for i, object := range objects {
		if errs[i] == nil {
			continue
		}
		if err := o.readLocally(object); err != nil {
			p.heldUntil = time.Now().Add(holdFor)
			return errors.Join(errs[i], err)
		}
		lost, p.uploaded = append(lost, object), false
	}
	for some := range slices.Chunk(lost, tierstate.MaxObjects) {
		if _, err := o.propose(ctx, tierstate.Command{Op: tierstate.Discard, Objects: some}, fault.TierDiscarded); err != nil {
			return err
		}
	}
	return cmp.Or(errs...)
}

// check verifies all of an object, or only the index of one that has just been uploaded.
func (o *Offloader) check(ctx context.Context, ref tier.Ref, fresh bool) error {
	if fresh {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return tier.Check(ctx, o.node.cfg.Client, ref)
	}
	bytes := min(ref.Bytes+tier.MaxPageBytes, verifyBytes)
	if err := o.node.verifying.Acquire(ctx, bytes); err != nil {
		return err
	}
	defer o.node.verifying.Release(bytes)
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	return tier.Verify(ctx, o.node.cfg.Client, ref)
}

// readLocally reads an object's records from the store, which repairs them while the intact parts of the
// object are still there.
func (o *Offloader) readLocally(object tierstate.Object) error {
	snapshot := o.node.cfg.Store.NewSnapshot()
	err := shardlog.Regroup(snapshot, o.group, shardlog.SegmentID(object.Segment), object.Stream, func(stream.ShardID, stream.Block, uint64) error { return nil })
	if errors.Is(err, storage.ErrCorrupt) {
		o.cfg.OnCorrupt(err)
	}
	return errors.Join(err, snapshot.Close())
}
