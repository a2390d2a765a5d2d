package grpcapi

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/borrow"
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

// pusher reads and sends the records of one subscription. It reads only when there is credit, and keeps
// nothing while there is none. One goroutine uses it at a time, except for its credit.
type pusher[S Subscription] struct {
	service *recordService[S]
	out     pushSink
	end     context.CancelCauseFunc // ends the subscription
	credit  *flow.Credit
	sub     S
	stream  string
	shard   uint32
	at      stream.Position // of the next record to send

	loans  loans     // of reads, and of messages that may be on their way
	block  int       // bytes of the largest block in the last message
	need   uint64    // credit that the next block takes, after the client was told so
	behind int64     // milliseconds, as the client was last told
	due    time.Time // when the next message should be sent
	waits  bool      // it has caught up, so the next step waits for new records
	told   bool      // the client has had a message about records

	filtered bool // the client has asked for a filter
	progress pace.Progress

	patience   context.Context // ends when the client is to hear something; nil before the first wait
	impatience context.CancelFunc
}

// pushSink takes the messages of a subscription.
type pushSink interface {
	Send(*runnelv1.SubscribeResponse) error
	// push adds blocks to p and sends it. It releases their memory when they are on the wire, and returns
	// when the subscription should send again.
	push(p wire.Push, blocks []broker.ReadBlock, of held) (due time.Time, err error)
}

// held is the memory of some blocks. Its parts may be nil.
type held struct {
	loan  *loan
	arena *borrow.Arena
}

// release must not be called while a message may still refer to the blocks.
func (h held) release() {
	h.loan.back()
	h.arena.Release()
}

// begin finds the place. Its caller must then call announce or close the subscription.
func (p *pusher[S]) begin(ctx context.Context, start *runnelv1.SubscribeStart) error {
	place, placeErr := from(start.GetFrom())
	terms, termsErr := termsOf(start)
	terms.LimitAnonymous = p.service.cfg.LimitSubscriptions
	terms.AcceptCompressed = start.GetAcceptCompressed() && !p.service.cfg.ForServices // see readFunc
	if start.GetAcceptVector() {
		ctx = compression.AcceptVector(ctx)
	}
	if err := cmp.Or(stream.CheckFullName(start.GetStream()), checkShard(start.GetShard()), placeErr, termsErr); err != nil {
		return err
	}
	of := broker.Resource{Stream: start.GetStream(), Consumer: terms.Consumer}
	if err := allowSubscription(ctx, of); err != nil {
		return err
	}
	sub, err := p.service.broker.SubscribeOn(ctx, start.GetStream(), start.GetShard(), place, terms)
	if err != nil {
		return err
	}
	begins := sub.Idle()
	p.sub, p.at, p.stream, p.shard = sub, begins.Next, of.Stream, begins.Shard.ID.Index
	p.filtered = terms.Filter != ""
	p.credit.Add(start.GetCredit())
	return nil
}

// announce sends the client the subscription's starting position.
func (p *pusher[S]) announce() error {
	begins := p.sub.Idle()
	return p.out.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Started{
		Started: &runnelv1.SubscribeStarted{
			CreatedSec: begins.Shard.Start.CreatedSec, Shard: p.shard, Next: uint64(p.at), StreamId: uint64(begins.Shard.ID.Stream),
			Filtered: p.filtered,
		},
	}})
}

// allowSubscription checks the caller's rights to the stream and, if there is one, to the consumer.
func allowSubscription(ctx context.Context, as broker.Resource) error {
	return cmp.Or(allow(ctx, broker.Resource{Stream: as.Stream}), allow(ctx, as))
}

// termsOf is what a subscriber asks for beside the place.
func termsOf(m *runnelv1.SubscribeStart) (broker.Terms, error) {
	t := broker.Terms{MaxStale: time.Duration(m.GetMaxStaleMs()) * time.Millisecond}
	t.StreamID, t.ReportExpired, t.Filter = stream.StreamID(m.GetStreamId()), m.GetReportExpired(), m.GetFilter()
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

// step reads and sends once, and reports whether the shard has ended. A client that has caught up when it
// begins is told so at once.
func (p *pusher[S]) step(ctx context.Context) (ended bool, err error) {
	have, err := p.ready(ctx)
	if err != nil {
		return false, err
	}
	var m pushed
	if p.waits {
		m, err = p.wait(ctx, have)
	} else {
		m, err = p.read(ctx, have)
	}
	switch {
	case err != nil:
		return false, err
	case m.again:
		p.waits = p.waits && !m.lags
	case m.none && !p.waits && p.told:
		p.waits = true
	case m.none:
		p.waits = true
		err = p.send(nil, 0, p.sub.Idle(), held{})
	default:
		err = p.sendAll(&m)
	}
	return m.Ended && err == nil, err
}

// ready waits until the client may be sent more, and returns its credit.
func (p *pusher[S]) ready(ctx context.Context) (have uint64, err error) {
	if have, err = p.credit.AtLeast(ctx, max(1, p.need)); err != nil {
		return 0, err
	}
	for silent := time.Duration(0); ; { // a rest may be followed by another
		rest := max(p.sub.Rest(), time.Until(p.due))
		if rest <= 0 {
			return have, nil
		}
		if !retry.Sleep(ctx, min(rest, p.service.cfg.IdleEvery-silent)) {
			return 0, context.Cause(ctx)
		}
		if silent += rest; silent > p.service.cfg.IdleEvery {
			silent = 0
			if err := p.send(nil, max(1, p.behind), p.sub.Idle(), held{}); err != nil {
				return 0, err
			}
		}
	}
}

// pushed is what is to be sent.
type pushed struct {
	broker.SubscriptionEvent
	held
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
	h := held{loan: l, arena: &borrow.Arena{}}
	event, err := p.sub.Next(borrow.With(ended, h.arena), want)
	forwarded()
	if errors.Is(err, context.Canceled) {
		p.giveBack(h)
		return pushed{none: true}, nil
	}
	if err != nil {
		return pushed{}, err
	}
	bytes, largest := flow.Sizes(event.Blocks)
	p.block = largest
	if len(event.Blocks) == 1 && bytes > 2*want {
		p.giveBack(h)
		if need := event.Blocks[0].Block.ExpandedSize(); uint64(need) > have {
			return pushed{again: true}, p.starve(need)
		}
		p.sub.Rewind(p.at)
		return pushed{again: true}, nil
	}
	l.shrink(bytes)
	return pushed{SubscriptionEvent: event, held: h}, nil
}

// wait waits for records, for a while. They are new, and so in memory already, or
// nearly: they do not wait for more, unless they are so large that few of them would
// fill it.
func (p *pusher[S]) wait(ctx context.Context, have uint64) (pushed, error) {
	want := int(min(have, uint64(p.service.pushes.share())))
	if p.patience == nil {
		p.patience, p.impatience = context.WithTimeout(ctx, p.service.cfg.IdleEvery)
	}
	event, err := p.sub.Next(p.patience, want)
	if err != nil && p.patience.Err() != nil && ctx.Err() == nil && errors.Is(err, p.patience.Err()) {
		p.stopWaiting()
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
	m := pushed{SubscriptionEvent: event, held: held{loan: p.service.pushes.ask(bytes, p.end)}}
	switch {
	case m.loan != nil:
		p.loans = append(p.loans, m.loan)
	case bytes > 2*pushBytes:
		p.sub.Rewind(p.at)
		return pushed{again: true, lags: true}, nil
	}
	return m, nil
}

// stopWaiting releases the context of waits.
func (p *pusher[S]) stopWaiting() {
	if p.patience != nil {
		p.impatience()
		p.patience, p.impatience = nil, nil
	}
}

func (p *pusher[S]) giveBack(h held) {
	h.release()
	p.loans.forget()
}

// sendAll sends what there is, as far as there is credit. If a block is larger than what is left, the rest is dropped and read
// again when there is enough.
func (p *pusher[S]) sendAll(m *pushed) error {
	blocks := m.Blocks
	p.waits = m.MillisBehind <= lagsFrom
	if err := p.sendExpired(m); err != nil {
		return err
	}
	if len(blocks) == 0 && m.Filtered {
		if err := p.sendSkipped(m); err != nil {
			return err
		}
	}
	for len(blocks) > 0 {
		n, bytes := flow.Fitting(blocks, p.credit.Left(), 3*pushBytes) // the largest read, with the overhead of its records
		if n == 0 {
			m.Ended = false
			m.release()
			return p.starve(blocks[0].Block.ExpandedSize())
		}
		p.credit.Use(bytes)
		p.at = blocks[n-1].Last + 1
		behind, h := m.MillisBehind, m.held
		if n < len(blocks) || m.Ended { // more follows: nobody is to think that this was all
			behind = max(1, behind)
		}
		if n < len(blocks) {
			// The last message has the loan. gRPC may drop that message and still send this one, so the arena
			// is left to the garbage collector.
			h, m.arena = held{}, nil
		} else {
			p.at = max(p.at, m.Next)
		}
		if err := p.send(blocks[:n], behind, m.SubscriptionEvent, h); err != nil {
			return err
		}
		blocks = blocks[n:]
	}
	if m.Ended {
		return p.out.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_End{
			End: &runnelv1.SubscribeEnd{Children: lists.Map(m.Children, childMessage)},
		}})
	}
	return nil
}

// sendSkipped moves past a read in which a filter selected nothing. The end of a shard must be preceded by
// its position, which a consumer group's last checkpoint needs.
func (p *pusher[S]) sendSkipped(m *pushed) error {
	p.at, p.need = max(p.at, m.Next), 0
	p.giveBack(m.held)
	switch {
	case m.Ended:
		return p.send(nil, 1, m.SubscriptionEvent, held{})
	case p.progress.Due(m.MillisBehind):
		return p.send(nil, m.MillisBehind, m.SubscriptionEvent, held{})
	}
	return nil
}

// sendExpired reports the records that expired before those of m, if there are any.
func (p *pusher[S]) sendExpired(m *pushed) error {
	if m.Expired.Next == 0 {
		return nil
	}
	p.at = m.Expired.Next
	err := p.out.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Expired{
		Expired: &runnelv1.SubscribeExpired{From: uint64(m.Expired.From), Next: uint64(p.at), Certain: m.Expired.Certain},
	}})
	if err != nil || len(m.Blocks) > 0 || m.Ended || m.Filtered {
		return err
	}
	return p.send(nil, m.MillisBehind, m.SubscriptionEvent, m.held) // the subscriber may have caught up
}

// starve tells the client what the next block takes. The subscription holds nothing until it has that
// much credit, and then begins anew where it stopped.
func (p *pusher[S]) starve(need int) error {
	p.need, p.waits = uint64(need), false
	p.sub.Rewind(p.at)
	return p.out.Send(&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Starved{
		Starved: &runnelv1.SubscribeStarved{Needed: uint64(need)},
	}})
}

// send sends blocks of an event, or only its state.
func (p *pusher[S]) send(blocks []broker.ReadBlock, behind int64, of broker.SubscriptionEvent, h held) (err error) {
	p.behind, p.told = behind, true
	begun := p.service.cfg.Trace.Now()
	if of.Filtered {
		p.progress.Sent(behind)
	}
	p.due, err = p.out.push(wire.Push{
		Next: p.at, MillisBehind: behind, StaleMs: of.StaleMs, Forwarded: of.Forwarded, Skipped: of.Skipped, NotJSON: of.NotJSON,
	}, blocks, h)
	if n := len(blocks); n > 0 {
		p.need = 0
		p.service.cfg.Trace.Passed(tracing.Push, tracing.Records{Stream: p.stream, Shard: p.shard, First: blocks[0].First, Last: blocks[n-1].Last}, begun, err)
	}
	p.loans.forget()
	return err
}

// appendWireBlocks appends blocks in the form that is sent.
func appendWireBlocks(dst []wire.Block, blocks []broker.ReadBlock) []wire.Block {
	for i := range blocks {
		dst = append(dst, wire.Block{Encoded: blocks[i].Block.Encoded(), First: blocks[i].First, Last: blocks[i].Last})
	}
	return dst
}
