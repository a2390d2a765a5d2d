// Package replay reads blocks that are no longer in the tail cache.
//
// Records are stored in arrival order, so the blocks of one shard among thousands are small and far
// apart. A Call reads exactly those blocks, and issues its disk reads in parallel. When many calls miss
// the page cache in the same segment, one of them reads the segment sequentially for all. The Scheduler
// limits the share of the node that replays get while it also takes writes.
//
// The reasons are in docs/internals/design/streams.md#replay.
package replay

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// maxCalls is how many calls of each priority run at once.
	maxCalls = 16
	// writesLinger is how long after a write replays are still paced.
	writesLinger = 100 * time.Millisecond
	// pacedShare is the share of the CPUs that paced calls spend reading. Encoding and sending their
	// responses costs about as much again.
	pacedShare = 1.0 / 16
	// maxCost keeps a call that stalled from delaying the following ones for long.
	maxCost = 20 * time.Millisecond
	// Each byte written exempts creditPerByte bytes from pacing, up to maxCredit, so that a consumer
	// can catch up however fast the writes are.
	creditPerByte = 2
	maxCredit     = 4 << 20
	// restPerStep makes a paced read-ahead leave the disk idle for three quarters of the time.
	restPerStep = 3
	// missInterval spaces the small disk reads of paced calls, for each CPU.
	missInterval = 300 * time.Microsecond
	// After a burst, each CPU admits a new reader per readerInterval. None waits over maxReaderDelay.
	readerBurst    = 8
	readerInterval = time.Millisecond
	maxReaderDelay = time.Second
)

// Priority says whether a call yields to other work.
type Priority uint8

const (
	// Prompt is for lookups and for readers near the tail. They never queue behind Bulk calls.
	Prompt Priority = iota
	// Bulk is for readers that are far behind.
	Bulk
)

// Scheduler admits the calls of all groups of a node. It is safe for concurrent use, and runs no
// goroutine.
type Scheduler struct {
	slots   [2]chan struct{} // by priority
	turn    chan struct{}    // held by the Bulk call that is the next to start
	regions regions
	extents func() *extentCache // allocates it on first use

	mu       sync.Mutex
	wrote    time.Time
	credit   int
	ahead    int           // the same credit for read-ahead
	admitted time.Time     // the last new reader
	missed   time.Time     // until when small disk reads are booked
	started  time.Time     // the last Bulk call
	cost     time.Duration // of a Bulk call, as a moving average
}

// NewScheduler returns the scheduler of a node.
func NewScheduler() *Scheduler {
	return &Scheduler{
		slots:   [2]chan struct{}{make(chan struct{}, maxCalls), make(chan struct{}, maxCalls)},
		extents: sync.OnceValue(func() *extentCache { return new(extentCache) }),
		turn:    make(chan struct{}, 1),
	}
}

// Wrote notes that the node has stored records.
func (s *Scheduler) Wrote(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wrote, s.credit = time.Now(), min(s.credit+creditPerByte*bytes, maxCredit)
	s.ahead = min(s.ahead+creditPerByte*bytes, maxCredit)
}

// restAfter returns how long a read-ahead must pause after a step. Without pauses it would use up
// the throughput of the volume, which then throttles the journal's writes too.
func (s *Scheduler) restAfter(took time.Duration, bytes int) time.Duration {
	if !s.writing() {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ahead >= bytes {
		s.ahead -= bytes
		return 0
	}
	return restPerStep * min(took, maxCost)
}

// restAfterMisses returns how long a call must pause after small disk reads. The cost of calls is
// known only when they end, so without this a cold replay would start at full speed on every CPU.
func (s *Scheduler) restAfterMisses(p Priority, misses int) time.Duration {
	if p != Bulk || !s.writing() {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	wait := max(time.Until(s.missed), 0) + time.Duration(misses)*missInterval/time.Duration(runtime.GOMAXPROCS(0))
	s.missed = time.Now().Add(wait)
	return wait
}

func (s *Scheduler) writing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.wrote) < writesLinger
}

// crowded reports whether Bulk calls queue while the node takes writes.
func (s *Scheduler) crowded() bool { return len(s.slots[Bulk]) == maxCalls && s.writing() }

// Begin waits until a call may start. Calls of one priority start in order of arrival, which keeps
// the readers of a replay together. The error is the context's. The caller must End the call.
func (s *Scheduler) Begin(ctx context.Context, p Priority) (*Call, error) {
	if err := acquire(ctx, s.slots[p]); err != nil {
		return nil, err
	}
	if p == Bulk {
		if err := s.pace(ctx); err != nil {
			<-s.slots[p]
			return nil, err
		}
	}
	return &Call{scheduler: s, priority: p, memory: MemoryOf(ctx), begun: time.Now()}, nil
}

// pace spaces the starts of Bulk calls evenly while the node takes writes.
func (s *Scheduler) pace(ctx context.Context) error {
	if !s.writing() {
		return nil
	}
	if err := acquire(ctx, s.turn); err != nil {
		return err
	}
	defer func() { <-s.turn }()
	return retry.Wait(ctx, s.reserve())
}

// AdmitReader delays the creation of an iterator if many are created at once while the node takes
// writes. A replay of thousands of shards would otherwise occupy all CPUs when it starts.
func (s *Scheduler) AdmitReader(ctx context.Context) error {
	if !s.writing() {
		return nil
	}
	interval := readerInterval / time.Duration(runtime.GOMAXPROCS(0))
	s.mu.Lock()
	now := time.Now()
	wait := min(max(s.admitted.Add(interval).Sub(now), -readerBurst*interval), maxReaderDelay)
	s.admitted = now.Add(wait)
	s.mu.Unlock()
	return retry.Wait(ctx, wait)
}

// reserve books the next start and returns the time until then.
func (s *Scheduler) reserve() time.Duration {
	const timerSlack = time.Millisecond // later calls make up for a timer that fired this late
	cpus := pacedShare * float64(runtime.GOMAXPROCS(0))
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	wait := max(s.started.Add(time.Duration(float64(s.cost)/cpus)).Sub(now), -timerSlack)
	s.started = now.Add(wait)
	return wait
}

// charge accounts for a Bulk call that was busy for a time, on a CPU or with disk reads of its own.
func (s *Scheduler) charge(busy time.Duration, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cost := min(busy, maxCost)
	if free := min(s.credit, bytes); free > 0 {
		s.credit -= free
		cost = cost * time.Duration(bytes-free) / time.Duration(bytes)
	}
	s.cost += (cost - s.cost) / 8
}

// acquire takes a free slot even if ctx has ended.
func acquire(ctx context.Context, slots chan<- struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	default:
	}
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
