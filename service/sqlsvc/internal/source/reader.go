package source

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/domain/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

const (
	// DefaultBufferBytes is how much a reader reads ahead in all shards together.
	DefaultBufferBytes = 2 << 20
	// A shard's buffer holds at least one block, so many shards can exceed the reader's size. Beyond
	// this factor, the newest buffers are dropped and read again later.
	maxBufferFactor = 8
	concurrentReads = 16

	// An election is not worth reporting, so temporary errors are retried for outageTimeout.
	outageTimeout = 10 * time.Second
	retryPause    = 20 * time.Millisecond
)

// shard is a shard whose parents have been read to their ends.
type shard struct {
	id    stream.ShardID
	group uint32
	info  stream.ShardInfo

	buffer   []stream.ReadBlock
	next     stream.Position // after the buffer; 0 before the first read
	boundMs  int64           // no record from next on arrives earlier
	readable bool            // a read from next may return something
	ended    bool            // nothing follows the buffer
}

// headMs returns the least arrival time that the shard's next record can have.
func (s *shard) headMs() int64 {
	if len(s.buffer) > 0 {
		return s.buffer[0].Block.Header().ArrivedMs
	}
	return s.boundMs
}

func (s *shard) backlogged() bool { return len(s.buffer) > 0 || s.readable || s.ended }

func compareShards(a, b *shard) int {
	return cmp.Or(cmp.Compare(a.headMs(), b.headMs()), cmp.Compare(a.id.Index, b.id.Index))
}

// reader merges the shards of a stream, parents before their children.
//
// An ordered reader returns records by (arrival time, shard, position), whenever and however often
// it runs. It holds a record back until every other shard has a later record or a later watermark.
// A child sorts after its parents, because it has a greater index and no earlier arrival times.
type reader struct {
	env         Env
	from        app.Resource
	name        string // the full name of from
	ordered     bool
	bufferBytes int
	// upstream, if set, is the only data stream that may be read through a delivery stream.
	upstream  *string
	onHealthy func() // called before each wait; may be nil

	// cursor is advanced by the caller, which must have consumed one read before the next.
	cursor   Cursor
	stream   *metadata.Stream // from which shards was derived
	shards   []*shard
	finished map[uint32]bool
	records  []Record  // of the last read
	activeAt time.Time // when records were last returned
}

func newReader(env Env, from app.Resource, at Cursor, ordered bool) *reader {
	return &reader{env: env, from: from, name: from.FullName(env.Home), ordered: ordered, bufferBytes: DefaultBufferBytes, cursor: at.clone(), finished: map[uint32]bool{}}
}

// read returns up to limit records, which are valid until the next call. It returns none once the
// watermark has reached untilMs, or if there are none at the deadline. A zero deadline never passes.
func (r *reader) read(ctx context.Context, limit int, untilMs int64, deadline time.Time) ([]Record, error) {
	var failingSince time.Time
	for ctx.Err() == nil {
		err := r.refresh(ctx)
		if err == nil {
			// An unordered reader continues with the other shards while a group is unavailable.
			err = cmp.Or(r.poll(ctx, 0, 0, false), r.fetch(ctx))
			if r.records = r.merge(r.records[:0], limit); len(r.records) > 0 {
				r.activeAt = time.Now()
				return r.records, nil
			}
		}
		if err == nil && !r.canProceed() {
			if r.watermarkMs() >= untilMs || !deadline.IsZero() && !time.Now().Before(deadline) {
				return nil, nil
			}
			if r.onHealthy != nil {
				r.onHealthy()
			}
			err = r.wait(ctx, untilMs, deadline)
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
func (r *reader) canProceed() bool {
	due := func(s *shard) bool { return len(s.buffer) == 0 && (s.readable || s.ended) }
	if r.ordered {
		return due(slices.MinFunc(r.shards, compareShards))
	}
	return slices.ContainsFunc(r.shards, due)
}

// watermarkMs returns the least arrival time that a record not yet returned can have.
func (r *reader) watermarkMs() int64 {
	if len(r.shards) == 0 {
		return 0
	}
	return slices.MinFunc(r.shards, compareShards).headMs()
}

func (r *reader) backlogged() bool { return slices.ContainsFunc(r.shards, (*shard).backlogged) }

// lookup finds the stream in this node's metadata.
func (r *reader) lookup() (*metadata.Stream, error) {
	name := r.name
	if r.from.Kind == app.Delivery {
		d, err := r.env.Broker.LookupDelivery(name)
		if err != nil {
			return nil, err
		}
		if !d.OwnSource && r.upstream != nil && d.Source != *r.upstream {
			return nil, stream.Errorf(stream.CodeAccessDenied, "The source %s now reads another data stream than when access was checked. Update or restart the application.", r.from.ARN)
		}
		name = d.Source
	}
	s, ok := r.env.Broker.Cluster().Metadata().Stream(name)
	if !ok || s.Status == metadata.Creating || s.Status == metadata.Deleting {
		return nil, stream.Errorf(stream.CodeNotFound, "The source %s does not exist or is not active.", r.from.ARN)
	}
	return s, nil
}

// refresh derives the shards to read from the shard map, if that changed or a shard has ended.
func (r *reader) refresh(ctx context.Context) error {
	drained := func(s *shard) bool { return s.ended && len(s.buffer) == 0 }
	if s, err := r.lookup(); err == nil && s == r.stream && !slices.ContainsFunc(r.shards, drained) {
		return nil
	}
	// A stale map could lack the children of an ended shard, or shards that the cursor names.
	if err := r.env.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	s, err := r.lookup()
	if err != nil {
		return err
	}
	if s.ID != r.cursor.Stream {
		r.cursor.Stream, r.shards = s.ID, nil
		clear(r.cursor.Next)
		clear(r.finished)
	}
	known := make(map[uint32]*shard, len(r.shards))
	for _, sh := range r.shards {
		known[sh.id.Index], r.finished[sh.id.Index] = sh, drained(sh)
	}
	expired := func(index uint32) bool { _, ok := s.Shard(index); return !ok }
	maps.DeleteFunc(r.cursor.Next, func(index uint32, _ stream.Position) bool { return expired(index) })
	maps.DeleteFunc(r.finished, func(index uint32, _ bool) bool { return expired(index) })
	done := func(index int64) bool { return index < 0 || r.finished[uint32(index)] || expired(uint32(index)) }
	r.stream, r.shards = s, nil
	for _, sh := range s.Shards() {
		if index := sh.ID.Index; sh.Phase != metadata.Planned && !r.finished[index] && done(sh.Parent) && done(sh.Adjacent) {
			r.shards = append(r.shards, cmp.Or(known[index], &shard{id: sh.ID, group: sh.Group, next: r.cursor.Next[index]}))
		}
	}
	return nil
}

// fetch fills the empty buffers of readable shards, the oldest first.
func (r *reader) fetch(ctx context.Context) error {
	slices.SortFunc(r.shards, compareShards)
	var reads errgroup.Group
	var buffered, started int
	for _, s := range r.shards {
		switch {
		case len(s.buffer) > 0 && buffered > maxBufferFactor*r.bufferBytes:
			s.next, s.boundMs = s.buffer[0].First, s.headMs()
			s.buffer, s.readable, s.ended = nil, true, false
		case len(s.buffer) > 0:
			for _, b := range s.buffer {
				buffered += int(b.Block.Header().Bytes)
			}
		case s.readable && started < concurrentReads && buffered <= maxBufferFactor/2*r.bufferBytes:
			started++
			reads.Go(supervise.ErrFunc(ctx, func() error { return r.fetchShard(ctx, s) }))
		}
	}
	return reads.Wait()
}

func (r *reader) fetchShard(ctx context.Context, s *shard) error {
	p, err := r.env.Broker.ReadShard(ctx, broker.Place{Shard: s.id, Next: s.next}, r.cursor.SinceMs, max(r.bufferBytes/len(r.shards), 1))
	if stream.CodeOf(err) == stream.CodeNotFound {
		if sh, _ := r.stream.Shard(s.id.Index); sh.Phase == metadata.Closed {
			s.readable, s.ended = false, true // it has expired
			return nil
		}
	}
	if err != nil {
		return err
	}
	if p.Next == s.next && !p.Ended {
		retry.Sleep(ctx, retryPause) // the shard is closed, but its children are not in the map yet
	}
	s.info, s.buffer, s.next, s.boundMs = p.Shard, p.Blocks, p.Next, max(s.boundMs, p.ArrivedMs)
	s.readable, s.ended = p.MillisBehind > 0 && !p.Ended, p.Ended
	return nil
}

// merge moves buffered records to dst, the oldest first.
func (r *reader) merge(dst []Record, limit int) []Record {
	slices.SortFunc(r.shards, compareShards)
	for queue, bytes := r.shards, 0; len(queue) > 0 && len(dst) < limit && bytes < r.bufferBytes/2; {
		s := queue[0]
		if len(s.buffer) == 0 {
			if r.ordered {
				break
			}
			queue = queue[1:]
			continue
		}
		block := &s.buffer[0]
		for stamp, record := range (stream.SubscriptionEvent{Shard: s.info, Blocks: s.buffer[:1]}).Records() {
			dst, bytes = append(dst, Record{Record: record, Stamp: stamp}), bytes+record.Size()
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
