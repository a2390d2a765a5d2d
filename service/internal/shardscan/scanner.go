package shardscan

import (
	"cmp"
	"container/heap"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

const (
	// bufferBytes limits the blocks that a scan holds, apart from reads in flight.
	bufferBytes = 4 << 20
	// Reads of a shard start small, because most scans want few records, and then double.
	firstReadBytes = 4 << 10
	maxReadBytes   = 256 << 10
	maxReads       = 4 // at a time
)

// Record is a stored record. Its memory is shared and must not be modified.
type Record struct {
	stream.Record
	stream.Stamp
	Done  uint32 // see Cut
	piece piece
}

// shard is what a scan has not passed of a shard's records in one group: the positions [from, before).
type shard struct {
	piece
	from, before stream.Position
	// boundMs is the arrival time of the next record if located is set. Otherwise the next record
	// comes no sooner in the scan, so the shard need not be read until the scan gets there.
	boundMs int64
	located bool

	createdSec int64
	blocks     []stream.Block // in scan order
	readBytes  int
}

// Scanner merges the shards of a snapshot. It is not safe for concurrent use.
type Scanner struct {
	broker   *broker.Broker
	cursor   Cursor
	queue    queue
	buffered int
	block    []Record // the records of the current block
	pending  []Record // those of them that Next has not returned
}

// Scan returns a Scanner that goes from a cursor to one end of the snapshot.
func (s *Snapshot) Scan(c Cursor) *Scanner {
	sc := &Scanner{broker: s.broker, cursor: c.clone(), queue: queue{backward: c.Backward}}
	for i, group := range s.groups {
		for _, e := range s.extents[i].Shards {
			p := piece{group, e.Index, s.copied}
			from, before := c.cut(p).At, s.extents[i].Next
			if c.Backward {
				from, before = s.start.cut(p).At, c.cut(p).At
			} else if s.copied {
				before = e.Last + 1
			}
			sh := &shard{piece: p, from: max(from, e.First), before: min(before, e.Last+1), readBytes: firstReadBytes}
			if c.Backward {
				sh.boundMs = e.LastMs
			}
			if sh.from < sh.before && e.LastMs >= c.SinceMs {
				sc.queue.shards = append(sc.queue.shards, sh)
			}
		}
	}
	heap.Init(&sc.queue)
	return sc
}

// Cursor returns the place after the last record that Next has returned.
func (sc *Scanner) Cursor() Cursor { return sc.cursor.clone() }

// CursorWithin returns the place after the first parts of r, which is the last result of Next.
func (sc *Scanner) CursorWithin(r *Record, parts uint32) Cursor {
	c, cut := sc.Cursor(), Cut{At: r.Sequence.Position, Done: parts}
	if c.Backward {
		cut.At++
	}
	c.set(r.piece, cut)
	return c
}

// Next returns the next record, which is valid until the next call, or nil at the end. A Scanner
// cannot continue after an error.
func (sc *Scanner) Next(ctx context.Context) (*Record, error) {
	for reads := 1; len(sc.pending) == 0; reads = min(2*reads, maxReads) {
		if sc.queue.Len() == 0 {
			return nil, nil
		}
		if len(sc.queue.shards[0].blocks) > 0 {
			sc.openBlock()
		} else if err := sc.load(ctx, reads); err != nil {
			return nil, err
		}
	}
	r := &sc.pending[0]
	sc.pending = sc.pending[1:]
	ahead, behind := r.Sequence.Position, r.Sequence.Position+1
	if sc.cursor.Backward {
		ahead, behind = behind, ahead
	}
	if cut := sc.cursor.cut(r.piece); cut.At == ahead {
		r.Done = cut.Done
	}
	sc.cursor.set(r.piece, Cut{At: behind})
	return r, nil
}

// openBlock moves the first shard's next block to pending. A block has one arrival time and
// consecutive positions, so no record of another shard sorts into it.
func (sc *Scanner) openBlock() {
	sh := heap.Pop(&sc.queue).(*shard)
	block := sh.blocks[0]
	sh.blocks[0], sh.blocks = stream.Block{}, sh.blocks[1:]
	sc.buffered -= len(block.Encoded())
	clear(sc.block)
	sc.block = sc.block[:0]
	for position, record := range block.From(sh.from) {
		if position >= sh.before {
			break
		}
		sequence := stream.Sequence{CreatedSec: sh.createdSec, Position: position, ArrivedSec: sh.boundMs / 1000, Shard: sh.index}
		stamp := stream.Stamp{Sequence: sequence, ArrivedMs: sh.boundMs, Encrypted: block.Encrypted()}
		sc.block = append(sc.block, Record{Record: record, Stamp: stamp, piece: sh.piece})
	}
	if sc.pending = sc.block; sc.cursor.Backward {
		slices.Reverse(sc.pending)
		sh.before = block.Header().First
	} else {
		sh.from = block.Last() + 1
	}
	sc.enqueue(sh)
}

// enqueue puts a shard at the place of its next block, unless the scan has passed all of it.
func (sc *Scanner) enqueue(sh *shard) {
	if sh.located = len(sh.blocks) > 0; sh.located {
		next := sh.blocks[0]
		if sh.boundMs = next.Header().ArrivedMs; sc.cursor.Backward {
			sh.before = min(sh.before, next.Last()+1)
		} else {
			sh.from = max(sh.from, next.Header().First)
		}
	}
	if sh.from < sh.before {
		heap.Push(&sc.queue, sh)
	}
}

// load reads up to n shards at the front of the queue. When the buffer is full, it only notes where
// their next records are, and reads a shard again when its turn has come.
func (sc *Scanner) load(ctx context.Context, n int) error {
	var loading []*shard
	var reads errgroup.Group
	share := min(bufferBytes/2/sc.queue.Len(), maxReadBytes)
	for len(loading) < n && sc.queue.Len() > 0 && (len(loading) == 0 || !sc.queue.shards[0].located) {
		sh := heap.Pop(&sc.queue).(*shard)
		loading = append(loading, sh)
		reads.Go(supervise.ErrFunc(ctx, func() error { return sc.read(ctx, sh, min(sh.readBytes, share)) }))
	}
	if err := cmp.Or(reads.Wait(), ctx.Err()); err != nil {
		return err
	}
	for _, sh := range loading {
		if len(sh.blocks) == 0 {
			continue
		}
		due := sh.located
		sc.enqueue(sh)
		for i, b := range sh.blocks {
			if sc.buffered+len(b.Encoded()) > bufferBytes && (i > 0 || !due) {
				sh.blocks = slices.Delete(sh.blocks, i, len(sh.blocks))
				break
			}
			sc.buffered += len(b.Encoded())
		}
	}
	return nil
}

func (sc *Scanner) read(ctx context.Context, sh *shard, maxBytes int) error {
	p, err := sc.broker.Peek(ctx, broker.PeekRequest{
		Shard: stream.ShardID{Stream: sc.cursor.Stream, Index: sh.index}, Group: sh.group,
		From: sh.from, Before: sh.before, SinceMs: sc.cursor.SinceMs, Last: sc.cursor.Backward, MaxBytes: maxBytes,
	})
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil // the shard has expired since the snapshot
	}
	if err != nil {
		return err
	}
	sh.createdSec, sh.readBytes, sh.blocks = p.CreatedSec, 2*maxBytes, make([]stream.Block, len(p.Blocks))
	for i, encoded := range p.Blocks {
		if sh.blocks[i], err = stream.ParseBlock(encoded); err != nil {
			return err
		}
	}
	if sc.cursor.Backward {
		slices.Reverse(sh.blocks)
	}
	return nil
}

// queue is a heap of shards in scan order.
type queue struct {
	shards   []*shard
	backward bool
}

func (q *queue) Len() int      { return len(q.shards) }
func (q *queue) Swap(i, j int) { q.shards[i], q.shards[j] = q.shards[j], q.shards[i] }
func (q *queue) Push(sh any)   { q.shards = append(q.shards, sh.(*shard)) }

func (q *queue) Pop() any {
	last := q.shards[len(q.shards)-1]
	q.shards = q.shards[:len(q.shards)-1]
	return last
}

func (q *queue) Less(i, j int) bool {
	a, b := q.shards[i], q.shards[j]
	order := cmp.Compare(a.boundMs, b.boundMs)
	if a.copied { // a child's index is greater than its parents', but its positions need not be
		order = cmp.Or(order, cmp.Compare(a.index, b.index))
	}
	order = cmp.Or(order, cmp.Compare(a.group, b.group))
	if q.backward {
		return cmp.Or(order, cmp.Compare(a.before, b.before)) > 0
	}
	return cmp.Or(order, cmp.Compare(a.from, b.from)) < 0
}
