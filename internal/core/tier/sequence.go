package tier

import (
	"slices"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	// idleTimeout ends a sequence that has had no read. A client that polls does not say when it leaves.
	idleTimeout = 10 * time.Second
	// maxSequences limits the sequences of one shard.
	maxSequences = 16

	// A read is part of a sweep if sweepShards shards of its object have been read, and a chunk of
	// another shard within sweepChunks of its own.
	sweepShards, sweepChunks = 4, 32
)

// A sequence is a series of reads for which the Client reads ahead. It is one of two kinds:
//
//   - The reads of one shard, each of which continues the one before.
//   - A sweep: the reads of a stream's many shards, each of which has too little in an object to fill a
//     request. Readers pass through the shards roughly in order, so requests cover neighbouring shards.
//
// Client.mu guards it.
type sequence struct {
	key        sequenceKey
	from, next stream.Position // the next read of a shard begins between these, inclusive
	object     Ref             // of the last read

	consumed   int64 // the bytes that its reads have used
	distance   int64 // how far to read ahead if memory allows; it grows whenever a reader has to wait
	aheadBytes int64 // of its unread entries
	requests   []*request

	idle  *time.Timer
	ended bool
}

type sequenceKey struct {
	shard stream.ShardID // Index is 0 for a sweep
	sweep bool
}

// visits records which chunks of an object have been read, to recognize a sweep and to keep it from
// downloading those chunks again.
type visits struct {
	read   []bool // by chunk
	bytes  int64  // of the chunks that have been read
	shards int
}

// visit records a read of the chunks s of a shard that has the chunks own. It reports whether the
// shard's neighbours are being read too.
func (v *visits) visit(s, own span, cached bool) (crowded bool) {
	if s.from == own.from && v.read[s.from] && !cached { // another pass over the object begins
		clear(v.read)
		v.bytes, v.shards = 0, 0
	}
	if !slices.Contains(v.read[own.from:own.to], true) {
		v.shards++
	}
	for i := s.from; i < s.to; i++ {
		if !v.read[i] {
			v.read[i], v.bytes = true, v.bytes+int64(s.chunks[i].bytes)
		}
	}
	return v.shards >= sweepShards && (slices.Contains(v.read[max(0, own.from-sweepChunks):own.from], true) ||
		slices.Contains(v.read[own.to:min(own.to+sweepChunks, len(v.read))], true))
}

// sequenceOf returns the sequence that a read from a position continues, or a new one. c.mu must be held.
func (c *Client) sequenceOf(key sequenceKey, from stream.Position) *sequence {
	for _, s := range c.sequences[key] {
		if key.sweep || s.from <= from && from <= s.next {
			s.idle.Reset(idleTimeout)
			return s
		}
	}
	if all := c.sequences[key]; len(all) == maxSequences {
		c.end(all[len(all)-1]) // the older ones have been continued, or will time out first
	}
	s := &sequence{key: key, from: from, next: from, distance: 2 * c.cache.rangeBytes()}
	s.idle = time.AfterFunc(idleTimeout, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.end(s)
	})
	c.sequences[key] = append(c.sequences[key], s)
	return s
}

func (s *sequence) add(r *request) {
	r.consumed = s.consumed
	s.requests = append(s.requests, r)
}

// advance records the outcome of a read that is part of s.
func (c *Client) advance(s *sequence, ref Ref, q Query, res Result, unfinished []*entry) {
	var bytes int64
	for _, b := range res.Blocks {
		if b.Header().First >= q.From { // an earlier read has counted the block otherwise
			bytes += int64(len(b.Encoded()))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range unfinished {
		e.wanted = true
	}
	if !s.key.sweep {
		if s.object != ref && s.consumed > 0 { // most of what the reader of a quiet shard needs
			bytes += int64(ref.IndexBytes)
		}
		if s.object, s.from = ref, q.From; len(res.Blocks) > 0 {
			s.next = res.Blocks[len(res.Blocks)-1].Last() + 1
		}
		if !res.More {
			s.next = max(s.next, q.End)
		}
	}
	s.consumed += bytes
	// A sweep leaves the pages of shards that have no reader. They keep their room for a while, which
	// limits such waste to a quarter of what is consumed.
	for len(s.requests) > 0 && (s.requests[0].unread == 0 || s.consumed-s.requests[0].consumed > 4*c.cache.aheadLimit()) {
		c.cache.abandon(s.requests[0])
		s.requests[0], s.requests = nil, s.requests[1:]
	}
}

// end abandons what has been read ahead for a sequence, and forgets it. c.mu must be held.
func (c *Client) end(s *sequence) {
	s.idle.Stop()
	for _, r := range s.requests {
		c.cache.abandon(r)
	}
	s.requests, s.ended = nil, true
	if rest := slices.DeleteFunc(c.sequences[s.key], func(other *sequence) bool { return other == s }); len(rest) > 0 {
		c.sequences[s.key] = rest
	} else {
		delete(c.sequences, s.key)
	}
}
