package fetch

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/throttle"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	// TakeoverDelay is the minimum age at which a subscription can be taken over.
	TakeoverDelay = 5 * time.Second
	// ClaimEvery is how often a subscription renews its claim.
	ClaimEvery = time.Second
	// claimLife is how long the leader keeps a claim that is not renewed.
	claimLife = 10 * time.Second
)

// claimKey identifies a shard and consumer, which have at most one subscription at a time.
type claimKey struct {
	Shard    stream.ShardID `json:"Shard"`
	Consumer string         `json:"Consumer"`
	Created  int64          `json:"Created"`
}

// claim is the leader's record of a subscription. A new leader learns of it at the next renewal.
type claim struct {
	claimant
	term  uint64 // the leader's term when it was recorded
	since time.Time
	heard time.Time
}

// claimant identifies a subscription. A holder's later attempt supersedes its earlier ones, which were
// disconnected even if the leader has not noticed.
type claimant struct {
	Token   string `json:"Token"`
	Holder  string `json:"Holder,omitempty"`
	Attempt uint32 `json:"Attempt,omitempty"`
}

func (c claimant) follows(o claimant) bool {
	return c.Holder != "" && c.Holder == o.Holder && c.Attempt > o.Attempt
}

// claims are the subscriptions to the shards that this node leads.
type claims struct {
	mu    sync.Mutex
	of    map[claimKey]claim
	swept time.Time
	begun *quota.Keyed[claimKey] // limits new subscriptions to one per second; nil without quotas
}

// claimCall acquires, renews or releases a claim.
type claimCall struct {
	Key claimKey `json:"Key"`
	claimant
	Begin bool `json:"Begin"`
	End   bool `json:"End"`
}

// claimResult is the outcome of a claimCall.
type claimResult uint8

const (
	claimHeld  claimResult = iota // the caller has the claim
	claimTaken                    // another subscription has it
	claimEarly                    // free, but the consumer subscribed less than a second ago
)

// take processes a claimCall. Claims from an earlier term, or too old, are ignored, because another
// node may have led since.
func (c *claims) take(call claimCall, term uint64, now time.Time) claimResult {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = make(map[claimKey]claim)
	}
	c.sweep(now)
	held, ok := c.of[call.Key]
	ok = ok && held.term == term && now.Sub(held.heard) <= claimLife
	mine := ok && held.Token == call.Token
	free := !ok || call.follows(held.claimant) || call.Begin && now.Sub(held.since) >= TakeoverDelay && !held.follows(call.claimant)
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

func (svc *Service) handleClaim(ctx context.Context, c claimCall) (claimResult, error) {
	r, err := svc.groups.ShardByID(ctx, c.Key.Shard)
	if err != nil {
		return claimTaken, err
	}
	g := svc.groups.Get(r.Shard.Group)
	if g == nil || !svc.cluster.Standalone() && !g.Coalescer.Serving() {
		return claimTaken, cluster.ErrNoLeader
	}
	_, term := g.Raft.Leadership()
	// A move ends the leader's knowledge of claims, as an election does.
	return svc.claims.take(c, uint64(r.Shard.History.Count())<<32+term, svc.cluster.Now()), nil
}

// heldClaim is a subscription's side of its claim.
type heldClaim struct {
	svc    *Service
	of     metadata.Resource
	call   claimCall
	shard  shardgroup.ShardRef
	asked  time.Time
	filter string // of the consumer, at the last renewal
}

// SubscribeConsumer implements broker.Broker.SubscribeConsumer, which documents it.
func (svc *Service) SubscribeConsumer(ctx context.Context, of metadata.Resource, shard string, from stream.From) (*Subscription, error) {
	return svc.subscribeFor(ctx, of, shard, from, Terms{})
}

func (svc *Service) subscribeFor(ctx context.Context, of metadata.Resource, shard string, from stream.From, t Terms) (*Subscription, error) {
	if t.Unlimited && svc.throttle.Enabled() && !svc.cfg.UnlimitedConsumers {
		return nil, errLimited
	}
	svc.learnFilters(ctx)
	c, err := svc.activeConsumer(ctx, of)
	if err != nil {
		return nil, err
	}
	s, err := svc.Subscribe(ctx, of.Stream, shard, from)
	if err != nil {
		return nil, err
	}
	of.CreatedSec = c.CreatedSec
	h := &heldClaim{svc: svc, of: of, shard: s.r, filter: c.Filter, call: claimCall{
		Key:      claimKey{Shard: s.r.Shard.ID, Consumer: c.Name, Created: c.CreatedSec},
		claimant: claimant{Token: rand.Text(), Holder: t.Holder, Attempt: t.Attempt}, Begin: true,
	}}
	if err := h.ask(ctx); err != nil {
		return nil, err
	}
	h.call.Begin = false
	s.claim = h
	if err := s.followAttachedFilter(); err != nil {
		s.Close()
		return nil, err
	}
	if svc.throttle.Enabled() && !t.Unlimited {
		s.pace = svc.throttle.Pace(s.r.Shard.ID, throttle.Consumer{Name: c.Name, CreatedSec: c.CreatedSec})
	}
	return s, nil
}

// errLimited rejects a request for an unlimited consumer.
var errLimited = stream.Errorf(stream.CodeAccessDenied, "unlimited consumers are disabled; start the node with --unlimited-consumers to allow them")

// activeConsumer finds a consumer that may read.
func (svc *Service) activeConsumer(ctx context.Context, of metadata.Resource) (*metadata.Consumer, error) {
	s, err := svc.groups.StreamNamed(ctx, of.Stream)
	if err != nil {
		return nil, err
	}
	c, ok := s.Consumer(of.Consumer, of.CreatedSec, svc.cluster.MetadataTimeMs())
	if (!ok || c.StatusAt(svc.cluster.MetadataTimeMs()) == metadata.ConsumerDeleting) && !svc.cluster.Standalone() { // it may have been registered again
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		if s, ok = svc.meta.Stream(of.Stream); ok {
			c, ok = s.Consumer(of.Consumer, of.CreatedSec, svc.cluster.MetadataTimeMs())
		}
	}
	if !ok {
		return nil, svc.account.NoConsumer(of.Consumer, of.Stream)
	}
	if c.StatusAt(svc.cluster.MetadataTimeMs()) != metadata.ConsumerActive {
		return nil, svc.account.ConsumerNotActive(of.Stream, c)
	}
	return c, nil
}

// ask sends the claim to the leader of the shard's group.
func (h *heldClaim) ask(ctx context.Context) error {
	with := h.svc.cluster.WithLeader
	if !h.asked.IsZero() { // a subscription that has begun continues with stale reads
		with = h.svc.cluster.WithLeaderUntilStale
	}
	became, _, err := shardgroup.AtHead(ctx, h.svc.groups, h.shard, with, callClaim, h.call)
	switch {
	case err != nil:
		return err
	case became == claimTaken:
		return h.svc.account.Subscribed(h.of, h.call.Key.Shard.Index)
	case became == claimEarly:
		return h.svc.account.SubscribedTooSoon(h.of, h.call.Key.Shard.Index)
	}
	h.asked = h.svc.cluster.Now()
	return nil
}

// due reports whether the claim must be renewed.
func (h *heldClaim) due() bool { return h.svc.cluster.Now().Sub(h.asked) >= ClaimEvery }

// renew renews the claim. A reader that does not wait for records passes a context that has ended, and
// must still reach a leader on another node.
func (h *heldClaim) renew(ctx context.Context) error {
	detached := ctx.Err() != nil
	if detached {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(h.svc.cluster.Context(), ClaimEvery)
		defer cancel()
	}
	c, err := h.svc.activeConsumer(ctx, h.of)
	if err != nil {
		return err
	}
	h.filter = c.Filter
	if err := h.ask(ctx); err != nil {
		if stream.CodeOf(err) != stream.CodeUnavailable && (!detached || ctx.Err() == nil) {
			return err
		}
		h.asked = h.svc.cluster.Now() // without a leader, no other subscription can take over
	}
	return nil
}

// release releases the claim in the background. If that fails, the claim expires.
func (h *heldClaim) release() {
	h.call.End = true
	ctx, cancel := context.WithTimeout(h.svc.cluster.Context(), h.svc.cluster.LeaderTimeout())
	h.svc.cluster.Go(func() {
		defer cancel()
		_ = h.ask(ctx)
	})
}
