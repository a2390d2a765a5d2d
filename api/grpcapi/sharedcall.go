package grpcapi

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/wake"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// A SubscribeShards call serves many subscriptions, its members, with three goroutines:
//
//	receiver --starts, grants--> loop --events--> outbox --> sender
//	shards ------new records---^  | ^                ^
//	                              v |                |
//	                         workers, sweeps --------'
//
// The loop reads what is in memory, for all members that were woken, so that their events share a message.
//
// Invariant: the loop waits only for the client. It hands a member to a worker for any read that may wait
// for something else, or to a sweep if many members of a stream are far behind. Until the member is handed
// back, only its holder uses it. A member without credit has no holder and holds no records.

const (
	// memberBytes is what an idle member holds, with its part of the broker.
	memberBytes = 2 << 10
	// maxCommands and maxStartBytes limit a request.
	maxCommands, maxStartBytes = 500, 2 << 10
	// reviewEvery is how often the loop checks what no shard reports: leadership, claims and idle time.
	reviewEvery = 500 * time.Millisecond
)

var errCanceled = errors.New("the client has canceled the subscription")

// subscriptionService is runnel.v1.SubscriptionService.
type subscriptionService struct {
	runnelv1.UnimplementedSubscriptionServiceServer

	records     *recordService[*broker.Subscription]
	members     *memory.Share
	sweeps      atomic.Int64 // how many are running
	windowBytes atomic.Int64 // that they hold
}

// sharedCall is one SubscribeShards call.
type sharedCall struct {
	service *subscriptionService
	ctx     context.Context
	end     context.CancelCauseFunc
	out     outbox
	busy    sync.WaitGroup // workers and sweeps
	signal  wake.Signal

	prompt, bulk workQueue // bulk is for members that are far behind

	// Shards lock mu on the path of writes, so nothing may wait while it is held.
	mu       sync.Mutex
	members  map[uint64]*member // nil once the call has ended
	woken    []*member
	finished bool // the client will send no more commands

	// Only the loop uses these.
	streams     map[string]int // how many members each stream has
	sweeps      map[sweepKey]*sweep
	polls       map[string]*workQueue // by the node that is polled
	idleReviews int                   // after so many without a message, a member sends an empty one
}

// SubscribeShards implements runnelv1.SubscriptionServiceServer.
func (s *subscriptionService) SubscribeShards(gs runnelv1.SubscriptionService_SubscribeShardsServer) error {
	ctx, end := context.WithCancelCause(gs.Context())
	defer end(nil)
	records := s.records
	defer records.stopping.AfterClose(records.cfg.Stopping, func() { end(errStopping) })()
	records.pushes.join()
	defer records.pushes.leave()
	c := &sharedCall{
		service: s, ctx: ctx, end: end, out: outbox{memory: records.pushes, end: end, filled: wake.New()}, signal: wake.New(),
		members: map[uint64]*member{}, streams: map[string]int{}, sweeps: map[sweepKey]*sweep{}, polls: map[string]*workQueue{},
	}
	c.prompt = workQueue{call: c, slots: promptSlots, timeout: promptTimeout}
	c.bulk = workQueue{call: c, slots: bulkSlots, timeout: bulkTimeout}
	go func() {
		if err := c.receive(gs); err != nil {
			end(err)
		}
	}()
	go func() {
		if err := c.out.send(ctx, gs, records.pace); err != nil {
			end(err)
		}
		end(io.EOF)
	}()
	if ctx.Value(sessionKey{}) != nil {
		go watch(ctx, c.checkRights, end)
	}
	defer c.close()
	c.loop()
	if err := context.Cause(ctx); !errors.Is(err, io.EOF) {
		return wire.Status(err)
	}
	return nil
}

// receive carries out the client's commands.
func (c *sharedCall) receive(gs runnelv1.SubscriptionService_SubscribeShardsServer) error {
	for lastID := uint64(0); ; {
		req, err := gs.Recv()
		if errors.Is(err, io.EOF) {
			c.mu.Lock()
			c.finished = true
			c.mu.Unlock()
			c.signal.Notify()
			return nil
		}
		if err != nil {
			return err
		}
		if n := len(req.GetCommands()); n > maxCommands {
			return stream.Errorf(stream.CodeValidation, "the request has %d commands; the limit is %d", n, maxCommands)
		}
		for _, command := range req.GetCommands() {
			id := command.GetId()
			switch command := command.GetCommand().(type) {
			case *runnelv1.ShardCommand_Start:
				if id <= lastID {
					return stream.Errorf(stream.CodeValidation, "the ID of a new subscription must be greater than %d, not %d", lastID, id)
				}
				lastID = id
				if err := c.start(id, command.Start); err != nil {
					return err
				}
			case *runnelv1.ShardCommand_Grant:
				if m := c.member(id); m != nil {
					m.grant(command.Grant)
				}
			case *runnelv1.ShardCommand_Cancel:
				if m := c.member(id); m != nil && command.Cancel {
					m.fail(errCanceled)
				}
			default:
				return stream.Errorf(stream.CodeValidation, "a command must be start, grant or cancel")
			}
		}
	}
}

func (c *sharedCall) member(id uint64) *member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members[id]
}

// start adds a member, or tells the client why not. An error ends the call.
func (c *sharedCall) start(id uint64, start *runnelv1.SubscribeStart) error {
	if pattern := start.GetFilter(); len(pattern) > filter.MaxPatternBytes {
		_, tooLong := filter.Parse(pattern)
		return c.reject(id, tooLong)
	}
	size := proto.Size(start) - len(start.GetFilter())
	if size > maxStartBytes {
		return c.reject(id, stream.Errorf(stream.CodeValidation, "the start message has %d bytes; the limit is %d", size, maxStartBytes))
	}
	if !c.service.members.TryAcquire(memberBytes) {
		return c.reject(id, errNoRoom)
	}
	m := &member{call: c, id: id, start: start, as: broker.Resource{Stream: start.GetStream(), Consumer: start.GetConsumer().GetName()}}
	m.pusher = pusher[*broker.Subscription]{service: c.service.records, out: m, end: m.fail, credit: flow.NewCredit()}
	c.mu.Lock()
	open := c.members != nil
	if open {
		c.members[id] = m
	}
	c.mu.Unlock()
	if !open {
		c.service.members.Release(memberBytes)
		return context.Cause(c.ctx)
	}
	m.wake()
	return nil
}

var errNoRoom = stream.Errorf(stream.CodeOverloaded, "the node has too many open subscriptions and no memory for more; close some, or %s", memory.Remedy)

// reject waits for room, so that a client which does not read cannot pile up errors.
func (c *sharedCall) reject(id uint64, why error) error {
	if err := c.out.awaitRoom(c.ctx, 2*pushBytes); err != nil {
		return err
	}
	defer c.out.flush()
	return c.report(id, why)
}

func (c *sharedCall) report(id uint64, why error) error {
	return c.out.add(&runnelv1.ShardEvent{Id: id, Event: &runnelv1.ShardEvent_Error{Error: wire.FromError(why)}})
}

// loop serves the members that were woken, until the call ends.
func (c *sharedCall) loop() {
	every := min(reviewEvery, c.service.records.cfg.IdleEvery/2)
	c.idleReviews = int(c.service.records.cfg.IdleEvery / every)
	review := time.NewTicker(every)
	defer review.Stop()
	var woken []*member
	for {
		select {
		case <-c.signal:
		case <-review.C:
			c.review()
		case <-c.ctx.Done():
			return
		}
		c.mu.Lock()
		woken, c.woken = c.woken, woken[:0]
		c.mu.Unlock()
		share := c.service.records.pushes.share()
		for _, m := range woken {
			if c.out.awaitRoom(c.ctx, share) != nil {
				return
			}
			m.woken.Store(false)
			if !m.handed.Load() && !m.removed {
				m.serve(share)
			}
		}
		clear(woken)
		for _, s := range c.sweeps {
			s.begin()
		}
		c.mu.Lock()
		done := c.finished && len(c.members) == 0
		c.mu.Unlock()
		if done {
			c.out.finish()
		} else if c.out.size() > 0 {
			c.out.flush()
		}
	}
}

func (c *sharedCall) all() []*member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.AppendSeq(make([]*member, 0, len(c.members)), maps.Values(c.members))
}

// checkRights ends the members whose rights have lapsed. It is not the loop's job, because the client
// could delay that.
func (c *sharedCall) checkRights() error {
	verdicts := map[broker.Resource]error{}
	for _, m := range c.all() {
		if !m.begun.Load() { // its start checks the rights
			continue
		}
		denied, known := verdicts[m.as]
		if !known {
			denied = allowSubscription(c.ctx, m.as)
			verdicts[m.as] = denied
		}
		if denied != nil {
			m.fail(denied)
		}
	}
	return nil
}

// review wakes the members that can no longer rely on their listeners, or must tell the client that they are idle.
func (c *sharedCall) review() {
	for _, m := range c.all() {
		if !m.handed.Load() && m.sub != nil && m.hasCredit() {
			if m.silent++; m.polled || m.silent >= c.idleReviews || !m.sub.Listening() {
				m.polled = false
				m.wake()
			}
		}
	}
	for key, s := range c.sweeps {
		if s.idle() {
			delete(c.sweeps, key)
		}
	}
}

// remove ends a member that the loop holds, and tells the client of an error.
func (c *sharedCall) remove(m *member, why error) {
	c.mu.Lock()
	delete(c.members, m.id)
	c.mu.Unlock()
	if m.counted {
		if c.streams[m.as.Stream]--; c.streams[m.as.Stream] == 0 {
			delete(c.streams, m.as.Stream)
		}
	}
	m.close()
	if why != errCanceled && why != errShardEnded { //nolint:errorlint // neither is wrapped
		if err := c.report(m.id, why); err != nil {
			c.end(err)
		}
	}
}

// close releases everything. It does not keep the client waiting for a worker whose read hangs.
func (c *sharedCall) close() {
	c.end(nil)
	c.prompt.close()
	c.bulk.close()
	for _, q := range c.polls {
		q.close()
	}
	released := make(chan struct{})
	go func() {
		defer close(released)
		c.release()
	}()
	select {
	case <-released:
	case <-time.After(reviewEvery):
	}
}

// release waits for the holders of members, and releases all memory.
func (c *sharedCall) release() {
	c.busy.Wait()
	c.mu.Lock()
	members := c.members
	c.members, c.woken = nil, nil
	c.mu.Unlock()
	for _, m := range members {
		m.close()
	}
	c.out.close()
}
