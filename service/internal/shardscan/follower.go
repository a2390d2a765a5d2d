package shardscan

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// A shard's buffer holds at least one block, so many shards can exceed the Follower's size. Beyond
	// this factor, the newest buffers are dropped and read again later.
	maxBufferFactor = 8
	concurrentReads = 16

	// An election is not worth reporting, so temporary errors are retried for outageTimeout.
	outageTimeout = 10 * time.Second
	retryPause    = 20 * time.Millisecond
)

// followed is a shard whose parents have been read to their ends.
type followed struct {
	id    stream.ShardID
	group uint32 // of its head, which changes when the shard moves
	info  stream.ShardInfo

	buffer   []stream.ReadBlock
	next     stream.Position // after the buffer; 0 before the first read
	boundMs  int64           // no record from next on arrives earlier
	readable bool            // a read from next may return something
	ended    bool            // nothing follows the buffer
}

func (s *followed) place() broker.Place { return broker.Place{Shard: s.id, Next: s.next} }

// headMs returns the least arrival time that the shard's next record can have.
func (s *followed) headMs() int64 {
	if len(s.buffer) > 0 {
		return s.buffer[0].Block.Header().ArrivedMs
	}
	return s.boundMs
}

func (s *followed) backlogged() bool { return len(s.buffer) > 0 || s.readable || s.ended }

func compareShards(a, b *followed) int {
	return cmp.Or(cmp.Compare(a.headMs(), b.headMs()), cmp.Compare(a.id.Index, b.id.Index))
}

// Offsets is a position in all shards of a stream. SQL checkpoints store it as JSON.
type Offsets struct {
	// Stream is the stream that Next refers to. One that is created again has another ID.
	Stream stream.StreamID `json:"stream,omitempty"`
	// SinceMs excludes the records that arrived earlier.
	SinceMs int64 `json:"sinceMs,omitempty"`
	// ReadMs is about the arrival time up to which records are consumed, or 0 if that is unknown.
	ReadMs int64 `json:"readMs,omitempty"`
	// Next is the position after the last record consumed, for each shard that had one.
	Next map[uint32]stream.Position `json:"next,omitempty"`
}

// Clone returns a deep copy whose Next is not nil.
func (o Offsets) Clone() Offsets {
	next := make(map[uint32]stream.Position, len(o.Next))
	maps.Copy(next, o.Next)
	o.Next = next
	return o
}

// Follower merges the shards of a stream as they grow, parents before their children, into records of
// type R. It holds no goroutine between calls, and is not safe for concurrent use.
//
// An ordered Follower returns records by (arrival time, shard, position), whenever and however often
// it runs. It holds a record back until every other shard has a later record or a later watermark.
// A child sorts after its parents, because it has a greater index and no earlier arrival times.
// Moves do not affect the order: a group gives no watermark for a shard that has left it, and the shard's
// later records arrive after every watermark that it gave before.
type Follower[R any] struct {
	Broker *broker.Broker
	Now    func() time.Time
	// Lookup finds the stream in this node's metadata. If it has a new ID, reading starts over.
	Lookup func() (*metadata.Stream, error)
	// Convert makes a record. The data is shared with other readers and must not be modified.
	Convert     func(stream.Record, stream.Stamp) R
	Ordered     bool
	BufferBytes int    // read ahead in all shards together
	OnWait      func() // called before each wait; may be nil
	// Offsets is advanced by the caller, which must have consumed one Read before the next.
	Offsets Offsets

	stream   *metadata.Stream // from which shards was derived
	shards   []*followed
	finished map[uint32]bool
	records  []R       // of the last read
	activeAt time.Time // when records were last returned
}

// Read returns up to limit records, which are valid until the next call. It returns none once the
// watermark has reached untilMs, or if there are none at the deadline. A zero deadline never passes.
func (f *Follower[R]) Read(ctx context.Context, limit int, untilMs int64, deadline time.Time) ([]R, error) {
	var failingSince time.Time
	for ctx.Err() == nil {
		err := f.refresh(ctx)
		if err == nil {
			// An unordered Follower continues with the other shards while a group is unavailable.
			err = cmp.Or(f.poll(ctx, 0, 0, false), f.fetch(ctx))
			if f.records = f.merge(f.records[:0], limit); len(f.records) > 0 {
				f.activeAt = time.Now()
				return f.records, nil
			}
		}
		if err == nil && !f.canProceed() {
			if f.WatermarkMs() >= untilMs || !deadline.IsZero() && !time.Now().Before(deadline) {
				return nil, nil
			}
			if f.OnWait != nil {
				f.OnWait()
			}
			err = f.wait(ctx, untilMs, deadline)
		}
		if err == nil {
			failingSince = time.Time{}
			continue
		}
		if failingSince.IsZero() {
			failingSince = time.Now()
		}
		if ctx.Err() == nil && (!stream.CodeOf(err).Retryable() || time.Since(failingSince) > outageTimeout) {
			return nil, err
		}
		retry.Sleep(ctx, retryPause)
	}
	return nil, ctx.Err()
}

// canProceed reports whether some shard must be fetched or replaced by its children.
func (f *Follower[R]) canProceed() bool {
	due := func(s *followed) bool { return len(s.buffer) == 0 && (s.readable || s.ended) }
	if f.Ordered {
		return due(slices.MinFunc(f.shards, compareShards))
	}
	return slices.ContainsFunc(f.shards, due)
}

// WatermarkMs returns the least arrival time that a record not yet returned can have.
func (f *Follower[R]) WatermarkMs() int64 {
	if len(f.shards) == 0 {
		return 0
	}
	return slices.MinFunc(f.shards, compareShards).headMs()
}

// Backlogged reports whether more records may be waiting.
func (f *Follower[R]) Backlogged() bool { return slices.ContainsFunc(f.shards, (*followed).backlogged) }

// Stream returns the metadata of the stream that the last Read has read, or nil.
func (f *Follower[R]) Stream() *metadata.Stream { return f.stream }

// refresh derives the shards to read from the shard map, if that changed or a shard has ended.
func (f *Follower[R]) refresh(ctx context.Context) error {
	drained := func(s *followed) bool { return s.ended && len(s.buffer) == 0 }
	if s, err := f.Lookup(); err == nil && s == f.stream && !slices.ContainsFunc(f.shards, drained) {
		return nil
	}
	// A stale map could lack the children of an ended shard, or shards that the offsets name.
	if err := f.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	s, err := f.Lookup()
	if err != nil {
		return err
	}
	if s.ID != f.Offsets.Stream {
		f.Offsets.Stream, f.shards, f.finished = s.ID, nil, nil
		clear(f.Offsets.Next)
	}
	if f.finished == nil {
		f.finished = map[uint32]bool{}
	}
	known := make(map[uint32]*followed, len(f.shards))
	for _, sh := range f.shards {
		known[sh.id.Index], f.finished[sh.id.Index] = sh, drained(sh)
	}
	expired := func(index uint32) bool { _, ok := s.Shard(index); return !ok }
	maps.DeleteFunc(f.Offsets.Next, func(index uint32, _ stream.Position) bool { return expired(index) })
	maps.DeleteFunc(f.finished, func(index uint32, _ bool) bool { return expired(index) })
	done := func(index int64) bool { return index < 0 || f.finished[uint32(index)] || expired(uint32(index)) }
	f.stream, f.shards = s, nil
	for sh := range Readable(s) {
		if index := sh.ID.Index; !f.finished[index] && done(sh.Parent) && done(sh.Adjacent) {
			one := cmp.Or(known[index], &followed{id: sh.ID, next: f.Offsets.Next[index]})
			one.group = sh.Group
			f.shards = append(f.shards, one)
		}
	}
	return nil
}

// fetch fills the empty buffers of readable shards, the oldest first.
func (f *Follower[R]) fetch(ctx context.Context) error {
	slices.SortFunc(f.shards, compareShards)
	var reads errgroup.Group
	var buffered, started int
	for _, s := range f.shards {
		switch {
		case len(s.buffer) > 0 && buffered > maxBufferFactor*f.BufferBytes:
			s.next, s.boundMs = s.buffer[0].First, s.headMs()
			s.buffer, s.readable, s.ended = nil, true, false
		case len(s.buffer) > 0:
			for _, b := range s.buffer {
				buffered += int(b.Block.Header().Bytes)
			}
		case s.readable && started < concurrentReads && buffered <= maxBufferFactor/2*f.BufferBytes:
			started++
			reads.Go(supervise.ErrFunc(ctx, func() error { return f.fetchShard(ctx, s) }))
		}
	}
	return reads.Wait()
}

func (f *Follower[R]) fetchShard(ctx context.Context, s *followed) error {
	p, err := f.Broker.ReadShard(ctx, s.place(), f.Offsets.SinceMs, max(f.BufferBytes/len(f.shards), 1))
	if stream.CodeOf(err) == stream.CodeNotFound {
		if sh, _ := f.stream.Shard(s.id.Index); sh.Phase == metadata.Closed {
			s.readable, s.ended = false, true // it has expired
			return nil
		}
	}
	if err != nil {
		return err
	}
	if p.Next == s.next && !p.Ended {
		retry.Sleep(ctx, retryPause) // the shard has closed or left its group, but the map does not show that yet
	}
	s.info, s.buffer, s.next, s.boundMs = p.Shard, p.Blocks, p.Next, max(s.boundMs, p.ArrivedMs)
	s.readable, s.ended = p.MillisBehind > 0 && !p.Ended, p.Ended
	return nil
}

// merge moves buffered records to dst, the oldest first.
func (f *Follower[R]) merge(dst []R, limit int) []R {
	slices.SortFunc(f.shards, compareShards)
	for queue, bytes := f.shards, 0; len(queue) > 0 && len(dst) < limit && bytes < f.BufferBytes/2; {
		s := queue[0]
		if len(s.buffer) == 0 {
			if f.Ordered {
				break
			}
			queue = queue[1:]
			continue
		}
		block := &s.buffer[0]
		for stamp, record := range (stream.SubscriptionEvent{Shard: s.info, Blocks: s.buffer[:1]}).Records() {
			dst, bytes = append(dst, f.Convert(record, stamp)), bytes+record.Size()
			if block.First = stamp.Sequence.Position + 1; len(dst) == limit {
				break
			}
		}
		if block.First > block.Last {
			*block, s.buffer = stream.ReadBlock{}, s.buffer[1:]
			at, _ := slices.BinarySearchFunc(queue[1:], s, compareShards)
			copy(queue, queue[1:at+1])
			queue[at] = s
		}
	}
	return dst
}
