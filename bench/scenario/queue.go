package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// Queuing is a Service that also has queues.
type Queuing interface {
	// SetOnDemand switches a stream to on-demand mode, which queues require.
	SetOnDemand(ctx context.Context, name string) error
	// CreateQueue creates a queue of the stream's future records, without dead letters, and waits
	// until it is active. If only the wait fails, it returns the queue with the error.
	CreateQueue(ctx context.Context, streamName, name string, visibility time.Duration) (load.Queue, error)
}

const (
	queueVisibility = 30 * time.Second
	// queueSilence is how long a queue must respond without delivering before its missing records
	// count as lost. A record whose response was lost returns within this time.
	queueSilence = 2 * queueVisibility
)

// queue puts records while receivers take them from a temporary queue and acknowledge them.
func (r *Run) queue(ctx context.Context) error {
	service := r.cfg.Service.(Queuing)
	return r.onStream(ctx, func(ctx context.Context) error {
		name := fmt.Sprintf("bench-%08x", rand.Uint32())
		r.say("creating queue %s", name)
		// An interrupted creation could leave a queue behind, and with it the stream.
		creating, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
		defer cancel()
		if r.cfg.Stream == "" {
			if err := service.SetOnDemand(creating, r.stream); err != nil {
				return fmt.Errorf("switch %s to on-demand mode: %w", r.stream, err)
			}
		}
		q, err := service.CreateQueue(creating, r.stream, name, queueVisibility)
		if q == nil {
			return fmt.Errorf("create a queue: %w", err)
		}
		if err == nil {
			err = r.loadQueue(ctx, q)
		}
		if errors.Is(err, ErrBroken) {
			return fmt.Errorf("%w; queue %s was kept", err, name)
		}
		undo(ctx, &err, "delete queue "+name, q.Delete)
		return err
	})
}

func (r *Run) loadQueue(ctx context.Context, q load.Queue) error {
	loading, stopPuts := context.WithCancel(ctx)
	defer stopPuts()
	l := newLedger(r.prepare(true), putting{r.put}, stopPuts)
	receiving, stopReceivers := context.WithCancel(context.WithoutCancel(ctx))
	defer stopReceivers()
	receivers, receiving := errgroup.WithContext(receiving)
	for range r.cfg.Readers {
		receivers.Go(func() error {
			defer stopPuts()
			return r.receive(receiving, q, l)
		})
	}
	puts := r.loadOf(l, l)
	puts.Preparer, _ = puts.Putter.(load.Preparer)
	if r.cfg.Pace.Rate == 0 {
		// Puts are cheaper than deliveries, so without a limit they would only grow the backlog.
		l.limitBacklog(loading, 4*int64(r.cfg.Readers*r.cfg.ReceiveBatch))
	}
	began, stopSampling := time.Now(), r.sampleLag(l.unacknowledged)
	err := r.measure(func() error {
		if r.cfg.Duration > 0 {
			defer time.AfterFunc(r.cfg.Duration, stopPuts).Stop() // releases callers that wait for room
		}
		return load.Run(loading, puts)
	})
	if err == nil {
		r.say("draining the queue")
		loaded := time.Now()
		err = l.waitDrained(receiving)
		r.drained(loaded, 0)
	}
	stopSampling()
	ended := r.noteEnd() // the time of a queue's report includes the drain
	stopReceivers()
	err = errors.Join(err, receivers.Wait())
	r.read.Cover(began, ended)
	checked := l.report(err == nil)
	if len(checked.Broken) > 0 {
		r.checked, err = checked, errors.Join(ErrBroken, err)
	} else if err == nil {
		r.checked = checked
	}
	return err
}

// receive receives and acknowledges until ctx ends. It outlasts the errors that a fault can cause.
func (r *Run) receive(ctx context.Context, q load.Queue, l *ledger) error {
	from, err := q.Receiver(ctx, r.cfg.ReceiveBatch, r.cfg.Push)
	if err != nil {
		return err
	}
	var handles []string
	var numbers []int
	for ctx.Err() == nil {
		if len(handles) == 0 {
			var got []load.Delivery
			if got, err = from.Receive(); err == nil {
				handles, numbers = r.delivered(l, got)
			}
		} else {
			var results []error
			if results, err = from.Acknowledge(handles); err == nil {
				l.acknowledged(numbers, results)
				r.readErrors(results...)
				handles = nil
			}
		}
		if err == nil || ctx.Err() != nil {
			continue
		}
		if code := stream.CodeOf(err); !code.Retryable() && code != stream.CodeUnknownOutcome {
			return err
		}
		l.callFailed()
		r.readErrors(err)
		time.Sleep(rand.N(200 * time.Millisecond))
	}
	return nil
}

func (r *Run) readErrors(all ...error) {
	for _, err := range all {
		if err != nil {
			r.read.Add(figures.Sample{At: time.Now(), Failed: map[string]int64{stream.CodeOf(err).String(): 1}})
		}
	}
}

// delivered measures and checks a batch. It returns the handles and the ledger's record numbers.
func (r *Run) delivered(l *ledger, got []load.Delivery) (handles []string, numbers []int) {
	for _, d := range got {
		handles, numbers = append(handles, d.Handle), append(numbers, l.delivered(d))
	}
	r.received(&load.Chunk{Records: func(yield func(client.StoredRecord) bool) {
		for _, d := range got {
			if !yield(client.StoredRecord{Sequence: stream.Sequence{Shard: d.Shard}, PartitionKey: d.PartitionKey, Data: d.Data}) {
				return
			}
		}
	}})
	return handles, numbers
}
