package fetch

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/throttle"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

// Subscription reads a shard and waits for new records. Between calls of Next it holds no block and no
// goroutine. It is not safe for concurrent use.
type Subscription struct {
	svc    *Service
	r      shardgroup.ShardRef
	shard  stream.ShardInfo // as it was last read
	next   stream.Position
	behind bool // stored records may follow next
	closed bool
	claim  *heldClaim // of a registered consumer

	countFrom stream.Position // the furthest that next has been before a Rewind

	pace    *throttle.Pace // nil: no rate limit
	charges *[]charge      // of the last read; a pointer keeps the released type comparable

	maxStale     time.Duration // 0: only the leader is read
	fromFollower bool          // a local follower served the last part
	asOf         time.Duration // that follower's freshness, on the monotonic clock
	forwarded    bool          // another node served it

	acceptCompressed bool
	acceptVector     bool
	waiting          *waitScope // of the last wait for records, or nil

	listener *shardlog.Listener // nil unless OnChange was called

	reportExpired bool
	unreadSinceMs int64 // no record from next on arrived earlier

	filter *filtering // nil unless it has had one
}

// Terms are the options of a subscription. The zero value reads from the leader, without a registered
// consumer or a rate limit.
type Terms struct {
	// Consumer names a registered consumer of the stream. The subscription then takes that consumer's
	// claim on the shard and its rate limit; see SubscribeConsumer.
	Consumer string
	// Holder identifies the subscriber, and Attempt counts its reconnections. A later attempt takes over
	// from an earlier one at once. If Holder is empty, subscriptions are unrelated.
	Holder  string
	Attempt uint32
	// Unlimited removes the consumer's rate limit. It fails with CodeAccessDenied unless the node allows
	// that.
	Unlimited bool
	// LimitAnonymous holds a subscription without a Consumer to the rate of one, even if quotas are off.
	LimitAnonymous bool
	// MaxStale allows a local follower to serve, as long as it is known to have every record older than
	// this.
	MaxStale time.Duration
	// StreamID, unless it is 0, makes the subscription fail with CodeNotFound if the name belongs to
	// another stream.
	StreamID stream.StreamID
	// ReportExpired sets SubscriptionEvent.Expired, also in events without records.
	ReportExpired bool
	// AcceptCompressed allows compressed blocks in events. They yield no records until they are expanded.
	AcceptCompressed bool
	// Filter is a pattern that records must match, in addition to the Consumer's filter. With a filter,
	// an event may have no records.
	Filter string
}

// Subscribe starts reading a shard at a position. It charges no read quota.
func (svc *Service) Subscribe(ctx context.Context, name, shard string, from stream.From) (*Subscription, error) {
	if svc.cluster.Context().Err() != nil {
		return nil, cluster.ErrStopping
	}
	r, err := svc.readable(ctx, name, shard)
	if err != nil {
		return nil, err
	}
	next, err := svc.locate(ctx, r, locateCall{From: from, Caller: "SubscribeToShard"})
	if again, err := svc.recreated(ctx, r, err); err != nil {
		return nil, err
	} else if again {
		return svc.Subscribe(ctx, name, shard, from)
	}
	return &Subscription{svc: svc, r: r, shard: shardgroup.ShardInfo(r.Stream, r.Shard), next: next, behind: from.Kind != stream.Latest}, nil
}

// SubscribeOn is Subscribe with options.
func (svc *Service) SubscribeOn(ctx context.Context, name, shard string, from stream.From, t Terms) (*Subscription, error) {
	if t.StreamID != 0 {
		if _, err := svc.groups.StreamNamedWithID(ctx, name, t.StreamID); err != nil {
			return nil, err
		}
	}
	if err := svc.checkFilterVersion(ctx, t.Filter); err != nil {
		return nil, err
	}
	if t.ReportExpired && from.Kind == stream.TrimHorizon { // what has expired by now was not asked for
		from.Kind, from.TimestampMs = stream.AtTimestamp, 0
	}
	begin := svc.Subscribe
	if t.Consumer != "" {
		begin = func(ctx context.Context, name, shard string, from stream.From) (*Subscription, error) {
			return svc.subscribeFor(ctx, metadata.Resource{Stream: name, Consumer: t.Consumer}, shard, from, t)
		}
	}
	s, err := begin(ctx, name, shard, from)
	if err != nil {
		return nil, err
	}
	if t.StreamID != 0 && s.r.Stream.ID != t.StreamID { // this node had not heard of the deletion
		s.Close()
		return nil, svc.groups.Replaced(name)
	}
	if err := s.setOwnFilter(t.Filter); err != nil {
		s.Close()
		return nil, err
	}
	s.maxStale, s.reportExpired, s.acceptCompressed = t.MaxStale, t.ReportExpired, t.AcceptCompressed
	s.acceptVector = compression.AcceptsVector(ctx)
	if t.Consumer == "" && t.LimitAnonymous {
		s.pace = svc.throttle.Pace(s.r.Shard.ID, throttle.Consumer{})
	}
	return s, nil
}

// Rewind moves the subscription back to an earlier position.
func (s *Subscription) Rewind(to stream.Position) {
	s.refund(to)
	s.countFrom = max(s.countFrom, s.next)
	s.next, s.behind, s.unreadSinceMs = min(s.next, to), true, 0
}

// Next waits for new records and returns whole blocks of at most maxBytes in total, or one larger
// block. At the end of a closed shard it returns an event with Ended and Children set, on every call.
// If ctx has already ended, it still returns records that are available. The error is the context's or
// a *stream.Error.
func (s *Subscription) Next(ctx context.Context, maxBytes int) (stream.SubscriptionEvent, error) {
	if s.closed {
		return stream.SubscriptionEvent{}, stream.Errorf(stream.CodeUnavailable, "the subscription is closed")
	}
	defer s.releaseArena()
	for {
		if s.svc.cluster.Context().Err() != nil {
			return stream.SubscriptionEvent{}, cluster.ErrStopping
		}
		if s.claim != nil && s.claim.due() {
			if err := cmp.Or(s.claim.renew(ctx), s.followAttachedFilter()); err != nil {
				return stream.SubscriptionEvent{}, err
			}
		}
		if err := s.awaitPace(ctx); err != nil {
			return stream.SubscriptionEvent{}, err
		}
		p, err := s.read(ctx, maxBytes)
		if err != nil {
			return stream.SubscriptionEvent{}, err
		}
		if s.advance(p); p.hasNews() {
			p, err = s.filtered(p)
			return s.event(p), err
		}
		if p.Stale { // there is no leader to wait for
			return stream.SubscriptionEvent{}, cluster.ErrNoLeader
		}
	}
}

// advance moves the subscription past a part.
func (s *Subscription) advance(p Part) {
	s.chargePart(p)
	s.next, s.shard, s.behind = p.Next, p.Shard, p.MillisBehind > 0
	s.unreadSinceMs = p.UnreadSinceMs
}

func (s *Subscription) request(maxBytes int) ReadRequest {
	return ReadRequest{
		From: s.next, MaxRecords: stream.MaxReadRecords, MaxBytes: max(maxBytes, 1), Whole: true, CountFrom: s.countFrom,
		ReportExpired: s.reportExpired, UnreadSinceMs: s.unreadSinceMs, acceptVector: s.acceptVector,
		AcceptCompressed: s.acceptCompressed && !s.filter.active(),
	}
}

// newLeaderTimeout bounds the read that follows a failed wait. It covers a leadership transfer, and is
// short enough not to hold up a shutdown or the report of an outage.
const newLeaderTimeout = 2500 * time.Millisecond

// read returns the available records, or waits until ctx ends. If the part is empty, the caller must
// read again.
func (s *Subscription) read(ctx context.Context, maxBytes int) (Part, error) {
	req := s.request(maxBytes)
	req.memory.Arena = s.arena(borrow.From(ctx))
	if s.behind {
		if p, err := s.catchUp(ctx, req, cluster.OperationTimeout); err != nil || p.hasNews() || p.Stale {
			return p, err
		}
		s.behind = false
	}
	p, here := s.readLocal(ctx, req)
	switch {
	case here && p.hasNews():
		return p, nil
	case here && ctx.Err() != nil:
		s.unreadSinceMs = p.UnreadSinceMs
		return Part{}, ctx.Err()
	case here:
		return s.await(ctx, p)
	case ctx.Err() != nil:
		return s.poll(ctx, req)
	}
	req.Wait = true
	p, err := s.wait(ctx, req)
	if err != nil && ctx.Err() != nil && s.svc.cluster.Context().Err() == nil {
		return Part{}, ctx.Err()
	}
	if stream.CodeOf(err) == stream.CodeUnavailable {
		// The search for a leader gives up shortly before a deadline, but the deadlines here limit only
		// the wait for records. A read without them tells a change of leader from an outage.
		req.Wait = false
		return s.catchUp(ctx, req, newLeaderTimeout)
	}
	return p, err
}

// catchUp reads stored records, however long ago ctx expired, and does not wait for new ones.
func (s *Subscription) catchUp(ctx context.Context, req ReadRequest, timeout time.Duration) (Part, error) {
	reading, cancel := s.svc.withoutDeadline(ctx, timeout)
	defer cancel()
	if p, here := s.readLocal(reading, req); here {
		return p, nil
	}
	p, err := s.readFromLeader(reading, req)
	switch {
	case err == nil:
		return p, nil
	case s.svc.cluster.Context().Err() != nil:
		return Part{}, cluster.ErrStopping
	case errors.Is(reading.Err(), context.Canceled):
		return Part{}, ctx.Err()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		// Not wrapped: callers would mistake it for the end of ctx.
		return Part{}, stream.Errorf(stream.CodeUnavailable, "cannot read stored records: %v", err)
	}
	return Part{}, err
}

// readLocal reads without waiting if this node is the leader or a fresh enough follower. It is the hot
// path of a busy subscription.
func (s *Subscription) readLocal(ctx context.Context, req ReadRequest) (p Part, ok bool) {
	p, err := s.tryLocal(ctx, req)
	return p, err == nil // the slow path reports the error, or reads the next span
}

func (s *Subscription) tryLocal(ctx context.Context, req ReadRequest) (Part, error) {
	s.fromFollower = false
	g := s.replica()
	if g == nil {
		return Part{}, cluster.ErrNoLeader
	}
	if !s.svc.canServe(g, req) {
		// Check freshness before reading, so that the reported time is a lower bound.
		at, fresh := s.freshAsOf(g)
		if !fresh {
			return Part{}, cluster.ErrNoLeader
		}
		req.follower, s.asOf = true, at
	}
	r, err := s.svc.groups.ShardByID(ctx, s.r.Shard.ID)
	if err != nil {
		return Part{}, err
	}
	p, err := s.svc.readReplica(ctx, r, g, req) // g, whose freshness was checked, even if the shard has just moved
	if err != nil || p.skipsSpan(req.From) {
		return Part{}, cmp.Or(err, error(cluster.ErrNoLeader))
	}
	s.fromFollower, s.forwarded = req.follower, false
	return p, nil
}

// freshAsOf returns the time up to which a follower has all records, and whether the subscription accepts that.
func (s *Subscription) freshAsOf(g *shardgroup.Group) (at time.Duration, fresh bool) {
	if s.maxStale == 0 {
		return 0, false
	}
	at, sure := s.svc.groups.FreshAsOf(g)
	return at, sure && s.svc.cluster.Elapsed()-at <= s.maxStale
}

// replica returns this node's replica of the group that has the next record, or nil.
func (s *Subscription) replica() *shardgroup.Group {
	s.r = s.svc.groups.Current(s.r)
	return s.svc.groups.Get(s.r.Shard.GroupAt(s.next))
}

// withoutDeadline returns the context for reading records that are already stored. The deadline of
// Next limits only the wait for new records, and its callers take a timeout to mean that there are none,
// so it must not cut short a slow read of history. A cancellation before that deadline does end the read.
func (svc *Service) withoutDeadline(next context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(svc.cluster.Context(), timeout)
	if next.Err() != nil {
		return ctx, cancel
	}
	stop := context.AfterFunc(next, func() {
		if !errors.Is(next.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})
	return ctx, func() { stop(); cancel() }
}

// await waits until the local replica may have more records or the claim is due. The next read reports
// any error.
func (s *Subscription) await(ctx context.Context, p Part) (Part, error) {
	if !s.waiting.serves(ctx) {
		var timeout time.Duration
		if s.claim != nil {
			timeout = ClaimEvery
		}
		s.waiting.close()
		s.waiting = s.svc.newWaitScope(ctx, timeout)
	}
	if g := s.replica(); g != nil {
		_ = s.svc.waitForChange(s.waiting.ctx, s.r, g, p.Next) // p.Next is past any expired records
	}
	return p, ctx.Err()
}

// wait waits for records on the leader. It returns after ClaimEvery if the subscription must renew a
// claim or could switch to a follower.
func (s *Subscription) wait(ctx context.Context, req ReadRequest) (Part, error) {
	if s.claim == nil && s.maxStale == 0 {
		return s.readFromLeader(ctx, req)
	}
	brief, cancel := context.WithTimeout(ctx, ClaimEvery)
	defer cancel()
	p, err := s.readFromLeader(brief, req)
	if err == nil || brief.Err() == nil || ctx.Err() != nil {
		return p, err
	}
	req.Wait = false // reading the available records may take longer than ClaimEvery
	p, err = s.readFromLeader(ctx, req)
	p.Stale = p.Stale && p.Records > 0
	return p, err
}

// poll returns the available records although the context has ended. They may be on another node, so
// the call needs a context of its own.
func (s *Subscription) poll(ended context.Context, req ReadRequest) (Part, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ended), cluster.OperationTimeout)
	defer cancel()
	p, err := s.readFromLeader(ctx, req)
	switch {
	case err != nil || p.hasNews():
		return p, err
	case p.Stale: // only a leader knows whether there are more
		return Part{}, cluster.ErrNoLeader
	}
	s.unreadSinceMs = p.UnreadSinceMs
	return Part{}, ended.Err()
}

// readFromLeader reads from the shard's leader, on whichever node that is.
func (s *Subscription) readFromLeader(ctx context.Context, req ReadRequest) (Part, error) {
	p, err := s.svc.read(ctx, s.r, req)
	if err == nil {
		s.forwarded = p.Forwarded
	}
	return p, err
}

func (s *Subscription) event(p Part) stream.SubscriptionEvent {
	var counts filterCounts
	if s.filter != nil {
		counts = s.filter.counts
	}
	return stream.SubscriptionEvent{
		Shard: s.shard, Blocks: p.Blocks, Continuation: s.continuation(), Next: s.next,
		MillisBehind: p.MillisBehind, StaleMs: s.staleMs(), Forwarded: s.forwarded, Ended: p.Ended, Children: p.Children,
		Expired: p.Expired, Filtered: s.filter != nil,
		Skipped: counts[filter.Unmatched] + counts[filter.NotJSON], NotJSON: counts[filter.NotJSON],
	}
}

// continuation returns a number between the last record delivered and the next one. It is the
// number of no record, so reading AT it and AFTER it both resume with the next record.
func (s *Subscription) continuation() stream.Sequence {
	if s.next <= 1 {
		return s.shard.Start
	}
	seq := s.shard.Start
	seq.Position = s.next - 1
	return seq.Gap()
}

// Idle returns an event without records, to keep an idle subscriber informed. Its MillisBehind is 1 if
// records wait for the limit on scans, and otherwise 0.
func (s *Subscription) Idle() stream.SubscriptionEvent {
	e := s.event(Part{})
	if f := s.filter; f.active() && s.behind && (f.turn.waiting || f.turn.granted) {
		e.MillisBehind = 1
	}
	return e
}

// FollowsWrites reports whether the subscription is near the end of a shard that has had a write within
// the last two seconds. It is false if this node has no replica of the shard.
func (s *Subscription) FollowsWrites() bool {
	const recentMs = 2000
	g := s.replica()
	if g == nil {
		return false
	}
	st, ok := g.Machine.Shard(s.r.Shard.ID)
	return ok && g.Coalescer.NowMs()-st.LastArrivalMs < recentMs && nearTail(g, s.r.Shard.ID, s.next)
}

// Close ends the subscription.
func (s *Subscription) Close() {
	if s.claim != nil && !s.closed {
		s.claim.release()
	}
	s.stopFiltering()
	s.pace.Close()
	s.listener.Stop()
	s.waiting.close()
	s.closed = true
}

// staleMs returns an upper bound on the staleness of the last part, or 0 if the leader served it.
func (s *Subscription) staleMs() int64 {
	if !s.fromFollower {
		return 0
	}
	return max(1, (s.svc.cluster.Elapsed() - s.asOf).Milliseconds())
}
