package main

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/synadia-io/orbit.go/jetstreamext"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
)

// natsWay is how a caller publishes.
type natsWay string

const (
	oneByOne       natsWay = "one"    // Publish
	asynchronously natsWay = "async"  // PublishAsync
	fastIngest     natsWay = "fast"   // a stream with allow_batched
	atomically     natsWay = "atomic" // a stream with allow_atomic
)

// Writer gives records no key: a subject for each would cost the servers more, and a
// header too.
func (t *natsTopic) Writer(context.Context, int) (harness.Writer, error) {
	switch t.way {
	case fastIngest:
		w, err := jetstreamext.NewFastPublisher(t.leader, jetstreamext.FastPublishFlowControl{Flow: 500, MaxOutstandingAcks: 3, AckTimeout: time.Minute})
		return fastWriter{t, w}, err
	case atomically:
		return atomicWriter{t}, nil
	case asynchronously:
		return &asyncWriter{stream: t}, nil
	}
	return natsWriter{t}, nil
}

// natsWriter waits for each record.
type natsWriter struct{ *natsTopic }

func (w natsWriter) Put(ctx context.Context, records []client.Record) error {
	for _, r := range records {
		if _, err := w.leader.Publish(ctx, w.name, r.Data); err != nil {
			return err
		}
	}
	return nil
}

func (w natsWriter) Flush(context.Context) error { return nil }

// asyncWriter has as many records under way as the client allows, and looks at the
// answers of one batch while the next is sent.
type asyncWriter struct {
	stream *natsTopic
	last   []jetstream.PubAckFuture
}

func (w *asyncWriter) Put(ctx context.Context, records []client.Record) error {
	sent := make([]jetstream.PubAckFuture, 0, len(records))
	for _, r := range records {
		f, err := w.stream.leader.PublishAsync(w.stream.name, r.Data, jetstream.WithStallWait(time.Minute))
		if err != nil {
			return err
		}
		sent = append(sent, f)
	}
	err := w.Flush(ctx)
	w.last = sent
	return err
}

func (w *asyncWriter) Flush(ctx context.Context) error {
	for _, f := range w.last {
		select {
		case <-f.Ok():
		case err := <-f.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	w.last = nil
	return nil
}

// fastWriter sends all records of a caller as one batch, each of which is stored as it comes.
type fastWriter struct {
	*natsTopic
	publisher jetstreamext.FastPublisher
}

func (w fastWriter) Put(_ context.Context, records []client.Record) error {
	for _, r := range records {
		if _, err := w.publisher.Add(w.name, r.Data); err != nil {
			return err
		}
	}
	return nil
}

func (w fastWriter) Flush(ctx context.Context) error {
	_, err := w.publisher.Close(ctx)
	return err
}

// atomicWriter stores the records of a put together or not at all.
type atomicWriter struct{ *natsTopic }

func (w atomicWriter) Put(ctx context.Context, records []client.Record) error {
	messages := make([]*nats.Msg, len(records))
	for i, r := range records {
		messages[i] = &nats.Msg{Subject: w.name, Data: r.Data}
	}
	_, err := jetstreamext.PublishMsgBatch(ctx, w.leader, messages)
	return err
}

func (w atomicWriter) Flush(context.Context) error { return nil }
