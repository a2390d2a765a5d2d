package poller

import (
	"cmp"
	"context"
	"hash/fnv"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/stream"
)

// resultFailed omits the function's own message, because readers of the stream can see checkpoints.
const resultFailed = mapping.ResultProblem + "Function call failed"

// shard is the work on one lease.
type shard struct {
	*member
	id    stream.ShardID
	lease broker.HeldLease
	// anchored is false if the lease starts at whichever record is the oldest, so that none can be missed.
	anchored bool
	// resumed has the positions of the previous holder's lanes, whose number may have been different.
	resumed []stream.Position

	// When polling ends, lanes start no more invocations. When invoking ends, those that run are canceled.
	polling, invoking         context.Context
	stopPolling, stopInvoking context.CancelFunc
	stopped                   atomic.Bool

	noteMu   sync.Mutex
	note     mapping.Note // its result is that of the last invocation
	problems []string     // why each lane is stuck, or ""
	since    []int64      // the sinceMs of each lane
	ended    int          // lanes that have reached the end of the closed shard
	unsaved  bool
}

func startShard(ctx, current context.Context, m *member, lease broker.GroupLease) *shard {
	name, count := stream.ShardName(lease.Shard), m.def.Parallelization
	s := &shard{
		member: m, id: stream.ShardID{Stream: m.def.StreamID, Index: lease.Shard}, lease: broker.HeldLease{Shard: name, Epoch: lease.Epoch},
		problems: make([]string, count), anchored: lease.Next > 0 || lease.Unread,
	}
	s.resume(max(lease.Next, 1), mapping.ParseNote(lease.Note))
	if len(lease.ExpiredParents) > 0 {
		s.reportGap(lease.ExpiredParents[0])
	}
	s.polling, s.stopPolling = context.WithCancel(current)
	s.invoking, s.stopInvoking = context.WithCancel(ctx)
	s.since = slices.Repeat([]int64{s.note.SinceMs}, count)
	prepare := func() {}
	if lease.Next > 0 && len(lease.Note) == 0 {
		prepare = sync.OnceFunc(s.checkParents)
	}
	var lanes sync.WaitGroup
	for i, next := range slices.Clone(s.note.Lanes) {
		l := &lane{shard: s, index: i, next: next, sinceMs: s.note.SinceMs}
		lanes.Go(supervise.Func(s.invoking, func() {
			prepare()
			l.run()
		}))
	}
	supervise.Go(s.invoking, func() {
		defer m.group.Hurry()
		defer s.stopped.Store(true)
		lanes.Wait()
		s.stopPolling()
		s.stopInvoking()
		m.save(ctx)
		if s.isUnsaved() { // saveRegularly tries again, which may spare the next holder some duplicates
			retry.Sleep(ctx, time.Second)
		}
	})
	return s
}

func (s *shard) resume(checkpoint stream.Position, note mapping.Note) {
	if s.resumed = note.Lanes; len(s.resumed) == 0 || slices.Min(s.resumed) != checkpoint {
		s.resumed, note.SinceMs = []stream.Position{checkpoint}, 0
	}
	if note.Lanes = slices.Clone(s.resumed); len(note.Lanes) != s.def.Parallelization {
		note.Lanes = slices.Repeat([]stream.Position{checkpoint}, s.def.Parallelization)
	}
	if s.note = note; note.Result != "" && note.Result != mapping.ResultOK && note.Result != resultFailed {
		s.update(func() { s.note.Result = "" }) // a lane reports the problem again if it persists
	}
}

// Ended implements groupmember.Worker.
func (s *shard) Ended() bool { return s.stopped.Load() }

// drain stops the lanes, and cancels the invocations that take longer than grace.
func (s *shard) drain(grace time.Duration) {
	s.stopPolling()
	timer := time.AfterFunc(grace, supervise.Func(s.invoking, s.stopInvoking))
	context.AfterFunc(s.invoking, supervise.Func(s.invoking, func() { timer.Stop() }))
}

// update changes the shard's progress and schedules a checkpoint.
func (s *shard) update(change func()) {
	s.noteMu.Lock()
	defer s.noteMu.Unlock()
	change()
	s.unsaved = true
	s.progressed.Notify()
}

func (s *shard) isUnsaved() bool {
	s.noteMu.Lock()
	defer s.noteMu.Unlock()
	return s.unsaved
}

// takeCheckpoint returns the shard's checkpoint if it has changed since the last call.
func (s *shard) takeCheckpoint() (broker.GroupCheckpoint, bool) {
	s.noteMu.Lock()
	defer s.noteMu.Unlock()
	if !s.unsaved {
		return broker.GroupCheckpoint{}, false
	}
	s.unsaved = false
	note := s.note
	note.SinceMs = slices.Min(s.since)
	note.Result = cmp.Or(cmp.Or(s.problems...), note.Result)
	return broker.GroupCheckpoint{HeldLease: s.lease, Next: slices.Min(note.Lanes), Finished: s.ended == len(note.Lanes), Note: note.Encode()}, true
}

// laneOf assigns a record to one of count lanes. Stored notes depend on it, so it must never change.
func laneOf(partitionKey string, at stream.Position, count int) int {
	if partitionKey == "" || count == 1 {
		return int(uint64(at) % uint64(count))
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(partitionKey)) // never fails
	return int(h.Sum32() % uint32(count))
}
