package feed

import (
	"slices"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	// maxAheadBytes is how much one queue reads ahead.
	maxAheadBytes = 4 << 20
	// A shard's reads grow while consumers keep up with them, so memory follows the rate of delivery
	// and not the backlog.
	minReadBytes, maxReadBytes = 16 << 10, 512 << 10
	growWithin, shrinkAfter    = 100 * time.Millisecond, time.Second
	readsPerGroup              = 4
)

// shard is the read-ahead of one shard.
type shard struct {
	index         uint32
	group         *group          // of its head
	next          stream.Position // of the next read
	unreadSinceMs int64           // no record from next on arrived earlier
	probed        bool            // noteIdle has had it read

	behind bool // there is something to read at next; otherwise the group's poll watches the shard
	ended  bool
	queued bool // in group.hungry

	buffer    []*Chunk
	lowWater  int // the next read starts when this many records are left
	readBytes int

	ahead, again reader // for new records, and for redelivery
}

// ReadAhead makes the feed read new records.
func (f *Feed) ReadAhead() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.started {
		for _, g := range f.groups {
			f.spawn(func() { f.watch(g) })
		}
	}
	f.started, f.paused = true, false
	f.schedule()
}

// Take offers new records to accept until it returns false or none is left. Each shard's records come
// in order, and shards take turns from call to call. accept must not call the feed.
func (f *Feed) Take(accept func(*Record) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.schedule()
	nowMs := f.source.nowMs()
	for len(f.turns) > 0 {
		s := f.turns[0]
		if f.outdated(s.buffer[0], nowMs) {
			f.rewind(s)
		} else if f.takeFrom(s, accept) == 0 {
			return
		}
		f.turns = f.turns[1:]
		if f.enqueue(s); len(s.buffer) > 0 {
			f.turns = append(f.turns, s)
			return
		}
	}
}

func (f *Feed) takeFrom(s *shard, accept func(*Record) bool) (taken int) {
	for len(s.buffer) > 0 {
		c := s.buffer[0]
		for ; len(c.records) > 0; c.records = c.records[1:] {
			if !accept(&c.records[0]) {
				return taken
			}
			taken++
		}
		f.holdAhead(-c.bytes)
		s.buffer = slices.Delete(s.buffer, 0, 1)
	}
	return taken
}

func (f *Feed) holdAhead(bytes int64) {
	f.aheadBytes += bytes
	f.budget.used.Add(bytes)
}

// rewind empties a shard's buffer, so that its records are read again.
func (f *Feed) rewind(s *shard) {
	s.next, s.behind, s.ended = s.buffer[0].records[0].Sequence.Position, true, false
	for _, c := range s.buffer {
		f.holdAhead(-c.bytes)
	}
	s.buffer, s.readBytes, s.unreadSinceMs = nil, minReadBytes, 0
	f.enqueue(s)
}

// enqueue lines a shard up for a read if it needs one.
func (f *Feed) enqueue(s *shard) {
	low := len(s.buffer) == 0 || len(s.buffer) == 1 && len(s.buffer[0].records) <= s.lowWater
	if low && s.behind && !s.ended && !s.queued && !s.ahead.active {
		s.queued, s.group.hungry = true, append(s.group.hungry, s)
	}
}

// schedule starts reads, taking the groups in turn.
func (f *Feed) schedule() {
	for skipped := 0; skipped < len(f.groups) && !f.paused && f.aheadBytes < maxAheadBytes; {
		g := f.groups[f.nextGroup]
		// Failing shards share one read, so that they leave the others to healthy shards.
		i := slices.IndexFunc(g.hungry, func(s *shard) bool { return s.ahead.err == nil || !g.retrying })
		switch {
		case i < 0 || g.reads >= readsPerGroup:
			skipped++
		case f.readNext(g.hungry[i]):
			g.hungry, skipped = slices.Delete(g.hungry, i, i+1), 0
		default:
			return
		}
		f.nextGroup = (f.nextGroup + 1) % len(f.groups)
	}
}

func (f *Feed) readNext(s *shard) bool {
	g, from, size, retry := s.group, s.next, f.readSize(s), s.ahead.err != nil
	read := f.newRecords(s, size)
	done := func(c *Chunk) {
		g.reads--
		g.retrying = g.retrying && !retry
		f.aheadBytes -= int64(size)
		if s.next == from && !s.ended { // it was neither rewound nor removed meanwhile
			f.store(s, c)
		}
	}
	ready := func() {
		f.enqueue(s)
		g.readEnded(s)
	}
	if !f.start(&s.ahead, read, done, ready) {
		return false
	}
	g.reads++
	g.retrying = g.retrying || retry
	f.aheadBytes += int64(size)
	s.queued, s.readBytes = false, size
	return true
}

func (f *Feed) readSize(s *shard) int {
	size := s.readBytes
	switch since := time.Since(s.ahead.began); {
	case since < growWithin && s.ahead.backoff == 0:
		size *= 2
	case since > shrinkAfter:
		size /= 2
	}
	return max(minReadBytes, min(size, maxReadBytes, maxAheadBytes/2/(len(f.turns)+len(f.reading)+1)))
}

// store buffers the result of a read, which is nil if it made no progress.
func (f *Feed) store(s *shard, c *Chunk) {
	if c == nil {
		s.behind = s.ahead.err != nil
		return
	}
	s.next, s.behind, s.ended = c.next, c.more, c.ended
	f.noteRead(s, c)
	if len(c.records) == 0 {
		return
	}
	if len(s.buffer) == 0 {
		f.turns = append(f.turns, s)
	}
	s.buffer, s.lowWater = append(s.buffer, c), len(c.records)/2
	if !c.more {
		s.lowWater = len(c.records)
	}
	f.holdAhead(c.bytes)
}
