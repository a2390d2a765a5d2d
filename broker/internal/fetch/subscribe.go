package fetch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Subscription is a reader that waits. It holds no block between two calls of
// Next and owns no goroutine: who does not call costs nothing. One goroutine
// may use it at a time.
type Subscription struct {
	svc    *Service
	r      shardgroup.ShardRef
	shard  stream.ShardInfo // as it was last read
	next   stream.Position
	closed bool
	claim  *heldClaim // of a registered consumer

	maxStale     time.Duration // 0: only the leader is read
	fromFollower bool          // this node's replica told the last part, and does not lead
	asOf         time.Duration // what it then surely had, on the node's own clock
	forwarded    bool          // another node told it
}

// Terms are what a subscriber may ask for beside the place. The zero value reads what
// the leader has, for nobody, at no rate.
type Terms struct {
	// Consumer names a registered consumer of the stream. The subscription then has that
	// consumer's place at the shard and its rate, as SubscribeConsumer tells.
	Consumer string
	// Holder names the subscriber, and Attempt counts how often it has begun: it takes its
	// own place again at once if it was cut off. Empty: each subscription is another's.
	Holder  string
	Attempt uint32
	// Unlimited lifts the consumer's rate. CodeAccessDenied unless the node allows it.
	Unlimited bool
	// MaxStale lets this node serve from a replica that does not lead, as long as that
	// surely has all that was stored so long ago.
	MaxStale time.Duration
}

// Subscribe begins to read a shard at a place. It charges no read quota.
func (svc *Service) Subscribe(ctx context.Context, name, shard string, from stream.From) (*Subscription, error) {
	if svc.cluster.Context().Err() != nil {
		return nil, cluster.ErrStopping
	}
	r, err := svc.readable(ctx, name, shard)
	if err != nil {
		return nil, err
	}
	next, err := svc.locate(ctx, r, locateCall{From: from, Caller: "SubscribeToShard"})
	if err != nil {
		return nil, err
	}
	return &Subscription{svc: svc, r: r, shard: shardgroup.ShardInfo(r.Shard), next: next}, nil
}

// SubscribeOn is Subscribe on terms.
func (svc *Service) SubscribeOn(ctx context.Context, name, shard string, from stream.From, t Terms) (*Subscription, error) {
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
	s.maxStale = t.MaxStale
	return s, nil
}

// Rewind has the next call of Next begin at a place that it has passed.
func (s *Subscription) Rewind(to stream.Position) { s.next = min(s.next, to) }

// Next waits until there are records after those it has returned, and returns
// them: whole blocks of at most maxBytes, or one that is larger. At the end of a
// closed shard it returns an event with Ended set and the children; after that
// it returns the same again. The error is the context's, or a *stream.Error. A
// ctx that has ended already still gets what is there.
func (s *Subscription) Next(ctx context.Context, maxBytes int) (stream.SubscriptionEvent, error) {
	if s.closed {
		return stream.SubscriptionEvent{}, stream.Errorf(stream.CodeUnavailable, "the subscription is closed")
	}
	for {
		if s.svc.cluster.Context().Err() != nil {
			return stream.SubscriptionEvent{}, cluster.ErrStopping
		}
		if s.claim != nil {
			if err := s.claim.renew(ctx); err != nil {
				return stream.SubscriptionEvent{}, err
			}
		}
		p, err := s.read(ctx, maxBytes)
		if err != nil {
			return stream.SubscriptionEvent{}, err
		}
		if s.claim != nil {
			s.claim.pace.Spend(s.svc.cluster.Now(), float64(p.Bytes))
		}
		s.next, s.shard = p.Next, p.Shard
		if p.Records > 0 || p.Ended {
			return s.event(p), nil
		}
		if p.Stale { // there is nobody to wait for
			return stream.SubscriptionEvent{}, cluster.ErrNoLeader
		}
	}
}

// read gets what is there, or waits for it as long as ctx lasts. The part may be empty: then
// it is to be asked for again.
func (s *Subscription) read(ctx context.Context, maxBytes int) (Part, error) {
	req := ReadRequest{From: s.next, MaxRecords: stream.MaxReadRecords, MaxBytes: max(maxBytes, 1), Whole: true}
	p, here := s.readLocal(ctx, req)
	switch {
	case here && (p.Records > 0 || p.Ended):
		return p, nil
	case here && ctx.Err() != nil:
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
	return p, err
}

// readLocal gets what this node has at once, if it leads or its replica is new enough. That is
// nearly all that a subscriber does who is seldom idle: it must cost little.
func (s *Subscription) readLocal(ctx context.Context, req ReadRequest) (p Part, ok bool) {
	s.fromFollower = false
	g := s.svc.groups.Get(s.r.Shard.Group)
	if g == nil {
		return Part{}, false
	}
	if !s.svc.canServe(g, req) {
		if s.maxStale == 0 {
			return Part{}, false
		}
		// Looked at before it is read: what comes in between is known, and not promised.
		at, sure := s.svc.groups.FreshAsOf(g)
		if !sure || s.svc.cluster.Elapsed()-at > s.maxStale {
			return Part{}, false
		}
		req.follower, s.asOf = true, at
	}
	req.Shard = s.r.Shard.ID
	p, err := s.svc.ReadLocal(ctx, req)
	if err != nil { // who is asked properly says why
		return Part{}, false
	}
	s.fromFollower, s.forwarded = req.follower, false
	return p, true
}

// await returns when this node may have more than an empty part, or is to be looked at
// again: the next read tells what became of it.
func (s *Subscription) await(ctx context.Context, p Part) (Part, error) {
	waiting, cancel := ctx, context.CancelFunc(func() {})
	if s.claim != nil {
		waiting, cancel = context.WithTimeout(ctx, ClaimEvery)
	}
	defer cancel()
	if g := s.svc.groups.Get(s.r.Shard.Group); g != nil {
		_ = s.svc.waitFor(waiting, s.r, g, p.Next) // which is behind what has expired
	}
	return p, ctx.Err()
}

// wait reads what is there or comes. A registered consumer waits no longer than until his
// claim is to be looked at again, and one who takes what is stale until there may be a replica.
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
	req.Wait = false // to read what is there may take longer
	p, err = s.readFromLeader(ctx, req)
	p.Stale = p.Stale && p.Records > 0
	return p, err
}

// poll gets what is there, though ctx has ended: it may be at another node, which
// ctx must not forbid to ask.
func (s *Subscription) poll(ended context.Context, req ReadRequest) (Part, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ended), cluster.OperationTimeout)
	defer cancel()
	p, err := s.readFromLeader(ctx, req)
	switch {
	case err != nil || p.Records > 0 || p.Ended:
		return p, err
	case p.Stale: // there may be more, which only a leader knows
		return Part{}, cluster.ErrNoLeader
	}
	return Part{}, ended.Err()
}

// readFromLeader reads wherever the shard is led.
func (s *Subscription) readFromLeader(ctx context.Context, req ReadRequest) (Part, error) {
	p, err := s.svc.read(ctx, s.r, req)
	if err == nil {
		s.forwarded = p.Forwarded
	}
	return p, err
}

func (s *Subscription) event(p Part) stream.SubscriptionEvent {
	return stream.SubscriptionEvent{
		Shard: s.shard, Blocks: p.Blocks, Continuation: s.continuation(), Next: s.next,
		MillisBehind: p.MillisBehind, StaleMs: s.staleMs(), Forwarded: s.forwarded, Ended: p.Ended, Children: p.Children,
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

// Idle is what to tell a subscriber that has heard nothing for a while.
func (s *Subscription) Idle() stream.SubscriptionEvent { return s.event(Part{}) }

// waitFor returns when reading again from a position may give something else.
func (svc *Service) waitFor(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, next stream.Position) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(svc.cluster.Context(), cancel)
	defer stop()
	st, err := svc.state(r, g)
	if err != nil {
		return err
	}
	if st.Phase == shardlog.Closed && next > st.LastPosition {
		err = svc.waitForChildren(ctx, r)
	} else {
		err = svc.waitForRecords(ctx, r, g, next)
	}
	if err != nil && svc.cluster.Context().Err() != nil {
		return cluster.ErrStopping
	}
	return svc.readError(r, err)
}

// leadershipPollInterval is how often one who waits for records looks whether this node leads
// still: after that nothing would wake it.
const leadershipPollInterval = 500 * time.Millisecond

func (svc *Service) waitForRecords(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, next stream.Position) error {
	if svc.cluster.Standalone() {
		return g.Machine.Wait(ctx, r.Shard.ID, next)
	}
	brief, cancel := context.WithTimeout(ctx, leadershipPollInterval)
	defer cancel()
	err := g.Machine.Wait(brief, r.Shard.ID, next)
	if err != nil && brief.Err() != nil && ctx.Err() == nil {
		return nil
	}
	return err
}

// waitForChildren returns when the map has flipped.
func (svc *Service) waitForChildren(ctx context.Context, r shardgroup.ShardRef) error {
	for {
		now, ok := svc.meta.StreamByID(r.Stream.ID)
		if !ok {
			return svc.account.ShardGone(r.Shard.ID.Index, r.Stream.Name)
		}
		if sh, ok := now.Shard(r.Shard.ID.Index); !ok || sh.Phase == metadata.Closed {
			return nil
		}
		select {
		case <-now.Superseded():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Close ends the subscription.
func (s *Subscription) Close() {
	if s.claim != nil && !s.closed {
		s.claim.release()
	}
	s.closed = true
}

// staleMs is how old at most what the subscription last told was, 0 if the leader told it.
func (s *Subscription) staleMs() int64 {
	if !s.fromFollower {
		return 0
	}
	return max(1, (s.svc.cluster.Elapsed() - s.asOf).Milliseconds())
}
