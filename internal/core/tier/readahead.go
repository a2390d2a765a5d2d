package tier

import "github.com/runnel-io/runnel/stream"

// Reading ahead never waits: it takes only the memory and the requests that are free, and leaves some
// of both to readers that wait. Each read plans for its own sequence before it waits for its pages.

const (
	// aheadFactor is how many times what it has consumed a sequence may read ahead. A single read
	// therefore downloads only its own pages.
	aheadFactor = 4
	// maxFollowing limits how many objects beyond the current one a sequence reads ahead.
	maxFollowing = 8
)

// A stretch is chunks that may be read ahead.
type stretch struct {
	span

	skip []bool // by chunk, for a sweep: it has been read already
}

// A lookahead is the plan of one read. The zero value reads nothing ahead.
type lookahead struct {
	stretch // of the read's object; it includes the read's own pages

	sequence *sequence
	window   int64 // how far beyond the read to download
	left     int64 // what the sequence has yet to read of the object after this read
	follow   bool  // start requests beside the read's own
}

// plan assigns a read of the chunks s to a sequence. end is where the matching chunks end. It returns the
// part of s to read now.
func (c *Client) plan(object *entry, q Query, s span, end int) (span, lookahead) {
	if q.MaxRecords <= 1 { // a seek
		return s, lookahead{}
	}
	own, wanted, rangeBytes := s.with(s.shard(q.Shard.Index)), s.bytes(), c.cache.rangeBytes()
	c.mu.Lock()
	defer c.mu.Unlock()
	first := c.cache.entries[cacheKey{s.ref, s.pageOf(s.from).from}]
	s, late := c.ready(s)
	a := lookahead{stretch: stretch{span: s.with(s.from, end).wholePages()}, left: s.with(s.to, end).bytes(), follow: true}
	key := sequenceKey{shard: q.Shard}
	crowded := object.visits.visit(s, own, first != nil) || first != nil && first.unread && first.request.sequence.key.sweep
	if crowded && own.bytes() < rangeBytes {
		key = sequenceKey{shard: stream.ShardID{Stream: q.Shard.Stream}, sweep: true}
		a.stretch = stretch{s.with(0, len(s.chunks)), object.visits.read}
		a.left = a.bytes() - object.visits.bytes
		a.follow = first != nil // a read that misses may be far from the others, so it only widens its own request
	}
	a.sequence = c.sequenceOf(key, q.From)
	if key.sweep { // it began with the reads by which it was recognized
		a.sequence.consumed = max(a.sequence.consumed, sweepShards*wanted)
	}
	if late {
		a.sequence.distance = min(a.sequence.distance+rangeBytes, c.cache.capacity)
	}
	a.window = min(a.sequence.distance, c.allowance(a.sequence))
	if !key.sweep && a.window < min(wanted, c.worthwhile()) {
		a.window = 0 // the next read would need a request of its own anyway
	}
	return s, a
}

// worthwhile returns the size from which a read or a request counts as full.
func (c *Client) worthwhile() int64 { return c.cache.rangeBytes() / 4 * 3 }

// ready shortens a large read to the pages that have arrived, so that the reader works on those while the
// others load. late reports that it must wait for a page that is being read ahead. c.mu must be held.
func (c *Client) ready(s span) (_ span, late bool) {
	for i := s.pageOf(s.from).from; i < s.to; i = s.pageOf(i).to {
		e := c.cache.entries[cacheKey{s.ref, i}]
		if e != nil && !e.loading() {
			continue
		}
		if before := s.with(s.from, i); before.bytes() > c.worthwhile() {
			return before, late
		}
		if e == nil {
			break
		}
		late = late || e.unread
	}
	return s, late
}

// allowance returns how many unread bytes a sequence may have. c.mu must be held.
func (c *Client) allowance(s *sequence) int64 {
	if s.ended {
		return 0
	}
	return min(aheadFactor*s.consumed, c.cache.share(s))
}

// room returns how much more a sequence may read ahead now. c.mu must be held.
func (c *Client) room(s *sequence) int64 {
	return min(c.allowance(s)-s.aheadBytes, c.cache.aheadRoom())
}

// absent reports whether the page that begins at a chunk is worth downloading. c.mu must be held.
func (c *Client) absent(s stretch, i int) bool {
	return (s.skip == nil || !s.skip[i]) && c.cache.entries[cacheKey{s.ref, i}] == nil
}

// absentRun returns where the absent pages at the start of s end, and their size. It stops once they
// reach target, and before they exceed room. c.mu must be held.
func (c *Client) absentRun(s stretch, target, room int64) (to int, bytes int64) {
	for to = s.from; to < s.to && bytes < target && c.absent(s, to); {
		p := s.pageOf(to)
		if bytes+p.cacheBytes() > room {
			break
		}
		to, bytes = p.to, bytes+p.cacheBytes()
	}
	return to, bytes
}

// widen extends a short request for the pages s by those around them, and raises its weight to match.
// c.mu must be held.
func (c *Client) widen(r *request, s span, a lookahead) span {
	if a.window == 0 {
		return s
	}
	room := min(c.cache.rangeBytes()-s.bytes(), a.window, c.room(a.sequence))
	wide, before := s, int64(0)
	// A sweep is only roughly in order, and a gap before s would take several short requests.
	for wide.from > a.from {
		p := s.pageOf(wide.from - 1)
		if before+p.cacheBytes() > room/2 || !c.absent(a.stretch, p.from) {
			break
		}
		wide.from, before = p.from, before+p.cacheBytes()
	}
	var after int64
	wide.to, after = c.absentRun(stretch{s.with(s.to, a.to), a.skip}, room, room-before)
	if more := c.weight(s.bytes()+before+after) - r.weight; more > 0 {
		if !c.downloads.TryAcquire(more) {
			return s
		}
		r.weight += more
	}
	r.sequence = a.sequence
	return wide
}

// readAhead starts requests for what follows a read of s, in this object and the next ones.
func (c *Client) readAhead(q Query, s span, a lookahead) {
	if a.window == 0 || !a.follow {
		return
	}
	// A window can hold thousands of small pages, so only a read that crosses a step searches it.
	s = s.wholePages()
	step := min(a.window, c.cache.rangeBytes())/4 + 1
	if s.to < a.to && s.chunks[s.from].offset/step == s.chunks[s.to-1].end()/step {
		return
	}
	// An index must arrive before its pages can be requested, so indexes are read twice as far ahead.
	var following []Ref
	if a.left < 2*a.window && q.Following != nil {
		following = q.Following.Objects(maxFollowing)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// Pages are requested in the order in which they are needed. A sweep can end anywhere in an object.
	open, distance := c.fill(a.sequence, stretch{s.with(s.to, a.to), a.skip}, a.window) || a.sequence.key.sweep, a.left
	for _, ref := range following {
		if distance >= 2*a.window {
			return
		}
		next, loaded := c.nextStretch(a.sequence, ref, q)
		if !loaded { // expect as much as the current object has
			open, next.span = false, a.span
		}
		open = open && c.fill(a.sequence, next, a.window-distance)
		distance += next.bytes() + int64(ref.IndexBytes)
	}
}

// nextStretch returns what a sequence will read of a later object. If the index is not loaded, it returns
// false and tries to request it. c.mu must be held.
func (c *Client) nextStretch(s *sequence, ref Ref, q Query) (_ stretch, loaded bool) {
	e := c.cache.entries[cacheKey{ref, indexPart}]
	if e == nil && !s.ended && ref.indexLoadBytes()+entryOverhead <= c.cache.aheadRoom() {
		if r := c.tryRequest(s, ref, ref.indexLoadBytes()); r != nil {
			c.beginIndex(r)
		}
	}
	if e == nil || e.loading() {
		return stretch{}, false
	}
	all := span{index: e.index, ref: ref, to: len(e.index.chunks)}
	if s.key.sweep {
		return stretch{all, e.visits.read}, true
	}
	return stretch{span: all.with(all.shard(q.Shard.Index)).wholePages()}, true
}

// fill requests the absent pages in the first window bytes of s, and reports whether it has reached the
// end of s. c.mu must be held.
func (c *Client) fill(seq *sequence, s stretch, window int64) bool {
	rangeBytes := c.cache.rangeBytes()
	least := min(window/4*3, rangeBytes)
	for start := s.from; s.from < s.to; {
		room := c.room(seq)
		if seq.key.sweep {
			room -= rangeBytes // for widen
		}
		if room = min(room, window-s.with(start, s.from).bytes()); room <= 0 {
			return false
		}
		if !c.absent(s, s.from) {
			s.from = s.pageOf(s.from).to
			continue
		}
		target := rangeBytes
		if min(room, s.bytes()) < rangeBytes/2*3 { // leave no short remainder
			target = room
		}
		to, bytes := c.absentRun(s, target, room)
		if bytes == 0 || room < least && to < s.to && c.absent(s, to) {
			return false // a later read can make a larger request
		}
		r := c.tryRequest(seq, s.ref, bytes)
		if r == nil {
			return false
		}
		c.beginPages(r, s.with(s.from, to), span{})
		s.from = to
	}
	return true
}

// tryRequest returns a request that reads ahead, or nil if it would have to wait or would leave too
// little for the requests that readers wait for. c.mu must be held.
func (c *Client) tryRequest(s *sequence, ref Ref, bytes int64) *request {
	weight := c.weight(bytes)
	if c.aheadWeight+weight > c.downloadLimit()-c.cache.maxSpan() || !c.downloads.TryAcquire(weight) {
		return nil
	}
	return &request{ref: ref, weight: weight, sequence: s}
}
