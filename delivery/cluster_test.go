package delivery

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// memoryCluster is a Source with one stream, held to the contract of consumer groups.
type memoryCluster struct {
	t *testing.T

	mu      sync.Mutex
	shards  []*memoryShard
	members map[string]time.Time // until when each is waited for
	last    stream.Position
	readers int // that are open
}

type memoryShard struct {
	id      string
	records []Record
	closed  bool
	grown   chan struct{}
	watches []context.CancelFunc
	// expireAt is after how many records that are read the rest expires, 0: never.
	expireAt int

	owner    string
	epoch    uint64
	next     stream.Position
	note     []byte
	finished bool
}

func newMemoryCluster(t *testing.T, shards int) *memoryCluster {
	c := &memoryCluster{t: t, members: map[string]time.Time{}}
	for i := range shards {
		c.shards = append(c.shards, &memoryShard{id: stream.ShardName(uint32(i)), grown: make(chan struct{}), next: 1})
	}
	return c
}

// put stores a record in a shard. Positions are those of a group, and so have gaps.
func (c *memoryCluster) put(shard int, data string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.shards[shard]
	c.last += 1 + c.last%3
	s.records = append(s.records, Record{Data: []byte(data), ArrivedMs: time.Now().UnixMilli(), Sequence: stream.Sequence{Position: c.last}})
	s.wake()
}

func (c *memoryCluster) close(shard int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[shard].closed = true
	c.shards[shard].wake()
}

func (s *memoryShard) wake() {
	close(s.grown)
	s.grown = make(chan struct{})
	for _, wake := range s.watches {
		wake()
	}
	s.watches = nil
}

// expire drops the oldest records of a shard.
func (c *memoryCluster) expire(shard, records int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[shard].records = c.shards[shard].records[records:]
}

// delivered tells whether every checkpoint is behind the last record.
func (c *memoryCluster) delivered() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.shards {
		if n := len(s.records); n > 0 && s.next <= s.records[n-1].position() {
			return false
		}
	}
	return true
}

func (c *memoryCluster) Heartbeat(_ context.Context, _ string, h client.Heartbeat) (client.Leases, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.members[h.Member] = now.Add(h.Session)
	if h.Leave {
		delete(c.members, h.Member)
	}
	c.free(h, now)
	out := client.Leases{Next: h.Session / 3}
	if h.Leave {
		return out, nil
	}
	fair := (len(c.shards) + len(c.members) - 1) / len(c.members)
	for _, s := range c.shards {
		if s.finished || len(out.Leases) == fair || s.owner != "" && s.owner != h.Member {
			continue
		}
		if s.owner == "" {
			s.owner, s.epoch = h.Member, s.epoch+1
		}
		out.Leases = append(out.Leases, client.Lease{HeldLease: client.HeldLease{Shard: s.id, Epoch: s.epoch}, From: client.AtPosition(s.next), Note: s.note})
	}
	return out, nil
}

// free takes shards from members that are lost, and from the caller those that he does not
// hold any more.
func (c *memoryCluster) free(h client.Heartbeat, now time.Time) {
	for m, until := range c.members {
		if now.After(until) {
			delete(c.members, m)
		}
	}
	for _, s := range c.shards {
		_, lives := c.members[s.owner]
		if !lives || s.owner == h.Member && !slices.Contains(h.Held, client.HeldLease{Shard: s.id, Epoch: s.epoch}) {
			s.owner = ""
		}
	}
}

func (c *memoryCluster) Checkpoint(_ context.Context, _, _, member string, marks []client.ShardCheckpoint) ([]error, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := make([]error, len(marks))
	for i, m := range marks {
		s := c.shards[slices.IndexFunc(c.shards, func(s *memoryShard) bool { return s.id == m.Shard })]
		switch {
		case s.owner != member || s.epoch != m.Epoch:
			errs[i] = stream.Errorf(stream.CodeFenced, "the lease of %s has gone", s.id)
		case m.Next < s.next:
			c.t.Errorf("%s: the checkpoint goes back from %d to %d", s.id, s.next, m.Next)
		case len(m.Note) > 1024:
			c.t.Errorf("a note of %d bytes", len(m.Note))
		default:
			s.next, s.note, s.finished = m.Next, m.Note, m.Finished
		}
	}
	return errs, nil
}

func (c *memoryCluster) Subscribe(_ context.Context, _, shard string, from client.From) (Reader, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.shards {
		if s.id == shard {
			for next := stream.Position(0); next <= c.last+1; next++ {
				if from == client.AtPosition(next) {
					c.readers++
					return &memoryReader{c: c, s: s, next: next}, nil
				}
			}
		}
	}
	return nil, fmt.Errorf("shard %s has no place %v", shard, from)
}

func (c *memoryCluster) Watch(ctx context.Context, _, shard string, next stream.Position, f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.shards[slices.IndexFunc(c.shards, func(s *memoryShard) bool { return s.id == shard })]
	ctx, wake := context.WithCancel(ctx)
	context.AfterFunc(ctx, f)
	s.watches = append(s.watches, wake)
	if n := len(s.records); s.closed || n > 0 && s.records[n-1].position() >= next {
		wake()
	}
}

type memoryReader struct {
	c    *memoryCluster
	s    *memoryShard
	next stream.Position
	end  bool
}

func (r *memoryReader) Position() stream.Position { return r.next }

func (r *memoryReader) Close() {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.c.readers--
}

// Next returns a few records at once.
func (r *memoryReader) Next(ctx context.Context) ([]Record, bool, error) {
	for {
		r.c.mu.Lock()
		grown, closed := r.s.grown, r.s.closed
		i := slices.IndexFunc(r.s.records, func(rec Record) bool { return rec.position() >= r.next })
		var records []Record
		if i >= 0 {
			records = slices.Clone(r.s.records[i:min(i+3, len(r.s.records))])
			r.next = records[len(records)-1].position() + 1
			if r.s.expireAt > 0 && i+len(records) >= r.s.expireAt {
				r.s.records = nil
			}
		}
		r.c.mu.Unlock()
		switch {
		case r.end:
			return nil, false, io.EOF
		case len(records) > 0:
			return records, false, nil
		case closed:
			r.end = true
			return nil, true, nil
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return nil, false, ctx.Err()
		}
	}
}
