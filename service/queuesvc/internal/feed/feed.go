// Package feed reads a queue's records from its stream in the background: new ones ahead of the
// cursors, and old ones again for redelivery. No method of a Feed waits for the stream, so an
// unreadable shard delays only its own records. A Feed holds nothing that a crash must keep.
package feed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

const (
	readTimeout = 30 * time.Second
	// slowRead is the time after which nobody waits for a read any more.
	slowRead               = 2 * time.Second
	minBackoff, maxBackoff = 20 * time.Millisecond, 2 * time.Second
)

// Feed holds the payloads that a queue is about to deliver. It is safe for concurrent use.
type Feed struct {
	source  Source
	cursors map[uint32]stream.Position // when the feed was created
	budget  *Budget
	wake    func()
	ctx     context.Context
	cancel  context.CancelFunc

	reservedBytes, slowBytes atomic.Int64 // of the reads in progress; see reserveRead

	mu      sync.Mutex
	meta    *metadata.Stream
	shards  map[uint32]*shard
	groups  []*group
	reading []*reader
	denials uint64 // of the budget, at the last Shed
	denied  bool   // the feed is waiting for the budget

	started    bool     // ReadAhead has been called
	paused     bool     // Shed was called after it
	turns      []*shard // the shards with buffered records, in the order of their next turns
	aheadBytes int64    // buffered or requested
	nextGroup  int

	old []*Chunk // results of Reread, oldest first
}

// New returns a feed that continues from cursors. It calls wake, which must not block, whenever a
// method may have a new result. The caller must close it.
func New(ctx context.Context, source Source, cursors map[uint32]stream.Position, budget *Budget, wake func()) (*Feed, error) {
	meta, err := source.Metadata()
	if err != nil {
		return nil, err
	}
	f := &Feed{source: source, cursors: cursors, budget: budget, wake: wake, shards: map[uint32]*shard{}, denials: budget.denials.Load()}
	f.ctx, f.cancel = context.WithCancel(ctx)
	f.setShards(meta)
	f.spawn(func() { f.followShardMap(meta) })
	return f, nil
}

// Close cancels all reads and returns the feed's memory to the budget.
func (f *Feed) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cancel()
	f.discard(func(*Chunk) bool { return true })
}

// Shed frees what has been buffered for a while if any feed has lacked memory since the last call.
func (f *Feed) Shed() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if denials := f.budget.denials.Load(); denials != f.denials {
		f.denials, f.paused = denials, true
		nowMs := f.source.nowMs()
		f.discard(func(c *Chunk) bool { return c.aged(nowMs) })
	}
}

// Busy reports whether records that the stream has already may become available in a moment.
func (f *Feed) Busy() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.busy()
}

// Pending reports whether the feed is busy or has new records.
func (f *Feed) Pending() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.turns) > 0 || f.busy()
}

func (f *Feed) busy() bool {
	return f.denied || slices.ContainsFunc(f.reading, func(r *reader) bool { return !r.stalled() }) ||
		f.started && slices.ContainsFunc(f.groups, func(g *group) bool { return !g.polled })
}

// Problem describes the first shard whose last read failed, or returns "".
func (f *Feed) Problem() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, g := range f.groups {
		for _, s := range g.shards {
			if err := cmp.Or(s.ahead.err, s.again.err); err != nil {
				return fmt.Sprintf("cannot read %s: %s", stream.ShardName(s.index), publicMessage(err))
			}
		}
	}
	return ""
}

func (f *Feed) discard(unwanted func(*Chunk) bool) {
	f.turns = slices.DeleteFunc(f.turns, func(s *shard) bool {
		if unwanted(s.buffer[0]) {
			f.rewind(s)
		}
		return len(s.buffer) == 0
	})
	f.discardOld(unwanted)
}

// outdated reports whether retention may have removed records of a chunk since it was read. Only the
// shard's leader decides that, so the caller reads again instead of dropping records.
func (f *Feed) outdated(c *Chunk, nowMs int64) bool {
	return c.aged(nowMs) && len(c.records) > 0 && c.records[0].ArrivedMs < f.meta.HorizonMs(nowMs)
}

func (f *Feed) spawn(task func()) { f.source.Broker.Cluster().Go(supervise.Func(f.ctx, task)) }

// update runs change under the lock unless the feed is closed, and then starts what has become possible.
func (f *Feed) update(change func()) {
	defer f.wake()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ctx.Err() == nil {
		change()
		f.schedule()
	}
}

// after calls update after a pause.
func (f *Feed) after(pause time.Duration, change func()) {
	time.AfterFunc(pause, supervise.Func(f.ctx, func() { f.update(change) }))
}

// reader makes one read of a shard at a time, and backs off after those that bring no progress.
type reader struct {
	active  bool // reading or backing off
	began   time.Time
	backoff time.Duration
	err     error
}

func (r *reader) stalled() bool { return r.active && (r.backoff > 0 || time.Since(r.began) > slowRead) }

// start runs read in the background if the budget allows it. It then calls done under the lock, with
// nil if the read made no progress, and ready when the reader can be used again.
func (f *Feed) start(r *reader, read func(context.Context) (*Chunk, error), done func(*Chunk), ready func()) bool {
	end, ok := f.reserveRead()
	if !ok {
		return false
	}
	r.active, r.began, f.reading = true, time.Now(), append(f.reading, r)
	release := func() {
		r.active = false
		ready()
	}
	f.spawn(func() {
		ctx, cancel := context.WithTimeout(f.ctx, readTimeout)
		defer cancel()
		var c *Chunk
		err := supervise.Call(ctx, func() (err error) {
			c, err = read(ctx)
			return err
		})
		keep := end()
		f.update(func() {
			f.reading = slices.DeleteFunc(f.reading, func(other *reader) bool { return other == r })
			if r.err = err; err != nil || !keep || c.next <= c.from && !c.ended {
				r.backoff = min(max(2*r.backoff, minBackoff), maxBackoff)
				done(nil)
				f.after(r.backoff, release)
				return
			}
			r.backoff = 0
			done(c)
			release()
		})
	})
	return true
}
