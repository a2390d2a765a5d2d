// Package offload moves the segments of a data group to tiered storage. On the group's leader it
// closes, uploads and evicts segments, and deletes objects that are no longer needed. On a follower
// it only asks the leader for the evictions that its own disk needs.
//
// Safety does not depend on who leads: package tierstate checks every step when it is applied.
package offload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
)

// Config connects an Offloader to one replica.
type Config struct {
	Raft      *raftlog.Group
	Machine   *shardlog.Machine
	Coalescer *coalesce.Coalescer
	Logger    *slog.Logger

	// MayExpire reports whether the leader's clock may be used to delete records.
	MayExpire func() bool
	// Pinned reports whether a backup may still read objects that are queued for deletion.
	Pinned func(context.Context) bool
	// AskLeader passes a follower's demand to the leader's Offloader.Ask.
	AskLeader func(context.Context, Demand) error
	// OnCorrupt is called for corruption in the local replica, never for an object.
	OnCorrupt func(error)
}

// Stats describes tiered storage for one group, as one node sees it.
type Stats struct {
	Group      uint32
	Leading    bool
	LocalBytes int64 // of the segments on this node that can be tiered

	// These are replicated, so every replica reports them.
	RemoteObjects, RemoteBytes int64 // verified objects
	EvictedBytes               int64 // of the objects that are the only copy of their records
	GarbageObjects             int64 // queued for deletion

	// Only the leader reports these.
	PendingBytes    int64     // of closed segments that wait to be uploaded
	OldestPendingMs int64     // when the oldest of them took its last record; 0 if there is none
	FailingSince    time.Time // zero unless Err is set
	Err             error     // why uploading, evicting or deleting is being retried

	// These count since the replica was started.
	UploadedBytes, Uploads, Evictions, Deletes, Failures uint64
}

// Offloader runs beside one replica. Its exported methods are safe for concurrent use.
type Offloader struct {
	node  *Node
	cfg   Config
	group uint32

	tenure tenure // belongs to Run

	mu       sync.Mutex
	stats    Stats
	asked    Demand    // by followers
	urgentAt time.Time // when one last asked urgently
}

// tenure is what a leader remembers within one term. All of it can be derived again.
type tenure struct {
	term   uint64
	closed map[shardlog.SegmentID]*progress

	expiredAt    time.Time // when expire last found nothing
	expiredEpoch uint64    // the machine's RetentionEpoch then

	expiring, uploading, evicting, deleting backoff
}

// progress is what the leader knows about a closed segment.
type progress struct {
	uploaded bool
	failures int       // of its upload
	seen     time.Time // when the leader found it closed
	index    uint64    // a follower that has this entry has the whole segment

	verified  time.Time // all its objects have been read back since then; zero if unknown
	heldUntil time.Time // see holdFor
}

// backoff spaces the retries of one step, so that its failure does not hold up the others.
type backoff struct {
	err         error
	since, next time.Time
}

const (
	passEvery = time.Second
	// pausePerSegment lengthens the pause for a large directory, which every pass sorts.
	pausePerSegment = 50 * time.Microsecond
	maxBackoff      = 15 * time.Second
	// requestTimeout bounds one round of small requests to the object store.
	requestTimeout = time.Minute
)

// Run works until ctx ends.
func (o *Offloader) Run(ctx context.Context) {
	defer o.node.remove(o)
	for ctx.Err() == nil {
		retry.Sleep(ctx, o.pass(ctx))
	}
}

// Stats returns the state as of the last pass.
func (o *Offloader) Stats() Stats {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stats
}

func (o *Offloader) update(f func(*Stats)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f(&o.stats)
}

// pass does a bounded amount of each kind of work, and returns the pause before the next pass.
func (o *Offloader) pass(ctx context.Context) (pause time.Duration) {
	totals, err := tierstate.ReadTotals(o.node.cfg.Store, o.group)
	if err != nil {
		o.cfg.Logger.Error("cannot read the state of tiered storage", "error", err)
		return maxBackoff
	}
	if o.node.cfg.Client == nil && totals.EvictedBytes == 0 {
		// Tiered storage is off, and no record depends on it. Rows that are left wait until it is on again.
		o.update(func(s *Stats) { *s = Stats{Group: o.group} })
		return o.node.cfg.ExpireEvery
	}
	segments := o.segments()
	_, term := o.cfg.Raft.Leadership()
	leading := o.cfg.Coalescer.Serving()
	if !leading || term != o.tenure.term {
		o.tenure = tenure{term: term}
	}
	o.update(func(s *Stats) {
		s.Leading, s.LocalBytes = leading, sumBytes(segments)
		s.RemoteObjects, s.RemoteBytes, s.EvictedBytes, s.GarbageObjects = totals.Objects, totals.Bytes, totals.EvictedBytes, totals.Garbage
		if !leading {
			s.PendingBytes, s.OldestPendingMs, s.FailingSince, s.Err = 0, 0, time.Time{}, nil
		}
	})
	if !leading {
		o.follow(ctx, segments)
	} else if o.lead(ctx, segments, totals) {
		return 0
	}
	return max(passEvery, time.Duration(len(segments))*pausePerSegment)
}

// segments returns the local segments that can be tiered, oldest first.
func (o *Offloader) segments() []shardlog.SegmentInfo {
	all := slices.DeleteFunc(o.cfg.Machine.Segments(), func(s shardlog.SegmentInfo) bool { return !shardlog.Tierable(s.Class) })
	slices.SortFunc(all, func(a, b shardlog.SegmentInfo) int { return cmp.Compare(a.LastPosition, b.LastPosition) })
	return all
}

func sumBytes(segments []shardlog.SegmentInfo) (n int64) {
	for _, s := range segments {
		n += int64(s.Bytes)
	}
	return n
}

func (o *Offloader) follow(ctx context.Context, segments []shardlog.SegmentInfo) {
	if d := o.node.demand(segments); d.Through > 0 && o.node.usable() == nil {
		ctx, cancel := context.WithTimeout(ctx, maxBackoff)
		defer cancel()
		_ = o.cfg.AskLeader(ctx, d) // the next pass asks again
	}
}

// lead reports whether any step has made progress, in which case there may be more to do.
func (o *Offloader) lead(ctx context.Context, segments []shardlog.SegmentInfo, totals tierstate.Totals) (more bool) {
	t := &o.tenure
	step := func(b *backoff, f func() (bool, error)) { more = o.attempt(ctx, b, f) || more }
	demand := o.demand(segments)
	step(&t.expiring, func() (bool, error) { return o.expire(ctx, totals) })
	step(&t.evicting, func() (bool, error) { return o.evict(ctx, segments, demand) })
	step(&t.uploading, func() (bool, error) { return o.upload(ctx, segments, demand) })
	step(&t.deleting, func() (bool, error) { return o.deleteGarbage(ctx, totals) })
	return more
}

// attempt runs a step unless it has failed recently, and reports whether it has made progress.
func (o *Offloader) attempt(ctx context.Context, b *backoff, step func() (bool, error)) bool {
	if time.Now().Before(b.next) {
		return false
	}
	progressed, err := step()
	switch now := time.Now(); {
	case errors.Is(err, errDeposed) || ctx.Err() != nil:
		return false
	case err == nil:
		if b.err != nil {
			o.cfg.Logger.Info("tiered storage has recovered", "after", now.Sub(b.since).Round(time.Second))
		}
		*b = backoff{}
	default:
		if b.err == nil {
			b.since = now
		}
		b.err, b.next = err, now.Add(min(now.Sub(b.since)/2+passEvery, maxBackoff))
		o.cfg.Logger.Warn("tiered storage failed; will retry", "error", err)
	}
	t := &o.tenure
	o.update(func(s *Stats) {
		if err != nil {
			s.Failures++
		}
		s.Err, s.FailingSince = nil, time.Time{}
		for _, b := range []backoff{t.uploading, t.evicting, t.deleting, t.expiring} {
			if b.err != nil && (s.Err == nil || b.since.Before(s.FailingSince)) {
				s.Err, s.FailingSince = b.err, b.since
			}
		}
	})
	return progressed && err == nil
}

// errDeposed ends a step without counting as a failure of tiered storage.
var errDeposed = errors.New("this node no longer leads the group")

// propose commits a command and then passes a fault point. It reports whether nothing was refused.
func (o *Offloader) propose(ctx context.Context, c tierstate.Command, after fault.Point) (bool, error) {
	a, err := o.cfg.Coalescer.Do(ctx, shardlog.Tier{Command: c})
	if err != nil {
		return false, fmt.Errorf("%w: %w", errDeposed, err)
	}
	o.node.cfg.Store.Pass(after, o.group)
	return a.Refused == 0, nil
}

// parallelRequests is how many small requests one group sends to the object store at a time.
const parallelRequests = 8

// forEach calls request for each object, and returns the errors in the same order.
func forEach(ctx context.Context, objects []tierstate.Object, request func(context.Context, tierstate.Object) error) []error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout*time.Duration(1+len(objects)/tierstate.MaxObjects))
	defer cancel()
	errs := make([]error, len(objects))
	var workers sync.WaitGroup
	for first := range min(parallelRequests, len(objects)) {
		workers.Go(func() {
			for i := first; i < len(objects); i += parallelRequests {
				errs[i] = request(ctx, objects[i])
			}
		})
	}
	workers.Wait()
	return errs
}
