package tracing_test

import (
	"context"
	"errors"
	"testing"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/stream"
)

const (
	traceID   = "0af7651916cd43dd8448eb211c80319c"
	sampled   = "00-" + traceID + "-b7ad6b7169203331-01"
	unsampled = "00-" + traceID + "-b7ad6b7169203331-00"
)

func start(t *testing.T, sampler sdk.Sampler) (*tracing.Tracer, *tracetest.InMemoryExporter) {
	t.Helper()
	e := tracetest.NewInMemoryExporter()
	p := sdk.NewTracerProvider(sdk.WithSyncer(e), sdk.WithSampler(sdk.ParentBased(sampler)))
	tr := tracing.New(p, p.Shutdown)
	t.Cleanup(func() {
		if err := tr.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return tr, e
}

// store makes a traced call that stores records 10 to 12 of shard 3 and 20 of shard 4.
func store(ctx context.Context, tr *tracing.Tracer, parent string) (header string) {
	ctx, call := tr.Call(ctx, "put", parent, "")
	waiting, commit := tracing.Commit(ctx, "orders", 1)
	header = tracing.Header(waiting)
	commit.End(nil)
	places := []struct {
		shard uint32
		at    stream.Position
		ok    bool
	}{{3, 10, true}, {4, 20, true}, {3, 11, true}, {4, 21, false}, {3, 12, true}}
	tracing.Stored(ctx, "orders", len(places), func(i int) (uint32, stream.Position, bool) { return places[i].shard, places[i].at, places[i].ok })
	call.End(nil)
	return header
}

// names counts the spans, all of which must be of the trace.
func names(t *testing.T, e *tracetest.InMemoryExporter) map[string]int {
	t.Helper()
	got := map[string]int{}
	for _, s := range e.GetSpans() {
		got[s.Name]++
		if s.SpanContext.TraceID().String() != traceID {
			t.Errorf("span %s is of trace %s", s.Name, s.SpanContext.TraceID())
		}
	}
	return got
}

// A push may be noted before its put is answered, or after.
func TestPushedBeforeOrAfter(t *testing.T) {
	of := func(shard uint32, first, last stream.Position) tracing.Records {
		return tracing.Records{Stream: "orders", Shard: shard, First: first, Last: last}
	}
	tr, e := start(t, sdk.NeverSample())
	tr.Passed(tracing.Push, of(3, 1, 10), tr.Now(), nil)
	tr.Passed(tracing.Push, of(3, 1, 9), tr.Now(), nil)   // others
	tr.Passed(tracing.Push, of(4, 21, 30), tr.Now(), nil) // was not stored
	store(t.Context(), tr, sampled)
	tr.Passed(tracing.Deliver, of(4, 1, 100), tr.Now(), errors.New("the bucket is gone"))
	tr.Passed(tracing.Deliver, of(5, 1, 100), tr.Now(), nil)
	tr.Passed(tracing.Deliver, tracing.Records{Stream: "clicks", Shard: 4, First: 1, Last: 100}, tr.Now(), nil)
	got := names(t, e)
	if len(got) != 4 || got["put"] != 1 || got["commit"] != 1 || got["push"] != 1 || got["deliver"] != 1 {
		t.Errorf("spans: %v", got)
	}
}

func TestOthersDecide(t *testing.T) {
	tr, e := start(t, sdk.AlwaysSample())
	if h := store(t.Context(), tr, unsampled); h != "" || len(e.GetSpans()) != 0 {
		t.Errorf("a trace that its caller does not sample has %d spans, and goes on as %q", len(e.GetSpans()), h)
	}
	if store(t.Context(), tr.Joining(), ""); len(e.GetSpans()) != 0 {
		t.Error("a call of another node begins a trace")
	}
	header := store(t.Context(), tr, sampled)
	e.Reset()
	store(t.Context(), tr.Joining(), header)
	if got := names(t, e); got["put"] != 1 {
		t.Errorf("a call of another node does not go on with the trace: %v", got)
	}
}

// off is what every put, push and delivery does when nothing is traced.
func off(ctx context.Context, tr *tracing.Tracer) {
	ctx, call := tr.Call(ctx, "put", "", "")
	ctx, commit := tracing.Commit(ctx, "orders", 1)
	commit.End(nil)
	results := make([]stream.Sequence, 1)
	tracing.Stored(ctx, "orders", len(results), func(i int) (uint32, stream.Position, bool) { return results[i].Shard, results[i].Position, true })
	tr.Passed(tracing.Push, tracing.Records{Stream: "orders", First: 1, Last: 2}, tr.Now(), nil)
	if tracing.Header(ctx) != "" {
		panic("nobody traces")
	}
	call.End(nil)
}

func TestOffAllocatesNothing(t *testing.T) {
	ctx := t.Context()
	if n := testing.AllocsPerRun(100, func() { off(ctx, nil) }); n != 0 {
		t.Errorf("%v allocations when nothing is traced", n)
	}
}

func BenchmarkOff(b *testing.B) {
	b.ReportAllocs()
	ctx := b.Context()
	for b.Loop() {
		off(ctx, nil)
	}
}
