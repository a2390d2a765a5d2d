package replay

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// smallBlock is the size from which reading blocks one by one is as fast as reading ahead.
	smallBlock = 32 << 10
	// A segment is read ahead once it has had one miss per bytesPerMiss, and at least minMisses. By
	// then the small reads have cost a good part of what reading it whole does.
	bytesPerMiss = 128 << 10
	minMisses    = 256
	// windowRegions is how far a call may run ahead into data that is not cached. The page cache must
	// hold about one segment more than this for a replay to read each byte from the disk once.
	windowRegions = 2

	// Read-ahead proceeds in steps, of which two are in flight. While the node takes writes, whose
	// syncs share the disk, the steps are short and run one at a time, with rests between them.
	idleStep, writingStep = 4 << 20, 256 << 10
	// maxReadAhead limits how long the calls that wait for a read-ahead are delayed.
	maxReadAhead = 2 * time.Second

	// A region's history is dropped when it has not been read for regionLife.
	regionLife = 30 * time.Second
	maxRegions = 1024
)

// history describes the recent reads of small blocks in a region that was not cached.
type history struct {
	used          time.Time
	reads, misses int // since the last read-ahead
	readAhead     bool
	running       chan struct{} // closed when the read-ahead ends; nil if none runs
}

// regions decides when to read ahead. It holds no data: that is shared through the page cache.
type regions struct {
	mu sync.Mutex
	of map[Region]*history
}

func (r Region) previous() Region {
	r.Segment--
	return r
}

// find returns nil for a region without recent misses. The caller holds mu.
func (rs *regions) find(r Region) *history {
	if h := rs.of[r]; h != nil && !h.expired() {
		return h
	}
	return nil
}

func (h *history) expired() bool { return h.running == nil && time.Since(h.used) > regionLife }

func (rs *regions) add(r Region) *history {
	if len(rs.of) >= maxRegions {
		maps.DeleteFunc(rs.of, func(_ Region, h *history) bool { return h.expired() || !h.readAhead })
	}
	if rs.of == nil || len(rs.of) >= maxRegions {
		rs.of = map[Region]*history{}
	}
	rs.of[r] = &history{}
	return rs.of[r]
}

// endsWindow reports whether a call that has read some regions should end before the next. Otherwise
// the first readers of a replay would pull in more data than stays cached until the last ones come.
func (rs *regions) endsWindow(next Region, done int) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if h := rs.find(next); h != nil && h.readAhead {
		return h.running != nil
	}
	before := rs.find(next.previous())
	return done >= windowRegions && before != nil && before.readAhead
}

// note counts reads of small blocks. If it returns finish, the caller must read ahead and then call
// finish. If it returns running, another call is reading ahead.
func (rs *regions) note(r Region, segmentBytes uint64, reads, misses int) (finish func(), running <-chan struct{}) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	h := rs.find(r)
	if h == nil && misses == 0 {
		return nil, nil
	}
	if h == nil {
		h = rs.add(r)
	}
	h.used, h.reads, h.misses = time.Now(), h.reads+reads, h.misses+misses
	if misses == 0 {
		return nil, nil
	}
	if h.running != nil {
		return nil, h.running
	}
	demand := h.misses
	if before := rs.find(r.previous()); before != nil && before.readAhead && !h.readAhead {
		demand += before.reads // those readers come here next
	}
	if demand < max(int(segmentBytes/bytesPerMiss), minMisses) {
		return nil, nil
	}
	h.readAhead, h.running = true, make(chan struct{})
	return func() {
		rs.mu.Lock()
		defer rs.mu.Unlock()
		close(h.running)
		*h = history{used: time.Now(), readAhead: true}
	}, nil
}

// share notes a batch of small reads, and reads ahead or waits for the call that does.
func (r *Reader) share(ctx context.Context, from stream.Position, reads, misses int) error {
	finish, running := r.call.scheduler.regions.note(r.region, r.segmentBytes, reads, misses)
	if misses == 0 {
		return nil
	}
	defer r.call.waitedSince(time.Now())
	if finish == nil && running == nil {
		return retry.Wait(ctx, r.call.scheduler.restAfterMisses(r.call.priority, misses))
	}
	if finish != nil {
		defer finish()
		r.readAhead(ctx, from)
		return nil
	}
	select {
	case <-running:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readAhead loads the region's packs from a position on into the page cache. It stops at an error,
// which the reader of the affected block will get.
func (r *Reader) readAhead(ctx context.Context, from stream.Position) {
	ctx, cancel := context.WithTimeout(ctx, maxReadAhead)
	defer cancel()
	var inFlight storage.Extent // the last pack of the previous step
	var probe [1]byte
	for r.it.SeekGE(r.region.packKey(nil, from)); r.it.Valid() && ctx.Err() == nil; {
		awaited, begun := inFlight, time.Now()
		if r.call.scheduler.writing() {
			awaited, inFlight = r.prefetch(writingStep), storage.Extent{}
		} else {
			inFlight = r.prefetch(idleStep)
		}
		if awaited.Len() > 0 && awaited.ReadAt(probe[:], awaited.Len()-1) != nil {
			return
		}
		if retry.Wait(ctx, r.call.scheduler.restAfter(time.Since(begun), max(writingStep, awaited.Len()))) != nil {
			return
		}
	}
}

// prefetch starts to read about so many bytes of packs at the iterator, and returns the last of them.
func (r *Reader) prefetch(bytes int) (last storage.Extent) {
	const page = 4 << 10
	var span storage.Extent
	for ; r.it.Valid() && span.Len() < bytes; r.it.Next() {
		extent, separate := r.it.Extent()
		if !separate {
			continue
		}
		last = extent
		if joined, near := span.Join(extent); near {
			span = joined
			continue
		}
		if span.Len() > 0 {
			span.Prefetch(0, span.Len())
			bytes -= span.Len() + page
		}
		span = extent
	}
	if span.Len() > 0 {
		span.Prefetch(0, span.Len())
	}
	return last
}
