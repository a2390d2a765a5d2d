package fetch

import (
	"context"
	"errors"
	"math"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/localread"
	"github.com/runnel-io/runnel/stream"
)

// This file lets one goroutine serve many subscriptions. None of its methods waits for records.

// noWaiting is a context in which nothing waits.
var noWaiting = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// OnChange sets the function that is called when TryNext may have news. It is called on the path of writes,
// and must return at once. OnChange must be called once, before TryNext.
func (s *Subscription) OnChange(changed func()) { s.listener = shardlog.NewListener(changed) }

// Listening reports whether an outcome of CaughtUp still holds. The caller must ask twice a second,
// because no call tells it of a lost leadership or of a claim that is due.
func (s *Subscription) Listening() bool {
	g := s.localReplica()
	return g != nil && s.listener.Hears(g.Machine, s.r.Shard.ID)
}

// Group returns the group that has the next record.
func (s *Subscription) Group() uint32 { return s.r.Shard.GroupAt(s.next) }

// localReplica returns the replica from which the subscription may read without asking another node, or nil.
func (s *Subscription) localReplica() *shardgroup.Group {
	if s.closed || s.svc.cluster.Context().Err() != nil || s.claim != nil && s.claim.due() {
		return nil
	}
	g := s.replica()
	if g == nil || s.svc.canServe(g, ReadRequest{}) {
		return g
	}
	if _, fresh := s.freshAsOf(g); fresh {
		return g
	}
	return nil
}

// TryNext is Next for records that are in this node's memory. It does not block, and leaves all errors to Next.
func (s *Subscription) TryNext(maxBytes int) (stream.SubscriptionEvent, localread.Outcome) {
	g := s.localReplica()
	if g == nil || !s.listener.Listen(g.Machine, s.r.Shard.ID) {
		s.listener.Stop()
		return stream.SubscriptionEvent{}, localread.MustWait
	}
	st, _ := visibleState(g, s.r.Shard.ID)
	switch atEnd := s.next > st.LastPosition; {
	case s.Rest() > 0 || atEnd && st.Phase != shardlog.Open:
		return stream.SubscriptionEvent{}, localread.MustWait
	case atEnd || inMemory(g, ReadRequest{Shard: s.r.Shard.ID, From: s.next, MaxBytes: math.MaxInt}):
	case st.Mirror == nil && !nearTail(g, s.r.Shard.ID, s.next):
		return stream.SubscriptionEvent{}, localread.Stored
	default:
		return stream.SubscriptionEvent{}, localread.MustWait
	}
	p, ok := s.readLocal(noWaiting, s.request(maxBytes))
	if !ok || !p.hasNews() && (p.MillisBehind > 0 || st.Phase != shardlog.Open) {
		return stream.SubscriptionEvent{}, localread.MustWait
	}
	if s.advance(p); !p.hasNews() {
		return stream.SubscriptionEvent{}, localread.CaughtUp
	}
	return s.news(p)
}

// news returns the event of a part, past which the subscription has advanced.
func (s *Subscription) news(p Part) (stream.SubscriptionEvent, localread.Outcome) {
	p, err := s.filtered(p)
	if err != nil {
		return stream.SubscriptionEvent{}, localread.MustWait
	}
	return s.event(p), localread.News
}

// Sweep is Next for a subscription whose last outcome was Stored. It waits only for this node's disk, and
// leaves all errors to Next. The outcome is Stored again if the window has no room for its next pack.
// The blocks are valid until the arena is released, and those under 8 KiB only until the window is.
func (s *Subscription) Sweep(ctx context.Context, w *localread.Window, a *borrow.Arena, maxBytes int) (stream.SubscriptionEvent, localread.Outcome) {
	if s.localReplica() == nil || s.Rest() > 0 {
		return stream.SubscriptionEvent{}, localread.MustWait
	}
	req := s.request(maxBytes)
	req.memory = replay.Memory{Arena: s.arena(a), Window: w}
	defer s.releaseArena()
	p, err := s.tryLocal(ctx, req)
	switch {
	case errors.Is(err, localread.ErrWindowFull):
		return stream.SubscriptionEvent{}, localread.Stored
	case err != nil || !p.hasNews():
		return stream.SubscriptionEvent{}, localread.MustWait
	}
	s.advance(p)
	return s.news(p)
}
