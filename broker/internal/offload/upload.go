package offload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// uploadTimeout bounds one object. It must be well below tierstate.LateUploadMs.
	uploadTimeout = 15 * time.Minute
	// stallTimeout ends an upload that accepts no block. Completing and verifying the object get as
	// long again, plus the time that it takes at slowestBytesPerSec.
	stallTimeout       = time.Minute
	slowestBytesPerSec = 1 << 20
	// stepTime is when a step stops taking further segments, so that the other steps get their turn.
	stepTime = time.Second
	// uploadBatch is how many objects are announced and committed together.
	uploadBatch = 16
)

// upload closes the segments that are due, and uploads closed ones.
func (o *Offloader) upload(ctx context.Context, segments []shardlog.SegmentInfo, d Demand) (progressed bool, err error) {
	if err := o.node.usable(); err != nil && len(segments) > 0 {
		return false, err
	}
	tip := o.cfg.Machine.Tip()
	var closed []shardlog.SegmentInfo
	for _, s := range segments {
		if s.SegmentID == tip.Segment(s.Class).SegmentID {
			if !o.node.shouldClose(s, d, o.cfg.Coalescer.NowMs()) {
				continue
			}
			if _, err := o.propose(ctx, tierstate.Command{Op: tierstate.Close, Segment: tierstate.SegmentID(s.SegmentID)}, fault.TierClosed); err != nil {
				return false, err
			}
		}
		closed = append(closed, s)
	}
	pending, err := o.pending(closed)
	if err != nil {
		return false, err
	}
	deadline := time.Now().Add(stepTime)
	for _, s := range pending {
		p := o.tenure.closed[s.SegmentID]
		if p.uploaded, err = o.uploadSegment(ctx, s.SegmentID); err != nil {
			p.failures++
			return false, err
		}
		if progressed = progressed || p.uploaded; time.Now().After(deadline) {
			break
		}
	}
	return progressed, nil
}

// pending updates what the leader knows about closed segments, and returns those to upload. One
// that has failed goes last, so that a corrupt segment does not keep all others on the disk.
func (o *Offloader) pending(closed []shardlog.SegmentInfo) (pending []shardlog.SegmentInfo, err error) {
	known := make(map[shardlog.SegmentID]*progress, len(closed))
	for _, s := range closed {
		p := o.tenure.closed[s.SegmentID]
		if p == nil {
			missing, _, err := o.missing(s.SegmentID)
			if err != nil {
				return nil, err
			}
			p = &progress{uploaded: len(missing) == 0, seen: time.Now(), index: o.cfg.Raft.Applied()}
		}
		if known[s.SegmentID] = p; !p.uploaded {
			pending = append(pending, s)
		}
	}
	o.tenure.closed = known
	o.update(func(s *Stats) {
		if s.PendingBytes, s.OldestPendingMs = sumBytes(pending), 0; len(pending) > 0 {
			s.OldestPendingMs = pending[0].LastArrivalMs
		}
	})
	sorting.Stable(pending, func(a, b shardlog.SegmentInfo) int {
		return cmp.Compare(known[a.SegmentID].failures, known[b.SegmentID].failures)
	})
	return pending, nil
}

// missing returns the streams of a closed segment that have no verified object, and whether none has one.
func (o *Offloader) missing(id shardlog.SegmentID) (streams []stream.StreamID, all bool, err error) {
	objects, err := tierstate.Uploads(o.node.cfg.Store, o.group, tierstate.SegmentID(id))
	if err != nil {
		return nil, false, err
	}
	stored := map[stream.StreamID]bool{}
	for _, object := range objects {
		stored[object.Stream] = object.State == tierstate.Stored
	}
	live, err := o.cfg.Machine.LiveStreams(id)
	streams = slices.DeleteFunc(live, func(s stream.StreamID) bool { return stored[s] })
	return streams, len(streams) == len(live), err
}

// uploadSegment reports whether the segment has all its objects. Whatever it announces and does not
// commit is discarded by the next pass, on this node or on the next leader.
func (o *Offloader) uploadSegment(ctx context.Context, id shardlog.SegmentID) (bool, error) {
	streams, all, err := o.missing(id)
	if err != nil {
		return false, err
	}
	if all {
		o.tenure.closed[id].verified = time.Now()
	}
	// The first batch is one object, so that each retry during an outage abandons only one name.
	for n := 1; len(streams) > 0; n = min(len(streams), uploadBatch) {
		objects := make([]tierstate.Object, n)
		for i := range objects {
			objects[i] = tierstate.Object{
				State: tierstate.Uploading, Owner: o.node.cfg.Metadata.Cluster(),
				Stream: streams[i], Segment: tierstate.SegmentID(id), Attempt: rand.Uint64(),
			}
		}
		if ok, err := o.uploadObjects(ctx, objects); !ok || err != nil {
			return false, err
		}
		streams = streams[n:]
	}
	return true, nil
}

func (o *Offloader) uploadObjects(ctx context.Context, objects []tierstate.Object) (bool, error) {
	select {
	case o.node.uploadSlot <- struct{}{}:
		defer func() { <-o.node.uploadSlot }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if ok, err := o.propose(ctx, tierstate.Command{Op: tierstate.Begin, Objects: objects}, fault.TierAnnounced); !ok {
		return false, err
	}
	var failure error
	for i := range objects {
		if failure = o.write(ctx, &objects[i]); failure != nil {
			objects = objects[:i]
			break
		}
	}
	if len(objects) == 0 {
		return false, failure
	}
	ok, err := o.propose(ctx, tierstate.Command{Op: tierstate.Commit, Objects: objects}, fault.TierCommitted)
	return ok, cmp.Or(failure, err)
}

// write uploads and verifies an object, and completes its description.
func (o *Offloader) write(ctx context.Context, object *tierstate.Object) error {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	stall := time.AfterFunc(stallTimeout, cancel)
	store := o.node.cfg.Store
	ref, err := tier.Upload(ctx, o.node.cfg.Client, object.Name(o.group), func(w *tier.Writer) error {
		w.Compress(o.node.codecOf(object.Stream))
		snapshot, bytes := store.NewSnapshot(), 0
		err := shardlog.Regroup(snapshot, o.group, shardlog.SegmentID(object.Segment), object.Stream, func(id stream.ShardID, b stream.Block, before uint64) error {
			if !o.cfg.Coalescer.Serving() {
				return errDeposed
			}
			stall.Reset(stallTimeout)
			bytes += len(b.Encoded())
			object.Add(id.Index, b)
			return w.Add(id, b, before)
		})
		if errors.Is(err, storage.ErrCorrupt) {
			o.cfg.OnCorrupt(err)
		}
		stall.Reset(stallTimeout + time.Duration(bytes/slowestBytesPerSec)*time.Second)
		store.Pass(fault.TierWriting, o.group)
		return errors.Join(err, snapshot.Close())
	})
	if stalled := !stall.Stop(); stalled && err != nil {
		return fmt.Errorf("the upload made no progress: %w", err)
	}
	if err != nil {
		return err
	}
	store.Pass(fault.TierUploaded, o.group)
	object.Bytes, object.IndexBytes, object.Sum = ref.Bytes, ref.IndexBytes, ref.Sum
	o.update(func(s *Stats) { s.Uploads, s.UploadedBytes = s.Uploads+1, s.UploadedBytes+uint64(ref.Bytes) })
	return nil
}
