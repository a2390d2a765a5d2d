package grpcapi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/api/grpcapi/internal/expand"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/leaderwait"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// putsInFlight is how many batches of one put stream are worked on at once. When
// they are, the next is not read, and so the client is slowed down by flow control.
const putsInFlight = 32

// stalledPuts is how many more batches of one put stream may wait for a leader that does not respond.
// They give up their slots, so that they do not hold up the stream's batches for other leaders.
const stalledPuts = 1024

// errStopping ends streams when the node does.
var errStopping = stream.Errorf(stream.CodeUnavailable, "the node is shutting down")

// putStream is one PutStream call. One goroutine receives, each batch is put by a
// goroutine of its own, which sends its answer. Puts end whether answers are read
// or not, so a client that reads its answers can never wait for a server that waits
// for it.
type putStream[S Subscription] struct {
	service *recordService[S]
	grpc    grpc.BidiStreamingServer[runnelv1.PutStreamRequest, runnelv1.PutStreamResponse]
	slots   chan struct{}
	stalled chan struct{} // the slots of stalledPuts
	read    uint64        // batches that were begun; who counts holds a slot
	late    chan error    // the client has announced a batch and does not send it

	sending chan struct{} // holds who sends an answer
}

func (s *recordService[S]) PutStream(gs grpc.BidiStreamingServer[runnelv1.PutStreamRequest, runnelv1.PutStreamResponse]) error {
	p := &putStream[S]{service: s, grpc: gs, slots: make(chan struct{}, putsInFlight), late: make(chan error, 1), sending: make(chan struct{}, 1)}
	p.stalled = make(chan struct{}, stalledPuts)
	received := make(chan error, 1)
	ctx, stop := context.WithCancel(gs.Context())
	defer stop()
	go func() { received <- p.receive(ctx) }()
	var err error
	select {
	case err = <-received:
	case err = <-p.late:
	case <-gs.Context().Done():
		err = context.Cause(gs.Context()) // the client is gone, or locked out
	case <-s.cfg.Stopping:
		err = errStopping
	}
	stop()
	for range putsInFlight { // whoever holds a slot is still to answer
		p.slots <- struct{}{}
	}
	for range stalledPuts {
		p.stalled <- struct{}{}
	}
	gs.SetTrailer(metadata.Pairs(wire.PutsRead, strconv.FormatUint(p.read, 10)))
	return wire.Status(err)
}

// receive starts a put for every batch until the client is done (nil), the stream
// fails, or ctx ends. While it waits for the client it holds no slot.
func (p *putStream[S]) receive(ctx context.Context) error {
	for {
		batch := batches.Get().(*putBatch)
		held, err := p.next(ctx, batch)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if !p.begin(ctx, batch, held) {
			return cmp.Or(context.Cause(ctx), error(errNoMemory)) // the trailer says that this put was not made
		}
	}
}

// A batch that is announced must come within announcedGrace and the time that
// announcedRate gives it: memory is held for it.
const (
	announcedGrace = 10 * time.Second
	announcedRate  = 1 << 20 // bytes a second
	// memoryPatience is how long an announced batch waits for memory. It is shorter than
	// clients wait for answers: these then know that the batch was not read.
	memoryPatience = 8 * time.Second
)

var errNoMemory = stream.Errorf(stream.CodeOverloaded, "the write buffer is full; retry with backoff")

var errAnnounced = stream.Errorf(stream.CodeUnavailable, "timed out waiting for an announced batch")

// next receives a batch, and tells how much memory it holds already. For one that is
// announced it waits before it reads it: until then the client can send no more than
// the stream's window.
func (p *putStream[S]) next(ctx context.Context, batch *putBatch) (held int64, err error) {
	if err := p.grpc.RecvMsg(&batch.wire); err != nil || batch.wire.Announced == 0 {
		return 0, err
	}
	held = int64(min(batch.wire.Announced, maxReceive))
	batch.wire.Free()
	select { // nobody else takes slots: there will be one when the batch has come
	case p.slots <- struct{}{}:
		<-p.slots
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	waiting, cancel := context.WithTimeout(ctx, memoryPatience)
	defer cancel()
	done, ok := p.service.putting.Expect(waiting, held, streamWindow)
	if !ok {
		return 0, errNoMemory
	}
	defer done()
	late := time.AfterFunc(announcedGrace+time.Duration(held)*time.Second/announcedRate, func() { p.late <- errAnnounced })
	err = p.grpc.RecvMsg(&batch.wire)
	if late.Stop(); err != nil {
		return 0, err
	}
	waiting, cancel = context.WithTimeout(ctx, memoryPatience)
	defer cancel()
	if !p.service.putting.Acquire(waiting, held, 0) {
		return 0, errNoMemory
	}
	return held, nil
}

// begin puts a batch when there is a slot and memory for it, unless ctx ends
// before or too many batches wait. held is memory that it has.
func (p *putStream[S]) begin(ctx context.Context, batch *putBatch, held int64) bool {
	bytes := int64(batch.wire.Bytes() + batch.compressed.Parse(&batch.wire))
	if held < bytes { // who holds some must not wait for more
		p.service.putting.Release(held)
		held = 0
	}
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		p.service.putting.Release(held)
		return false
	}
	arrived := bytes + min(putsInFlight*bytes, streamWindow) // further batches lie unread behind this one
	if ctx.Err() != nil || held == 0 && !p.service.putting.Acquire(ctx, bytes, arrived) {
		p.service.putting.Release(held)
		<-p.slots
		return false
	}
	bytes = max(bytes, held)
	p.read++
	go p.put(batch, bytes)
	return true
}

// put gives the memory of the records back before it answers: a client may take its time
// to read that. It ends by giving back the batch's slot.
func (p *putStream[S]) put(b *putBatch, bytes int64) {
	slot := &putSlot{held: p.slots}
	defer slot.release()
	// The end of the connection does not take back what was sent.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.grpc.Context()), p.service.cfg.PutTimeout)
	// After 3 s the Go client abandons a node that is no leader, and must then report an unknown
	// outcome. It retries a rejection by itself.
	ctx = leaderwait.Brief(ctx)
	ctx = p.service.putting.WithHold(ctx, bytes, func() { slot.exchange(p.stalled) })
	ctx, span := p.service.cfg.Trace.Call(ctx, runnelv1.RecordService_PutStream_FullMethodName, b.wire.Trace, "")
	answer := b.put(ctx, p.service.broker)
	span.End(failure(answer))
	cancel()
	b.drop()
	p.service.putting.Release(bytes)
	p.sending <- struct{}{}
	_ = p.grpc.SendMsg(answer) // the receiver hears of a broken stream too
	<-p.sending
	b.release()
}

// putSlot is a batch's place in one of its stream's two sets of slots. It is safe for concurrent use.
type putSlot struct {
	mu   sync.Mutex
	held chan struct{} // nil once it is released
}

// exchange gives up the slot for one of another set, if that has room.
func (s *putSlot) exchange(other chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil {
		return
	}
	select {
	case other <- struct{}{}:
		<-s.held
		s.held = other
	default:
	}
}

func (s *putSlot) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	<-s.held
	s.held = nil
}

// putBatch is a batch on its way to the broker, and its answer. They are used
// again, so that a batch costs few allocations.
type putBatch struct {
	wire    wire.PutBatch
	records []broker.PutRecord
	places  []int // of records in the batch: those of bad form do not go to the broker
	answer  wire.PutAnswer
	unsure  bool // somebody may still look at the records

	compressed expand.Batch
}

var batches = sync.Pool{New: func() any { return new(putBatch) }}

// drop forgets the records, unless the broker may still look at them.
func (b *putBatch) drop() {
	if !b.unsure {
		b.wire.Free()
		b.compressed.Free()
		clear(b.records)
	}
}

// release has the batch, whose records were dropped, used again.
func (b *putBatch) release() {
	if !b.unsure {
		clear(b.answer.Results)
		batches.Put(b)
	}
}

func (b *putBatch) put(ctx context.Context, to Putter) *wire.PutAnswer {
	b.answer = wire.PutAnswer{ID: b.wire.ID, Results: b.answer.Results[:0]}
	b.unsure = false
	ctx, err := b.admit(ctx)
	if err != nil {
		b.answer.Err = asError(err)
		return &b.answer
	}
	if codecs, ok := to.(codecFinder); ok && b.wire.ReportCodec {
		b.answer.Codec = codecs.PutCodec(b.wire.Stream)
	}
	b.answer.Results = append(b.answer.Results, make([]wire.PutResult, len(b.wire.Entries))...)
	b.prepare()
	if b.wire.IsOnce {
		b.putOnce(ctx, to)
		return &b.answer
	}
	if len(b.records) == 0 {
		return &b.answer
	}
	if len(b.wire.Calls) > 0 {
		b.putCalls(ctx, to)
		return &b.answer
	}
	results, err := to.Put(ctx, b.wire.Stream, b.records)
	switch {
	case err == nil:
		b.take(b.places, results)
	case len(b.records) > 1 && badForm(err):
		b.putEach(ctx, to)
	default:
		b.fail(err)
	}
	return &b.answer
}

// admit authorizes, expands and validates the batch. It expands nothing for a caller without access.
func (b *putBatch) admit(ctx context.Context) (context.Context, error) {
	denied := allow(ctx, broker.Resource{Stream: b.wire.Stream})
	if denied != nil && len(b.wire.Compressed) > 0 {
		return ctx, denied
	}
	ctx, err := b.compressed.Expand(ctx, &b.wire)
	return ctx, cmp.Or(err, b.check(), denied)
}

// fail refuses the batch as a whole.
func (b *putBatch) fail(err error) {
	b.unsure = true
	b.answer.Results = b.answer.Results[:0]
	b.answer.Err = asError(err)
}

// putOnce puts the batch whole: a record of bad form refuses it.
func (b *putBatch) putOnce(ctx context.Context, to Putter) {
	for i := range b.answer.Results {
		if err := b.answer.Results[i].Err; err != nil {
			b.fail(err)
			return
		}
	}
	results, err := to.PutOnce(ctx, b.wire.Stream, b.wire.Once, b.records)
	if err != nil {
		b.fail(err)
		return
	}
	b.take(b.places, results)
}

func (b *putBatch) check() error {
	bytes := 0
	for i := range b.wire.Entries {
		bytes += len(b.wire.Entries[i].PartitionKey) + len(b.wire.Entries[i].Data)
	}
	if err := stream.CheckFullName(b.wire.Stream); err != nil {
		return err
	}
	if err := checkBatch(len(b.wire.Entries), bytes); err != nil {
		return err
	}
	return nil
}

// prepare makes the broker's records. A record of bad form is answered at once:
// others in the batch may be of other callers.
func (b *putBatch) prepare() {
	b.records, b.places = b.records[:0], b.places[:0]
	for i := range b.wire.Entries {
		e := &b.wire.Entries[i]
		if err := checkRecord(e.PartitionKey, len(e.Data)); err != nil {
			b.answer.Results[i].Err = err
			continue
		}
		r := broker.PutRecord{PartitionKey: e.PartitionKey, Data: e.Data}
		if e.HasHash {
			r.ExplicitHashKey = &e.Hash
		}
		b.records = append(b.records, r)
		b.places = append(b.places, i)
	}
}

// badForm tells that the call was refused for something in one of its records.
func badForm(err error) bool {
	code := stream.CodeOf(err)
	return code == stream.CodeValidation || code == stream.CodeInvalidArgument
}

// errBehind refuses records behind one that was refused and will be sent again.
var errBehind = stream.Errorf(stream.CodeUnavailable, "not stored because an earlier record was rejected; resend both in order")

// putEach finds the records that are to blame by putting each alone. None may
// overtake one that its client will send again.
func (b *putBatch) putEach(ctx context.Context, to Putter) {
	refused := false
	for k, place := range b.places {
		if refused {
			b.answer.Results[place].Err = errBehind
			continue
		}
		results, err := to.Put(ctx, b.wire.Stream, b.records[k:k+1])
		if err != nil {
			results = []broker.PutResult{{Err: err}}
		}
		b.take(b.places[k:k+1], results)
		e := b.answer.Results[place].Err
		refused = e != nil && e.Retryable()
	}
}

func (b *putBatch) take(places []int, results []broker.PutResult) {
	for k, i := range places {
		r := &b.answer.Results[i]
		switch {
		case k >= len(results):
			r.Err = stream.Errorf(stream.CodeInternal, "no result was returned for the record")
		case results[k].Err != nil:
			r.Err = asError(results[k].Err)
			b.unsure = true
		default:
			r.Sequence, r.Repeated = results[k].Sequence, results[k].Repeated
			b.answer.Forwarded = b.answer.Forwarded || results[k].Forwarded
		}
	}
}

func asError(err error) *stream.Error {
	if e, ok := errors.AsType[*stream.Error](err); ok {
		return e
	}
	return wire.ToError(wire.FromError(err))
}
