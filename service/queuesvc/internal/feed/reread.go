package feed

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Limits of the reads for redelivery, per queue.
const (
	rereadBytes = 64 << 10
	maxRereads  = 16 // counts all reads in progress that have not stalled
	maxOld      = 64 // chunks
	maxOldBytes = 4 << 20
)

// Stalled reports whether Reread should not be expected to return a shard's records soon.
func (f *Feed) Stalled(index uint32) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.shards[index]
	return s == nil || s.again.stalled()
}

// Reread returns a chunk that covers a record which was delivered before. If it has none, it returns
// nil and starts a read when it can. A caller that only prepares for later passes use as false.
func (f *Feed) Reread(index uint32, at stream.Position, use bool) *Chunk {
	f.mu.Lock()
	defer f.mu.Unlock()
	nowMs := f.source.nowMs()
	for _, c := range f.old {
		if c.shard == index && c.Covers(at) && !f.outdated(c, nowMs) {
			c.used = c.used || use
			return c
		}
	}
	s := f.shards[index]
	if s == nil || s.again.active || !f.mayReread(s) || !f.makeRoom(nowMs) {
		return nil
	}
	sh, _ := f.meta.Shard(index)
	read := func(ctx context.Context) (*Chunk, error) { return f.source.reread(ctx, sh, at) }
	f.start(&s.again, read, func(c *Chunk) {
		if c != nil {
			f.old = append(f.old, c)
			f.budget.used.Add(c.bytes)
		}
	}, func() {})
	return nil
}

// mayReread keeps failing shards from occupying the reads and the memory that healthy ones need.
func (f *Feed) mayReread(s *shard) bool {
	stalled := 0
	for _, r := range f.reading {
		if r.stalled() {
			stalled++
		}
	}
	return len(f.reading)-stalled < maxRereads && (s.again.err == nil || stalled < maxRereads/2)
}

// makeRoom evicts old chunks until there is room for another. It spares those that have just been
// read, or reads could displace each other without ever delivering a record.
func (f *Feed) makeRoom(nowMs int64) bool {
	chunks, bytes := len(f.old), int64(0)
	for _, c := range f.old {
		bytes += c.bytes
	}
	room := func() bool { return chunks < maxOld && bytes < maxOldBytes }
	f.discardOld(func(c *Chunk) bool {
		if room() || !c.used && !c.aged(nowMs) {
			return false
		}
		chunks, bytes = chunks-1, bytes-c.bytes
		return true
	})
	return room()
}

func (f *Feed) discardOld(unwanted func(*Chunk) bool) {
	f.old = slices.DeleteFunc(f.old, func(c *Chunk) bool {
		if !unwanted(c) {
			return false
		}
		f.budget.used.Add(-c.bytes)
		return true
	})
}

// reread reads from a position that once had a record. If the shard ends before it, either the replica
// is behind, or the stream was restored from a moment before the queue's state. Only in the second
// case has the group passed the position, and the chunk then shows that the record is gone.
func (s Source) reread(ctx context.Context, sh *metadata.Shard, at stream.Position) (*Chunk, error) {
	c, err := s.read(ctx, sh.ID.Index, at, rereadBytes)
	if err != nil || c.next > at {
		return c, err
	}
	c.ended = false
	c.next, err = s.emptyUntil(ctx, sh, at)
	return c, err
}
