package node

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

const (
	aTrace      = "0af7651916cd43dd8448eb211c80319c"
	traceparent = "00-" + aTrace + "-b7ad6b7169203331-01"
)

// tracedTrio is a cluster that traces only what callers trace, with the spans of each node.
func tracedTrio(t *testing.T) (c *trio, spans [3]*tracetest.InMemoryExporter) {
	t.Helper()
	all, err := directory.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = all.Close() })
	for i := range spans {
		spans[i] = tracetest.NewInMemoryExporter()
	}
	return startTrio(t, func(i int, cfg *Config) {
		p := sdk.NewTracerProvider(sdk.WithSyncer(spans[i]), sdk.WithSampler(sdk.ParentBased(sdk.NeverSample())))
		cfg.Trace = tracing.New(p, nil)
		cfg.Auth = auth.Off
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
		cfg.HTTP, cfg.GRPC = testnet.Listen(t), testnet.Listen(t)
	}), spans
}

// count tells how many spans of the trace have a name.
func count(name string, of ...*tracetest.InMemoryExporter) (n int) {
	for _, e := range of {
		for _, s := range e.GetSpans() {
			if s.Name == name && s.SpanContext.TraceID().String() == aTrace {
				n++
			}
		}
	}
	return n
}

// Whatever way a record comes in, and whichever node leads its shard, its trace leads from
// the call to the subscriber and to the bucket.
func TestTraceFollowsRecords(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, spans := tracedTrio(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c.create(ctx, "s", 3)
		cl := c.client(c.nodes[0].Addr().GRPC, client.WithGivenNodes())
		for shard := range uint32(3) {
			sub, err := cl.Subscribe(ctx, "s", stream.ShardName(shard), client.Horizon())
			if err != nil {
				t.Fatal(err)
			}
			defer sub.Close()
		}
		if err := cl.CreateDelivery(ctx, "archive", "s", client.Bucket{Name: "b", BufferMiB: 1}); err != nil {
			t.Fatal(err)
		}
		every := spans[:]

		traced := metadata.AppendToOutgoingContext(ctx, "traceparent", traceparent)
		var records []client.Record
		for shard := range uint64(3) {
			records = append(records, client.Record{PartitionKey: "k", ExplicitHashKey: &stream.HashKey{Hi: 1 + shard*(1<<64/3)}, Data: []byte("hello")})
		}
		for _, n := range c.nodes { // at most one leads everything: the others forward
			through := c.client(n.Addr().GRPC, client.WithGivenNodes())
			if _, err := through.PutMany(traced, "s", records); err != nil {
				t.Fatal(err)
			}
		}
		const puts = "/runnel.v1.RecordService/PutStream"
		testenv.Eventually(t, "three calls, and two that were forwarded", func() bool { return count(puts, every...) >= 5 })
		testenv.Eventually(t, "three pushes", func() bool { return count("push", spans[0]) >= 3 })
		testenv.Eventually(t, "a delivery", func() bool { return count("deliver", every...) > 0 })

		for _, e := range every {
			e.Reset()
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+c.nodes[0].Addr().HTTP, strings.NewReader(`{"StreamName":"s","PartitionKey":"k","Data":"aGVsbG8="}`))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/x-amz-json-1.1")
		req.Header.Set("X-Amz-Target", "Kinesis_20131202.PutRecord")
		req.Header.Set("Traceparent", traceparent)
		res, err := testnet.HTTPClient(t).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		if res.StatusCode != http.StatusOK {
			t.Fatal(res.Status)
		}
		testenv.Eventually(t, "the call over HTTP, its commit and its push", func() bool {
			return count("kinesis:PutRecord", spans[0]) == 1 && count("commit", every...) > 0 && count("push", spans[0]) > 0
		})
		for _, e := range every {
			for _, s := range e.GetSpans() {
				if s.SpanContext.TraceID().String() != aTrace {
					t.Errorf("span %s is of another trace: nobody has asked for one", s.Name)
				}
			}
		}
	})
}
