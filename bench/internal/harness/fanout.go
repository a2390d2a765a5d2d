package harness

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// Subscriber receives every record of a target. It is used by one goroutine at a time.
type Subscriber interface {
	// Next waits for records and passes their data to take. Canceling ctx ends only this call.
	Next(ctx context.Context, take func(data []byte)) error
	Close() error
}

const (
	// maxLag is how many records the puts may be ahead of the slowest subscriber. Without a bound, a
	// system that favors puts would build a backlog, and the load would measure a replay.
	maxLag = 20_000

	lagPoll         = 2 * time.Millisecond
	deliveryTimeout = 30 * time.Second

	// latencyEvery keeps the clock from dominating a subscriber's CPU time. It is prime, so that all
	// positions in a batch are sampled.
	latencyEvery = 17
)

// FanOut runs the load while the subscribers, which must have caught up, receive it. It fails unless each
// of them gets exactly the records that were put. The outcome counts deliveries and lasts until the last one.
// With Stamp, its latencies are a sample of the times from a put's due time to a delivery.
func (p Puts) FanOut(ctx context.Context, to Target, from *Source, subscribers []Subscriber) (o Outcome, err error) {
	f := &fanOut{target: to, admitting: make(chan struct{}, 1)}
	group, ctx := errgroup.WithContext(ctx)
	receiving, stop := context.WithCancel(ctx)
	defer stop()
	for _, s := range subscribers {
		in := &inbox{}
		f.inboxes = append(f.inboxes, in)
		group.Go(func() error { return in.receive(receiving, s, p.Stamp) })
	}
	var put Outcome
	group.Go(func() (err error) {
		defer stop()
		begun := time.Now()
		if put, err = p.Run(ctx, f, from); err == nil {
			err = f.await(ctx, put.Records)
		}
		o.Took = time.Since(begun)
		return err
	})
	if err := group.Wait(); err != nil {
		return o, err
	}
	put.KeyBytes = 0 // Subscribers pass on no keys.
	for i, in := range f.inboxes {
		if err := put.Check(in.got); err != nil {
			return o, fmt.Errorf("subscriber %d: %w", i, err)
		}
		o.Add(in.got)
		o.Latencies = append(o.Latencies, in.latencies...)
	}
	return o, nil
}

// inbox is what one subscriber has received. Only progress may be read while it receives.
type inbox struct {
	got       Tally
	latencies Latencies
	progress  atomic.Int64 // records
}

func (in *inbox) receive(ctx context.Context, from Subscriber, stamped bool) error {
	take := func(data []byte) {
		in.got.Count(data)
		if stamped && in.got.Records%latencyEvery == 0 {
			in.latencies = append(in.latencies, Age(data, time.Now()))
		}
	}
	for ctx.Err() == nil {
		if err := from.Next(ctx, take); err != nil && ctx.Err() == nil {
			return fmt.Errorf("receive: %w", err)
		}
		in.progress.Store(in.got.Records)
	}
	return nil
}

// fanOut is a Target whose puts wait for the slowest subscriber.
type fanOut struct {
	target  Target
	inboxes []*inbox

	admitting chan struct{} // held by the one caller that polls; guards admitted
	admitted  int64         // records
}

func (f *fanOut) Writer(ctx context.Context, caller int) (Writer, error) {
	w, err := f.target.Writer(ctx, caller)
	return boundedWriter{w, f}, err
}

// admit waits until more records may be put.
func (f *fanOut) admit(ctx context.Context, records int) error {
	f.admitting <- struct{}{}
	defer func() { <-f.admitting }()
	err := f.await(ctx, f.admitted-maxLag)
	f.admitted += int64(records)
	return err
}

// await waits until every subscriber has so many records.
func (f *fanOut) await(ctx context.Context, records int64) error {
	begun := time.Now()
	for i, in := range f.inboxes {
		for in.progress.Load() < records {
			if time.Since(begun) > deliveryTimeout {
				return fmt.Errorf("subscriber %d has only %d of %d records after %v", i, in.progress.Load(), records, deliveryTimeout)
			}
			if err := retry.Wait(ctx, lagPoll); err != nil {
				return err
			}
		}
	}
	return nil
}

type boundedWriter struct {
	Writer
	fanOut *fanOut
}

func (w boundedWriter) Put(ctx context.Context, records []client.Record) error {
	if err := w.fanOut.admit(ctx, len(records)); err != nil {
		return err
	}
	return w.Writer.Put(ctx, records)
}
