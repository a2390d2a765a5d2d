package feed

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service/internal/shardscan"
)

const (
	pollWait  = 10 * time.Second
	pollRetry = 100 * time.Millisecond
	// pollDelay is how long a poll is put off for reads in progress, whose shards it could then include.
	pollDelay = 3 * time.Millisecond
)

// group is the shards of one Raft group. A single call to its leader watches all that are caught up.
type group struct {
	id       uint32
	shards   []*shard
	hungry   []*shard // waiting for a read
	reads    int
	retrying bool // one of the reads is of a failing shard

	polled    bool               // a poll has returned
	interrupt context.CancelFunc // ends the current poll, so that the next includes more shards
	quiet     wake.Signal        // signalled when the last read ends
}

func (s *shard) watched() bool { return !s.behind && !s.ended && !s.ahead.active }

// readEnded is called on the group in which the read began. The shard may have moved since.
func (g *group) readEnded(s *shard) {
	if s.watched() {
		s.group.interrupt()
	}
	if g.reads == 0 {
		g.quiet.Notify()
	}
}

func (f *Feed) followShardMap(meta *metadata.Stream) {
	for {
		select {
		case <-meta.Superseded():
		case <-f.ctx.Done():
			return
		}
		var err error
		if meta, err = f.source.Metadata(); err != nil {
			return // the stream is gone, and so is the queue
		}
		f.update(func() { f.setShards(meta) })
	}
}

// setShards adds new shards, follows moved ones and removes expired ones. Queues promise no order, so
// children do not wait for their parents.
func (f *Feed) setShards(meta *metadata.Stream) {
	f.meta = meta
	for sh := range shardscan.Readable(meta) {
		if planted.On(planted.QueueSkipsClosed) && sh.Phase == metadata.Closed && f.cursors[sh.ID.Index] == 0 {
			continue
		}
		s := f.shards[sh.ID.Index]
		if s == nil {
			next, final := f.source.position(sh, f.cursors)
			if !final {
				continue // until the move has ended
			}
			s = &shard{index: sh.ID.Index, next: next}
			f.shards[s.index] = s
		}
		if s.group == nil || s.group.id != sh.Group {
			f.assign(s, f.group(sh.Group))
		}
	}
	f.discard(func(c *Chunk) bool { return Removed(meta, c.shard) })
	for _, g := range f.groups {
		g.hungry = slices.DeleteFunc(g.hungry, func(s *shard) bool { return Removed(meta, s.index) })
		g.shards = slices.DeleteFunc(g.shards, func(s *shard) bool {
			if !Removed(meta, s.index) {
				return false
			}
			s.ended = true
			delete(f.shards, s.index)
			return true
		})
	}
}

// assign makes a group responsible for watching and reading a shard.
func (f *Feed) assign(s *shard, g *group) {
	if old := s.group; old != nil {
		same := func(other *shard) bool { return other == s }
		old.shards, old.hungry = slices.DeleteFunc(old.shards, same), slices.DeleteFunc(old.hungry, same)
		old.interrupt()
		s.queued = false
		s.ahead.backoff = 0 // reads make no progress during a move
	}
	s.group, g.shards = g, append(g.shards, s)
	f.enqueue(s)
	g.interrupt()
}

func (f *Feed) group(id uint32) *group {
	if i := slices.IndexFunc(f.groups, func(g *group) bool { return g.id == id }); i >= 0 {
		return f.groups[i]
	}
	g := &group{id: id, interrupt: func() {}, quiet: wake.New()}
	if f.groups = append(f.groups, g); f.started {
		f.spawn(func() { f.watch(g) })
	}
	return g
}

// watch polls a group until the feed closes.
func (f *Feed) watch(g *group) {
	for f.ctx.Err() == nil {
		if pause := f.poll(g); pause > 0 {
			select {
			case <-g.quiet:
			case <-time.After(pause):
			case <-f.ctx.Done():
			}
		}
	}
}

// poll waits until shards that were caught up have new records, and returns how long to pause then.
func (f *Feed) poll(g *group) (pause time.Duration) {
	ctx, cancel := context.WithTimeout(f.ctx, 2*pollWait)
	defer cancel()
	req, watched := f.beginPoll(g, cancel)
	if len(watched) == 0 && req.WaitMs > 0 {
		<-ctx.Done()
		return 0
	}
	beganMs := f.source.nowMs()
	results, err := f.source.poll(ctx, req)
	if ctx.Err() != nil && len(results) == 0 {
		return 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	g.polled = true
	f.wake()
	if err != nil || f.ctx.Err() != nil {
		return pollRetry
	}
	readable := make(map[int]bool, len(results))
	for _, r := range results {
		s := watched[r.place]
		readable[r.place] = true
		if r.chunk != nil && s.watched() && s.next == r.chunk.from && s.caughtUpAt(beganMs) && f.keepsUp() {
			f.store(s, r.chunk)
		} else {
			s.behind = true
		}
		f.enqueue(s)
	}
	horizonMs := f.source.Broker.Caps().HorizonMs(f.meta, beganMs)
	for i, s := range watched {
		if !readable[i] && s.watched() && s.next == req.Places[i].Next {
			f.noteIdle(s, beganMs, horizonMs)
		}
	}
	if f.schedule(); g.reads == 0 {
		return 0
	}
	select {
	case <-g.quiet: // from earlier reads
	default:
	}
	return pollDelay
}

// keepsUp reports whether so little is buffered that a poll may bring records along.
func (f *Feed) keepsUp() bool {
	return !f.paused && f.aheadBytes < 2*pollBytes && f.budget.Used() < f.budget.capacity()
}

func (f *Feed) beginPoll(g *group, interrupt context.CancelFunc) (req pollRequest, watched []*shard) {
	f.mu.Lock()
	defer f.mu.Unlock()
	req.Group, g.interrupt = g.id, interrupt
	if g.polled {
		req.WaitMs = pollWait.Milliseconds()
		if f.keepsUp() {
			req.maxBytes = pollBytes
		}
	}
	for _, s := range g.shards {
		if s.watched() {
			watched = append(watched, s)
			req.Places = append(req.Places, broker.Place{Shard: f.source.shardID(s.index), Next: s.next})
		}
	}
	return req, watched
}
