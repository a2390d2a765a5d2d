// Package tracing follows records with OpenTelemetry: the call that put them, the wait for
// their commit, the push to each subscriber and the delivery of the batch that they were in
// are spans of one trace.
//
// Records carry no trace. What a traced put has stored is remembered for a while, and so
// is what was passed on; whichever comes second makes the span. A nil *Tracer does
// nothing and costs nothing. Package otlp sends spans to a collector.
package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/runnel-io/runnel/stream"
)

// The headers of W3C Trace Context.
const (
	Parent = "traceparent"
	State  = "tracestate"
)

// Tracer makes the spans of a node. Any goroutine may use it.
type Tracer struct {
	spans  trace.Tracer
	recent *recent
	joins  bool // begins no trace of its own
	stop   func(context.Context) error
}

// New makes a Tracer whose spans go to p. stop, which may be nil, sends those that are left.
func New(p trace.TracerProvider, stop func(context.Context) error) *Tracer {
	return &Tracer{spans: p.Tracer("github.com/runnel-io/runnel"), recent: &recent{}, stop: stop}
}

// Close sends the spans that are left.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil || t.stop == nil {
		return nil
	}
	return t.stop(ctx)
}

// Joining is the same tracer for calls of other nodes: these have decided what is traced.
func (t *Tracer) Joining() *Tracer {
	if t == nil {
		return nil
	}
	return &Tracer{spans: t.spans, recent: t.recent, joins: true}
}

// Span is something under way. The zero Span is not traced.
type Span struct{ span trace.Span }

// End ends it, with its error.
func (s Span) End(err error) {
	if s.span == nil {
		return
	}
	fail(s.span, err)
	s.span.End()
}

func fail(s trace.Span, err error) {
	if err != nil {
		s.SetStatus(codes.Error, stream.CodeOf(err).String()) // its text may name what is private
	}
}

type callKey struct{}

// Call begins the span of a call of the API. parent and state are the caller's headers.
func (t *Tracer) Call(ctx context.Context, name, parent, state string) (context.Context, Span) {
	if t == nil || t.joins && parent == "" {
		return ctx, Span{}
	}
	if parent != "" {
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{Parent: parent, State: state})
	}
	traced, span := t.spans.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer))
	if !span.IsRecording() {
		return ctx, Span{}
	}
	return context.WithValue(traced, callKey{}, t), Span{span}
}

// traced is who traces the call of ctx, nil if nobody does.
func traced(ctx context.Context) *Tracer {
	t, _ := ctx.Value(callKey{}).(*Tracer)
	return t
}

// Commit begins the wait until a group of the cluster has stored records.
func Commit(ctx context.Context, name string, group uint32) (context.Context, Span) {
	t := traced(ctx)
	if t == nil {
		return ctx, Span{}
	}
	ctx, span := t.spans.Start(ctx, "commit", trace.WithAttributes(attribute.String("runnel.stream", name), attribute.Int64("runnel.group", int64(group))))
	return ctx, Span{span}
}

// Header is the traceparent for a call to another node, "" if ctx is not traced.
func Header(ctx context.Context) string {
	if traced(ctx) == nil {
		return ""
	}
	c := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, c)
	return c[Parent]
}

// Records are neighbours in a shard.
type Records struct {
	Stream      string
	Shard       uint32 // its index
	First, Last stream.Position
}

func (r *Records) meets(o *Records) bool {
	return r.Shard == o.Shard && r.First <= o.Last && o.First <= r.Last && r.Stream == o.Stream
}

// mostRuns bounds what is remembered of one put.
const mostRuns = 16

// Stored notes what a put has stored, if its call is traced. at tells the place of each of
// so many records, and whether it was stored.
func Stored(ctx context.Context, name string, records int, at func(i int) (shard uint32, p stream.Position, ok bool)) {
	t := traced(ctx)
	if t == nil {
		return
	}
	var runs []Records
next:
	for i := range records {
		shard, p, ok := at(i)
		if !ok {
			continue
		}
		for k := range runs {
			if r := &runs[k]; r.Shard == shard && r.Last+1 == p {
				r.Last = p
				continue next
			}
		}
		if len(runs) < mostRuns {
			runs = append(runs, Records{name, shard, p, p})
		}
	}
	of := trace.SpanContextFromContext(ctx)
	for _, r := range runs {
		put := put{r, of}
		for _, p := range t.recent.stored(put) {
			t.draw(&put, &p)
		}
	}
}

// Kinds of Passed.
const (
	Push    = "push"    // of a block to a subscriber
	Deliver = "deliver" // of a batch to a destination
)

type carriedKey struct{}

// Carried is ctx with the tracer, for From.
func (t *Tracer) Carried(ctx context.Context) context.Context {
	if t == nil {
		return ctx
	}
	return context.WithValue(ctx, carriedKey{}, t)
}

// From is the tracer that ctx carries, or nil.
func From(ctx context.Context) *Tracer {
	t, _ := ctx.Value(carriedKey{}).(*Tracer)
	return t
}

// Now is when a passage begins. Without a tracer nobody asks the clock.
func (t *Tracer) Now() time.Time {
	if t == nil {
		return time.Time{}
	}
	return time.Now()
}

// Passed tells that records were passed on between begun and now. Every traced put among
// them gets a span.
func (t *Tracer) Passed(kind string, r Records, begun time.Time, err error) {
	if t == nil {
		return
	}
	p := passage{r, kind, begun, time.Now(), err}
	for _, put := range t.recent.passed(p) {
		t.draw(&put, &p)
	}
}

// draw makes the span of a passage in the trace of a put.
func (t *Tracer) draw(of *put, p *passage) {
	ctx := trace.ContextWithRemoteSpanContext(context.Background(), of.span)
	_, span := t.spans.Start(ctx, p.kind, trace.WithTimestamp(p.begun), trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(
		attribute.String("runnel.stream", p.Stream), attribute.String("runnel.shard", stream.ShardName(p.Shard)),
		attribute.Int64("runnel.records", int64(p.Last-p.First)+1),
	))
	fail(span, p.err)
	span.End(trace.WithTimestamp(p.ended))
}
