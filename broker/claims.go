package broker

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/stream"
)

const (
	// claimRest is how long a new subscription can not be taken over.
	claimRest = 5 * time.Second
	// claimEvery is how often a subscription makes sure that it has not been taken over.
	claimEvery = time.Second
	// claimLife is how long the leader remembers one that does not say that it goes on.
	claimLife = 10 * time.Second
	// consumerBytes is what a registered consumer gets of a shard in a second.
	consumerBytes = 2 << 20
)

// claimKey is what only one subscription has at a time: a shard, for a consumer.
type claimKey struct {
	Shard    stream.ShardID
	Consumer string
	Created  int64
}

// claim is a subscription as the leader of the shard's group knows it. A new leader learns
// of it when it next says that it goes on.
type claim struct {
	claimant
	term  uint64 // of the leader that it was made known to
	since time.Time
	heard time.Time
}

// claimant is a subscription. Those of one holder follow each other: a later one has been
// made because the one before was cut off, though nobody has told that yet.
type claimant struct {
	Token   string
	Holder  string `json:",omitempty"`
	Attempt uint32 `json:",omitempty"`
}

func (c claimant) follows(o claimant) bool {
	return c.Holder != "" && c.Holder == o.Holder && c.Attempt > o.Attempt
}

// claims are the subscriptions to the shards that this node leads.
type claims struct {
	mu    sync.Mutex
	of    map[claimKey]claim
	swept time.Time
	begun *quota.Keyed[claimKey] // subscriptions, one a second each; nil without quotas
}

// claimCall takes a shard for a consumer, or says that a subscription goes on, or ends it.
type claimCall struct {
	Key claimKey
	claimant
	Begin bool
	End   bool
}

// claimed is what becomes of a claim.
type claimed uint8

const (
	claimHeld  claimed = iota // the shard is the caller's
	claimTaken                // it is another's
	claimEarly                // it is free, but the consumer had it less than a second ago
)

// take answers whether the shard is the caller's. What this node was told in an earlier
// term, or too long ago, says nothing: another may have led since.
func (c *claims) take(call claimCall, term uint64, now time.Time) claimed {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = make(map[claimKey]claim)
	}
	c.sweep(now)
	held, ok := c.of[call.Key]
	ok = ok && held.term == term && now.Sub(held.heard) <= claimLife
	mine := ok && held.Token == call.Token
	free := !ok || call.follows(held.claimant) || call.Begin && now.Sub(held.since) >= claimRest && !held.follows(call.claimant)
	switch {
	case call.End:
		if mine {
			delete(c.of, call.Key)
		}
		return claimHeld
	case mine:
		held.heard = now
		c.of[call.Key] = held
		return claimHeld
	case !free:
		return claimTaken
	case call.Begin && call.Attempt == 0 && c.begun != nil && !c.begun.Take(now, call.Key):
		return claimEarly
	}
	c.of[call.Key] = claim{claimant: call.claimant, term: term, since: now, heard: now}
	return claimHeld
}

func (c *claims) sweep(now time.Time) {
	if now.Sub(c.swept) < claimLife {
		return
	}
	c.swept = now
	for k, held := range c.of {
		if now.Sub(held.heard) > claimLife {
			delete(c.of, k)
		}
	}
}

func (b Local) claimHere(ctx context.Context, c claimCall) (claimed, error) {
	r, err := b.readerOf(ctx, c.Key.Shard)
	if err != nil {
		return claimTaken, err
	}
	g := b.group(r.shard.Group)
	if g == nil || !b.alone() && !g.coalescer.Serving() {
		return claimTaken, errNoLeader
	}
	_, term := g.raft.Leadership()
	return b.claims.take(c, term, b.cfg.Now()), nil
}

// hold is a subscription's side of its claim, and its rate.
type hold struct {
	b     *Broker
	of    Resource
	call  claimCall
	group uint32
	asked time.Time
	pace  quota.Bucket
}

// SubscribeConsumer begins to read a shard as a registered consumer, at that consumer's own
// rate. One subscription reads a shard for a consumer: a second takes its place, or is refused
// with CodeInUse if the first is younger than five seconds. Next of one that has lost its place
// answers CodeInUse. Who begins more than once a second is refused with CodeLimitExceeded. Who is
// done closes the subscription.
func (b *Broker) SubscribeConsumer(ctx context.Context, of Resource, shard string, from From) (*Subscription, error) {
	return b.subscribeFor(ctx, of, shard, from, Terms{})
}

func (b *Broker) subscribeFor(ctx context.Context, of Resource, shard string, from From, t Terms) (*Subscription, error) {
	if t.Unlimited && b.cfg.Quotas && !b.cfg.UnlimitedConsumers {
		return nil, errLimited
	}
	c, err := b.activeConsumer(ctx, of)
	if err != nil {
		return nil, err
	}
	s, err := b.Subscribe(ctx, of.Stream, shard, from)
	if err != nil {
		return nil, err
	}
	of.CreatedSec = c.CreatedSec
	h := &hold{b: b, of: of, group: s.r.shard.Group, call: claimCall{
		Key:      claimKey{Shard: s.r.shard.ID, Consumer: c.Name, Created: c.CreatedSec},
		claimant: claimant{Token: rand.Text(), Holder: t.Holder, Attempt: t.Attempt}, Begin: true,
	}}
	if b.cfg.Quotas && !t.Unlimited {
		h.pace = quota.NewBucket(consumerBytes, consumerBytes, b.cfg.Now())
	}
	if err := h.ask(ctx); err != nil {
		return nil, err
	}
	h.call.Begin = false
	s.hold = h
	return s, nil
}

// errLimited refuses a consumer who wants no rate.
var errLimited = stream.Errorf(stream.CodeAccessDenied, "unlimited consumers are disabled; start the node with --unlimited-consumers to allow them")

// activeConsumer finds a consumer that may read.
func (b *Broker) activeConsumer(ctx context.Context, of Resource) (*metadata.Consumer, error) {
	s, err := b.streamNamed(ctx, of.Stream)
	if err != nil {
		return nil, err
	}
	c, ok := s.Consumer(of.Consumer, of.CreatedSec, b.metaMs())
	if !ok && !b.alone() {
		if err := b.freshen(ctx); err != nil {
			return nil, err
		}
		if s, ok = b.meta.StreamByID(s.ID); ok {
			c, ok = s.Consumer(of.Consumer, of.CreatedSec, b.metaMs())
		}
	}
	if !ok {
		return nil, b.account.NoConsumer(of.Consumer, of.Stream)
	}
	if c.StatusAt(b.metaMs()) != metadata.ConsumerActive {
		return nil, b.account.ConsumerNotActive(of.Stream, c)
	}
	return c, nil
}

// ask has the leader of the shard's group say whether the shard is this subscription's.
func (h *hold) ask(ctx context.Context) error {
	became := claimTaken
	err := h.b.atLeader(ctx, h.group, func(ctx context.Context, node string) (err error) {
		became, err = atNode(ctx, h.b, node, callClaim, h.call, h.b.Local().claimHere)
		return err
	})
	switch {
	case err != nil:
		return err
	case became == claimTaken:
		return h.b.account.Subscribed(h.of, h.call.Key.Shard.Index)
	case became == claimEarly:
		return h.b.account.SubscribedTooSoon(h.of, h.call.Key.Shard.Index)
	}
	h.asked = h.b.cfg.Now()
	return nil
}

// goOn returns when the subscription may read again, if it may.
func (h *hold) goOn(ctx context.Context) error {
	if h.b.cfg.Now().Sub(h.asked) >= claimEvery {
		if _, err := h.b.activeConsumer(ctx, h.of); err != nil {
			return err
		}
		if err := h.ask(ctx); err != nil {
			if stream.CodeOf(err) != stream.CodeUnavailable {
				return err
			}
			h.asked = h.b.cfg.Now() // without a leader there is nobody who could have taken over
		}
	}
	wait := h.pace.Wait(h.b.cfg.Now())
	if wait == 0 {
		return nil
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-h.b.ctx.Done():
		return errStopping
	}
}

// Rest is for how long the consumer's rate will keep Next from reading.
func (s *Subscription) Rest() time.Duration {
	if s.hold == nil {
		return 0
	}
	return s.hold.pace.Wait(s.b.cfg.Now())
}

// letGo ends the claim. Nobody waits for it: one that is not ended dies by itself.
func (h *hold) letGo() {
	h.call.End = true
	ctx, cancel := context.WithTimeout(h.b.ctx, h.b.cfg.leaderPatience)
	h.b.tasks.Go(func() {
		defer cancel()
		_ = h.ask(ctx)
	})
}
