package runnelsource

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	minPageCredit = 256 << 10
	maxPageCredit = 2 << 20
	// maxPipelined is the credit of one reader's unanswered requests.
	maxPipelined = 32 << 20

	countEvery = time.Second
	// busyPause replaces the watch for a shard that keeps getting records, which saves a round trip.
	busyPause = 20 * time.Millisecond
	// emptyPause follows a read without news. It paces a reader whose watch fails or ends at once.
	emptyPause = 250 * time.Millisecond
	// rereadEvery is how often an idle shard is read, in case records have arrived and expired unseen.
	rereadEvery = 5 * time.Minute
	// startGraceMs is how long a new mirror may take to read a shard before expiry counts as a gap.
	startGraceMs = 60_000
)

// reader has no goroutine. It pipelines by sending further requests, each with memory from the Budget,
// and gRPC buffers the responses. It waits for memory only while it holds none, so readers cannot deadlock.
type reader struct {
	source *Source
	of     streamKey
	shard  mirror.Shard
	budget mirror.Budget
	// oldestMs is the arrival time before which records had expired when the mirror was created.
	oldestMs int64
	allGaps  bool

	last          mirror.Place
	next          stream.Position
	unreadSinceMs int64
	process       uint64

	node    *node
	call    mirrorv1.SourceService_ReadClient // nil unless a request is unanswered
	cancel  context.CancelFunc
	pending []int // the credits of those requests
	credit  int   // for the next request
	held    int   // by the last page

	behind    int64 // records, or -1 if unknown
	countedAt time.Time

	caughtUp bool
	busy     bool
	notUntil time.Time // of the next read
	wait     *wait
}

// Open implements mirror.Source. The reader pipelines only if budget has TryAcquire, as memory.Share does.
func (s *Source) Open(of mirror.Stream, shard uint32, after mirror.Place, budget mirror.Budget) mirror.Reader {
	return s.open(of, shard, after, budget)
}

// OpenForComparison is Open for a reader that also reports what had expired before the mirror was created.
func (s *Source) OpenForComparison(of mirror.Stream, shard uint32, after mirror.Place, budget mirror.Budget) mirror.Reader {
	r := s.open(of, shard, after, budget)
	r.allGaps = true
	return r
}

func (s *Source) open(of mirror.Stream, shard uint32, after mirror.Place, budget mirror.Budget) *reader {
	r := &reader{
		source: s, of: streamKey{s.prefix + of.Name, of.Identity}, shard: mirror.Shard{Index: shard}, budget: budget,
		oldestMs: s.createdMs - int64(of.RetentionHours)*time.Hour.Milliseconds(),
		last:     after, next: after.Position + 1, unreadSinceMs: after.ArrivedMs, credit: minPageCredit, behind: -1,
	}
	if i, ok := slices.BinarySearchFunc(of.Shards, shard, func(s mirror.Shard, index uint32) int { return cmp.Compare(s.Index, index) }); ok {
		r.shard = of.Shards[i]
	}
	r.shard.OpenedMs = cmp.Or(r.shard.OpenedMs, of.CreatedMs)
	return r
}

func (r *reader) Close() {
	r.hold(0)
	r.hangUp()
	r.endWait()
}

// hold reduces the memory of the last page.
func (r *reader) hold(bytes int) {
	r.budget.Release(int64(r.held - bytes))
	r.held = bytes
}

func (r *reader) hangUp() {
	if r.cancel != nil {
		r.cancel()
	}
	for _, credit := range r.pending {
		r.budget.Release(int64(credit))
	}
	r.call, r.cancel, r.pending = nil, nil, nil
}

func (r *reader) endWait() {
	if r.wait != nil {
		r.source.watchers.remove(r.wait)
		r.wait = nil
	}
}

func (r *reader) Next(ctx context.Context) (mirror.Page, error) {
	r.hold(0)
	if r.caughtUp && !r.busy {
		if r.wait == nil {
			r.wait = r.source.watchers.add(ctx, r.of, r.shard.Index, r.next)
		}
		if completeMs, idle := r.wait.next(ctx); idle && time.Since(r.notUntil) < rereadEvery {
			return mirror.Page{CaughtUp: true, CompleteMs: completeMs}, nil
		}
		r.endWait()
	}
	if err := retry.Wait(ctx, time.Until(r.notUntil)); err != nil {
		return mirror.Page{}, wire.FromStatus(err)
	}
	page, err := r.read(ctx)
	if err != nil {
		r.Close()
	}
	return page, err
}

func (r *reader) read(ctx context.Context) (mirror.Page, error) {
	for {
		if r.call == nil {
			if err := r.start(ctx); err != nil {
				return mirror.Page{}, err
			}
		}
		stop := r.cancelWith(ctx)
		resp, err := r.call.Recv()
		if stop(); err != nil {
			return mirror.Page{}, r.source.nodes.failed(ctx, r.node, err)
		}
		r.held, r.pending = r.pending[0], r.pending[1:]
		needed := int(resp.GetNeededBytes())
		if needed == 0 {
			return r.accept(resp)
		}
		if needed <= r.held || needed > maxCredit {
			return mirror.Page{}, errMalformed
		}
		r.hold(0)
		r.hangUp()
		r.credit = max(needed, maxPageCredit)
	}
}

// cancelWith ends the call if ctx ends before stop is called. The timeout is for a server that answers
// pings but not requests.
func (r *reader) cancelWith(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	keep := context.AfterFunc(ctx, supervise.Func(ctx, r.cancel))
	return func() {
		keep()
		cancel()
	}
}

// start begins a call with one request.
func (r *reader) start(ctx context.Context) (err error) {
	// A source that is down must not hold the memory that other mirrors need, so the node comes first.
	for len(r.pending) == 0 || r.node != r.source.nodes.current.Load() {
		r.hangUp()
		if r.node, err = r.source.nodes.pick(ctx); err != nil {
			return err
		}
		if err := r.budget.Acquire(ctx, int64(r.credit)); err != nil {
			return wire.FromStatus(err)
		}
		r.pending = []int{r.credit}
	}
	var callCtx context.Context
	callCtx, r.cancel = context.WithCancel(context.WithoutCancel(ctx)) // it outlives this call of Next
	defer r.cancelWith(ctx)()
	if r.call, err = r.node.Read(callCtx); err != nil {
		return r.source.nodes.failed(ctx, r.node, err)
	}
	r.send(&mirrorv1.ReadRequest{Stream: r.of.name, Identity: r.of.identity, Count: r.behind <= 0, Start: &mirrorv1.ReadStart{
		Shard: r.shard.Index, CreatedSec: r.shard.CreatedSec, Next: uint64(r.next), UnreadSinceMs: r.unreadSinceMs,
		Process: r.process, LastPosition: uint64(r.last.Position), LastArrivedMs: r.last.ArrivedMs, AcceptVector: true,
	}})
	return nil
}

func (r *reader) send(req *mirrorv1.ReadRequest) {
	req.CreditBytes = uint32(r.credit)
	if req.Count = req.GetCount() || time.Since(r.countedAt) >= countEvery; req.GetCount() {
		r.countedAt = time.Now()
	}
	_ = r.call.Send(req) // Recv returns the reason
}

// accept turns a response into a page, and plans the next reads.
func (r *reader) accept(resp *mirrorv1.ReadResponse) (mirror.Page, error) {
	d := decoder{next: r.next, credit: r.held}
	if err := d.decode(resp.GetBlocks(), resp.GetRecords()); err != nil {
		return mirror.Page{}, err
	}
	r.hold(r.held - d.credit)
	page, records := d.page, len(d.page.Records)
	page.BehindMs, page.Ended, page.Expired = max(0, resp.GetBehindMs()), resp.GetEnded(), r.gap(resp.GetExpired(), page.Records)
	page.CaughtUp = page.BehindMs == 0
	r.next, r.unreadSinceMs, r.process = max(d.next, stream.Position(resp.GetNext())), resp.GetUnreadSinceMs(), resp.GetProcess()
	if records > 0 {
		r.last = placeOf(page.Records[records-1])
	}
	switch {
	case page.CaughtUp:
		r.behind = 0
	case resp.GetBehindRecords() > 0:
		r.behind = int64(min(resp.GetBehindRecords(), math.MaxInt64))
	case r.behind > 0:
		r.behind = max(1, r.behind-int64(records))
	default:
		r.behind = -1
	}
	page.BehindRecords = r.behind
	r.plan(records, page.CaughtUp)
	return page, nil
}

func (r *reader) plan(records int, caughtUp bool) {
	r.caughtUp, r.busy, r.notUntil = caughtUp, r.held >= minPageCredit/4, time.Now()
	r.credit = min(max(4*r.held, minPageCredit), maxPageCredit)
	switch {
	case records == 0:
		r.notUntil = r.notUntil.Add(emptyPause)
	case caughtUp:
		r.notUntil = r.notUntil.Add(busyPause)
	default:
		r.credit = min(max(maxPageCredit, r.held), maxCredit) // large records tend to follow each other
		r.prefetch(float64(r.behind) * float64(r.held) / float64(records))
		if len(r.pending) > 0 {
			return
		}
	}
	r.hangUp()
}

// prefetch requests a backlog of about that size, as far as no other reader waits for the memory.
func (r *reader) prefetch(bytes float64) {
	budget, ok := r.budget.(interface{ TryAcquire(bytes int64) bool })
	pages := min(int(min(1.5*bytes, maxPipelined))/r.credit+1, maxPipelined/r.credit)
	for ok && len(r.pending) < pages && budget.TryAcquire(int64(r.credit)) {
		r.pending = append(r.pending, r.credit)
		r.send(&mirrorv1.ReadRequest{Count: r.behind <= 1})
	}
}

func placeOf(r mirror.Record) mirror.Place {
	return mirror.Place{Position: r.Position, Number: r.Number, ArrivedMs: r.ArrivedMs}
}

// gap returns the range that has expired before some records, unless it had when the mirror was created.
func (r *reader) gap(expired *mirrorv1.Expired, records []mirror.Record) *mirror.Gap {
	if expired == nil {
		return nil
	}
	gap := &mirror.Gap{After: r.last, Before: mirror.Place{ArrivedMs: expired.GetBeforeMs()}, Certain: expired.GetCertain()}
	if len(records) > 0 {
		gap.Before = placeOf(records[0])
	}
	if r.next > 1 || r.allGaps {
		return gap
	}
	// This is the first read of the shard, which may have had expired records from the start.
	if gap.Before.ArrivedMs < r.oldestMs+startGraceMs || expired.GetNowMs() < r.source.createdMs+startGraceMs {
		return nil
	}
	gap.Certain = gap.Certain && (len(records) == 0 || r.shard.OpenedMs >= r.oldestMs)
	return gap
}
