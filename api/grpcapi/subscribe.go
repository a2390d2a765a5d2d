package grpcapi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// lagsFrom is how many milliseconds a subscriber is behind whose next records may not be in
	// memory any more.
	lagsFrom = 100
	// replaysFrom is the lag in milliseconds from which throughput matters more than latency.
	replaysFrom = 2000
	maxHolder   = 128
)

type subscribeStream = grpc.BidiStreamingServer[runnelv1.SubscribeRequest, runnelv1.SubscribeResponse]

// pusher is one Subscribe call: one goroutine receives grants, one reads and
// sends. It reads only when there is credit, and keeps nothing while there is none.
type pusher[S Subscription] struct {
	service *recordService[S]
	grpc    subscribeStream
	end     context.CancelCauseFunc // ends the call
	started chan struct{}           // closed when start is there
	start   *runnelv1.SubscribeStart
	credit  *flow.Credit
	sub     S
	shard   uint32
	at      stream.Position // of the next record to send

	loans  []*loan   // of messages that may be on their way
	block  int       // bytes of the largest block in the last message
	behind int64     // milliseconds, as the client was last told
	due    time.Time // when the next message should be sent

	patience   context.Context // ends when the client is to hear something
	impatience context.CancelFunc
	blocks     []wire.Block // of the message that is being sent
}

func (s *recordService[S]) Subscribe(gs subscribeStream) error {
	ctx, cancel := context.WithCancelCause(gs.Context())
	defer cancel(nil)
	p := &pusher[S]{service: s, grpc: gs, end: cancel, started: make(chan struct{}), credit: flow.NewCredit()}
	go p.receive()
	defer s.stopping.AfterClose(s.cfg.Stopping, func() { cancel(errStopping) })()
	err := p.run(ctx)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	return wire.Status(err)
}

// run waits for the start and pushes until the shard ends (nil) or ctx does.
func (p *pusher[S]) run(ctx context.Context) error {
	select {
	case <-p.started:
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := p.begin(ctx); err != nil {
		return err
	}
	defer p.sub.Close()
	p.patience, p.impatience = context.WithTimeout(ctx, p.service.cfg.IdleEvery)
	defer func() { p.impatience() }()
	p.service.pushes.join()
	defer p.service.pushes.leave()
	defer p.settle()
	return p.push(ctx)
}

// begin finds the place and tells the client.
func (p *pusher[S]) begin(ctx context.Context) error {
	place, placeErr := from(p.start.GetFrom())
	terms, termsErr := termsOf(p.start)
	terms.LimitAnonymous = p.service.cfg.LimitSubscriptions
	terms.AcceptCompressed = p.start.GetAcceptCompressed() && !p.service.cfg.ForServices // see readFunc
	if p.start.GetAcceptVector() {
		ctx = compression.AcceptVector(ctx)
	}
	if err := cmp.Or(stream.CheckFullName(p.start.GetStream()), checkShard(p.start.GetShard()), placeErr, termsErr); err != nil {
		return err
	}
	of := broker.Resource{Stream: p.start.GetStream()}
	as := broker.Resource{Stream: of.Stream, Consumer: terms.Consumer}
	if err := cmp.Or(allow(ctx, of), allow(ctx, as)); err != nil {
		return err
	}
	sub, err := p.service.broker.SubscribeOn(ctx, p.start.GetStream(), p.start.GetShard(), place, terms)
	if err != nil {
		return err
	}
	begins := sub.Idle()
	p.sub, p.at, p.shard = sub, begins.Next, begins.Shard.ID.Index
	p.credit.Add(p.start.GetCredit())
	return p.grpc.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Started{
		Started: &runnelv1.SubscribeStarted{
			CreatedSec: begins.Shard.Start.CreatedSec, Shard: p.shard, Next: uint64(p.at), StreamId: uint64(begins.Shard.ID.Stream),
		},
	}})
}

// termsOf is what a subscriber asks for beside the place.
func termsOf(m *runnelv1.SubscribeStart) (broker.Terms, error) {
	t := broker.Terms{MaxStale: time.Duration(m.GetMaxStaleMs()) * time.Millisecond}
	t.StreamID, t.ReportExpired = stream.StreamID(m.GetStreamId()), m.GetReportExpired()
	c := m.GetConsumer()
	if c == nil {
		return t, nil
	}
	t.Consumer, t.Holder, t.Attempt, t.Unlimited = c.GetName(), c.GetHolder(), c.GetAttempt(), c.GetUnlimited()
	if len(t.Holder) > maxHolder {
		return t, stream.Errorf(stream.CodeValidation, "holder has %d bytes; the limit is %d", len(t.Holder), maxHolder)
	}
	return t, stream.CheckName(t.Consumer)
}

// receive hears the start, and adds grants until the client has no more to give or
// is gone.
func (p *pusher[S]) receive() {
	for {
		req, err := p.grpc.Recv()
		switch {
		case errors.Is(err, io.EOF) && p.start != nil:
			return
		case err != nil && !errors.Is(err, io.EOF):
			p.end(err)
			return
		case p.start == nil && req.GetStart() == nil:
			p.end(stream.Errorf(stream.CodeValidation, "the first message of a subscription must be start"))
			return
		case p.start == nil:
			p.start = req.GetStart()
			close(p.started)
		case req.GetGrant() == nil:
			p.end(stream.Errorf(stream.CodeValidation, "after start, a subscription accepts only grant messages"))
			return
		default:
			p.credit.Add(req.GetGrant().GetBytes())
		}
	}
}

// push reads and sends until the shard ends (nil) or the stream does. A client that
// has caught up when it begins is told so at once.
func (p *pusher[S]) push(ctx context.Context) error {
	lags, told := true, false
	for {
		have, err := p.ready(ctx)
		if err != nil {
			return err
		}
		var m pushed
		if lags {
			m, err = p.read(ctx, have)
		} else {
			m, err = p.wait(ctx, have)
		}
		switch {
		case err != nil:
			return err
		case m.again:
			lags = lags || m.lags
			continue
		case m.none && lags && told:
			lags = false
			continue
		case m.none:
			err = p.send(nil, 0, p.sub.Idle(), nil)
			lags = false
		default:
			lags, err = p.sendAll(ctx, &m)
		}
		if err != nil || m.Ended {
			return err
		}
		told = true
	}
}

// ready waits until the client may be sent more, and returns its credit.
func (p *pusher[S]) ready(ctx context.Context) (have uint64, err error) {
	if have, err = p.credit.AtLeast(ctx, 1); err != nil {
		return 0, err
	}
	for {
		rest := max(p.sub.Rest(), time.Until(p.due))
		if rest <= 0 {
			return have, nil
		}
		if !retry.Sleep(ctx, min(rest, p.service.cfg.IdleEvery)) {
			return 0, context.Cause(ctx)
		}
		if rest > p.service.cfg.IdleEvery {
			if err := p.send(nil, max(1, p.behind), p.sub.Idle(), nil); err != nil {
				return 0, err
			}
		}
	}
}

// pushed is what is to be sent.
type pushed struct {
	broker.SubscriptionEvent
	loan  *loan
	none  bool // there is nothing
	again bool // nothing was read for lack of memory: to be tried again
	lags  bool // and from now on as one who lags behind
}

// ended is a context in which nothing waits.
var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// replays reports whether the subscriber may queue behind other replays. One that follows current writes
// must not, because it would fall further behind.
func (p *pusher[S]) replays() bool {
	sub, ok := any(p.sub).(interface{ FollowsWrites() bool })
	return ok && p.behind > replaysFrom && !sub.FollowsWrites()
}

// read takes what is there already. It borrows the memory first.
func (p *pusher[S]) read(ctx context.Context, have uint64) (pushed, error) {
	share, replays := p.service.pushes.share(), p.replays()
	most := max(share, p.block)
	if replays {
		most = max(most, flow.TurnBytes, p.service.pushes.shareUpTo(2*pushBytes))
	}
	// This comes first, so that the subscriptions of a hung leader do not take all turns either.
	peer := memory.PeerOf(ctx, p.sub)
	if replays && peer != "" {
		peer += " for replays" // they wait for turns while they hold their part, which no follower may queue behind
	}
	forwarding, err := p.service.pushes.free.Forward(ctx, peer, int64(min(have, uint64(most))))
	if err != nil {
		return pushed{}, context.Cause(ctx)
	}
	forwarded := sync.OnceFunc(forwarding.Done)
	defer forwarded()
	if m := p.service.pushes; replays {
		bytes, end, err := m.turns.Enlarge(ctx, m.shareUpTo(2*pushBytes), m.free, m.oldestAge)
		if err != nil {
			return pushed{}, err
		}
		defer end()
		share = bytes
	}
	want := int(min(have, uint64(max(share, p.block))))
	l, err := p.service.pushes.borrow(ctx, want, p.end)
	if err != nil {
		return pushed{}, err
	}
	p.loans = append(p.loans, l)
	event, err := p.sub.Next(ended, want)
	forwarded()
	if errors.Is(err, context.Canceled) {
		p.giveBack(l)
		return pushed{none: true}, nil
	}
	if err != nil {
		return pushed{}, err
	}
	bytes, largest := flow.Sizes(event.Blocks)
	p.block = largest
	if len(event.Blocks) == 1 && bytes > 2*want {
		p.giveBack(l)
		if need := event.Blocks[0].Block.ExpandedSize(); uint64(need) > have {
			return pushed{again: true}, p.starve(ctx, need)
		}
		p.sub.Rewind(p.at)
		return pushed{again: true}, nil
	}
	l.shrink(bytes)
	return pushed{SubscriptionEvent: event, loan: l}, nil
}

// wait waits for records, for a while. They are new, and so in memory already, or
// nearly: they do not wait for more, unless they are so large that few of them would
// fill it.
func (p *pusher[S]) wait(ctx context.Context, have uint64) (pushed, error) {
	want := int(min(have, uint64(p.service.pushes.share())))
	event, err := p.sub.Next(p.patience, want)
	if err != nil && p.patience.Err() != nil && ctx.Err() == nil && errors.Is(err, p.patience.Err()) {
		p.impatience()
		p.patience, p.impatience = context.WithTimeout(ctx, p.service.cfg.IdleEvery)
		event, err = p.sub.Next(ended, want) // which may have come just now
		if errors.Is(err, context.Canceled) {
			return pushed{none: true}, nil
		}
	}
	if err != nil {
		return pushed{}, err
	}
	bytes, largest := flow.Sizes(event.Blocks)
	p.block = largest
	m := pushed{SubscriptionEvent: event, loan: p.service.pushes.ask(bytes, p.end)}
	switch {
	case m.loan != nil:
		p.loans = append(p.loans, m.loan)
	case bytes > 2*pushBytes:
		p.sub.Rewind(p.at)
		return pushed{again: true, lags: true}, nil
	}
	return m, nil
}

// settle gives back what is still on its way: the stream has ended.
func (p *pusher[S]) settle() {
	for _, l := range p.loans {
		l.back()
	}
}

func (p *pusher[S]) giveBack(l *loan) {
	l.back()
	p.forget()
}

// forget drops loans that were given back.
func (p *pusher[S]) forget() {
	p.loans = slices.DeleteFunc(p.loans, (*loan).returned)
}

// sendAll sends what there is, as far as there is credit, and tells whether there
// is more. If a block is larger than what is left, the rest is dropped and read
// again when there is enough.
func (p *pusher[S]) sendAll(ctx context.Context, m *pushed) (lags bool, err error) {
	blocks := m.Blocks
	lags = m.MillisBehind > lagsFrom
	if err := p.sendExpired(m); err != nil {
		return false, err
	}
	for len(blocks) > 0 {
		n, bytes := flow.Fitting(blocks, p.credit.Left(), 2*pushBytes)
		if n == 0 {
			m.Ended = false
			m.loan.back()
			return true, p.starve(ctx, blocks[0].Block.ExpandedSize())
		}
		p.credit.Use(bytes)
		p.at = blocks[n-1].Last + 1
		behind, l := m.MillisBehind, m.loan
		if n < len(blocks) || m.Ended { // more follows: nobody is to think that this was all
			behind = max(1, behind)
		}
		if n < len(blocks) {
			l = nil // the last message has the loan
		} else {
			p.at = max(p.at, m.Next)
		}
		if err := p.send(blocks[:n], behind, m.SubscriptionEvent, l); err != nil {
			return false, err
		}
		blocks = blocks[n:]
	}
	if m.Ended {
		return false, p.grpc.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_End{
			End: &runnelv1.SubscribeEnd{Children: lists.Map(m.Children, childMessage)},
		}})
	}
	return lags, nil
}

// sendExpired reports the records that expired before those of m, if there are any.
func (p *pusher[S]) sendExpired(m *pushed) error {
	if m.Expired.Next == 0 {
		return nil
	}
	p.at = m.Expired.Next
	err := p.grpc.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Expired{
		Expired: &runnelv1.SubscribeExpired{From: uint64(m.Expired.From), Next: uint64(p.at), Certain: m.Expired.Certain},
	}})
	if err != nil || len(m.Blocks) > 0 || m.Ended {
		return err
	}
	return p.send(nil, m.MillisBehind, m.SubscriptionEvent, m.loan) // the subscriber may have caught up
}

// starve tells the client what the next block takes and waits for it, holding
// nothing. It then begins anew where it stopped.
func (p *pusher[S]) starve(ctx context.Context, need int) error {
	err := p.grpc.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Starved{
		Starved: &runnelv1.SubscribeStarved{Needed: uint64(need)},
	}})
	if err != nil {
		return err
	}
	if _, err := p.credit.AtLeast(ctx, uint64(need)); err != nil {
		return err
	}
	p.sub.Rewind(p.at)
	return nil
}

// send sends blocks of what is told. Their memory is given back when they are on the wire.
func (p *pusher[S]) send(blocks []broker.ReadBlock, behind int64, of broker.SubscriptionEvent, l *loan) error {
	p.blocks, p.behind = p.blocks[:0], behind
	bytes := 0
	for i := range blocks {
		b := &blocks[i]
		bytes += b.Block.ExpandedSize()
		p.blocks = append(p.blocks, wire.Block{Encoded: b.Block.Encoded(), First: b.First, Last: b.Last})
	}
	push := wire.Push{Blocks: p.blocks, Next: p.at, MillisBehind: behind, StaleMs: of.StaleMs, Forwarded: of.Forwarded}
	if l != nil {
		push.Sent = l.back
	}
	begun := p.service.cfg.Trace.Now()
	err := p.grpc.SendMsg(&push)
	if n := len(p.blocks); n > 0 {
		p.service.cfg.Trace.Passed(tracing.Push, tracing.Records{
			Stream: p.start.GetStream(), Shard: p.shard, First: p.blocks[0].First, Last: p.blocks[n-1].Last,
		}, begun, err)
	}
	clear(p.blocks)
	if bytes > 0 && bytes <= flow.SmallPush {
		p.due = p.service.pace.Next(time.Now())
	}
	p.forget()
	return err
}
