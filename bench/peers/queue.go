package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// workQueue is the topic of a load that has receivers.
type workQueue interface {
	topic
	// receiver is for one goroutine.
	receiver() (receiver, error)
	// unacknowledged returns how many records the servers still count as waiting or in flight.
	unacknowledged(ctx context.Context) (uint64, error)
}

type receiver interface {
	// receive waits for records and passes at most limit of them to take.
	receive(ctx context.Context, limit int, take func(data []byte)) error
	// acknowledge returns when the servers have confirmed the records of the last receive as done.
	acknowledge(ctx context.Context) error
}

// queueTimeout bounds a queue load, which would wait forever for a lost record. It is also the
// visibility timeout, so no record is delivered twice.
const queueTimeout = 5 * time.Minute

// queueRun is one load on one queue.
type queueRun struct {
	load
	queue     workQueue
	receivers []receiver
}

// work measures a load that has receivers.
func (t *turn) work(ctx context.Context, l load) ([]sample, error) {
	ctx, cancel := context.WithTimeout(ctx, queueTimeout+t.warm+2*t.length)
	defer cancel()
	return t.with(ctx, l, func(to topic) ([]sample, error) {
		run, err := newQueueRun(l, to.(workQueue))
		if err != nil {
			return nil, err
		}
		prepare := run.prepareBacklog
		if l.paced {
			prepare = run.prepareHalfLoad
		}
		measured, err := prepare(ctx, t.rounds)
		if err != nil {
			return nil, fmt.Errorf("warm up: %w", err)
		}
		taken, err := t.account(ctx, l, measured)
		if err != nil {
			return nil, err
		}
		left, err := run.queue.unacknowledged(ctx)
		if err == nil && left > 0 {
			err = fmt.Errorf("every record was acknowledged, but the servers still count %d", left)
		}
		return []sample{taken}, err
	})
}

func newQueueRun(l load, q workQueue) (run *queueRun, err error) {
	run = &queueRun{l, q, make([]receiver, l.receivers)}
	for i := range run.receivers {
		if run.receivers[i], err = q.receiver(); err != nil {
			return nil, err
		}
	}
	return run, nil
}

// prepareBacklog drains growing backlogs as a warm-up. It then puts one that takes about r.length to
// drain at the last rate, and returns the function that drains it.
func (q *queueRun) prepareBacklog(ctx context.Context, r *rounds) (func() (harness.Outcome, error), error) {
	bytes, warm := int64(1), false
	for {
		put, err := q.fill(ctx, q.queue, bytes)
		drain := func() (harness.Outcome, error) {
			o, err := q.drain(ctx, put.Records)
			if err == nil {
				err = sameData(put, o.Tally)
			}
			return o, err
		}
		if err != nil || warm {
			return drain, err
		}
		o, err := drain()
		if err != nil {
			return nil, err
		}
		next := r.warm
		if warm = o.Took >= r.warm/2 || bytes == r.fill; warm {
			next = r.length
		}
		bytes = min(r.fill, int64(float64(put.Bytes)*next.Seconds()/o.Took.Seconds()))
	}
}

// drain receives and acknowledges so many records. Receivers never ask for more than there will be,
// because JetStream would wait to fill the batch.
func (q *queueRun) drain(ctx context.Context, records int64) (o harness.Outcome, err error) {
	var claimed atomic.Int64
	var mu sync.Mutex
	begun, batch := time.Now(), int64(q.receiveBatch)
	o.Tally, err = harness.Concurrently(ctx, len(q.receivers), func(ctx context.Context, i int) (got harness.Tally, err error) {
		var waits []time.Duration
		take := func(data []byte) {
			if got.Count(data); q.paced {
				waits = append(waits, harness.Age(data, time.Now()))
			}
		}
		for owed := int64(0); err == nil; {
			more := batch - (owed - got.Records)
			owed += max(0, min(more, records-claimed.Add(more)+more))
			if owed == got.Records {
				break
			}
			err = handleBatch(ctx, q.receivers[i], int(owed-got.Records), take)
		}
		mu.Lock()
		defer mu.Unlock()
		o.Latencies = append(o.Latencies, waits...)
		return got, err
	})
	o.Took = time.Since(begun)
	return o, err
}

func handleBatch(ctx context.Context, r receiver, limit int, take func([]byte)) error {
	if err := r.receive(ctx, limit, take); err != nil {
		return fmt.Errorf("receive: %w", err)
	}
	if err := r.acknowledge(ctx); err != nil {
		return fmt.Errorf("acknowledge: %w", err)
	}
	return nil
}

// prepareHalfLoad finds the rate at which records can be put, received and acknowledged at the same
// time. It returns the function that measures latency at half of that rate.
func (q *queueRun) prepareHalfLoad(ctx context.Context, r *rounds) (func() (harness.Outcome, error), error) {
	src := q.source()
	if _, err := q.capacity(ctx, src, r.warm); err != nil {
		return nil, err
	}
	rate, err := q.capacity(ctx, src, r.length)
	return func() (harness.Outcome, error) { return q.atRate(ctx, src, rate/2, r.length) }, err
}

// capacity has each receiver put a batch while it processes one, so that no backlog grows.
func (q *queueRun) capacity(ctx context.Context, src *harness.Source, length time.Duration) (perSecond float64, err error) {
	begun := time.Now()
	all, err := harness.Concurrently(ctx, len(q.receivers), func(ctx context.Context, i int) (got harness.Tally, err error) {
		w, err := q.queue.Writer(ctx, i)
		for owed := int64(q.batch); err == nil && (got.Records == 0 || time.Since(begun) < length); owed += int64(q.batch) {
			both, ctx := errgroup.WithContext(ctx)
			both.Go(func() error { return w.Put(ctx, src.Take(q.batch)) })
			for err == nil && got.Records < owed {
				err = handleBatch(ctx, q.receivers[i], int(owed-got.Records), got.Count)
			}
			err = errors.Join(both.Wait(), err)
		}
		return got, err
	})
	return float64(all.Records) / time.Since(begun).Seconds(), err
}

// atRate puts on a fixed schedule while the receivers wait. Latency counts from the time at which a
// put was due, so it includes the put and any stall.
func (q *queueRun) atRate(ctx context.Context, src *harness.Source, perSecond float64, length time.Duration) (o harness.Outcome, err error) {
	putsEach := 1 + int(perSecond*length.Seconds())/(q.batch*q.callers)
	records := int64(putsEach * q.batch * q.callers)
	puts := harness.Puts{Callers: q.callers, Batch: q.batch, Rate: perSecond, Bytes: records * int64(q.size), Stamp: true}
	var put harness.Outcome
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		o, err = q.drain(ctx, records)
		return err
	})
	both.Go(func() (err error) {
		put, err = puts.Run(ctx, q.queue, src)
		return err
	})
	if err := both.Wait(); err != nil {
		return o, err
	}
	return o, sameData(put.Tally, o.Tally)
}
