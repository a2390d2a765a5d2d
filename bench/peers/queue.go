package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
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
func (t *turn) work(ctx context.Context, l load, r *rounds) ([]sample, error) {
	ctx, cancel := context.WithTimeout(ctx, queueTimeout+r.warm+2*r.length)
	defer cancel()
	return t.with(ctx, l, l.name, func(to topic) ([]sample, error) {
		run, err := newQueueRun(l, to.(workQueue))
		if err != nil {
			return nil, err
		}
		prepare := run.prepareBacklog
		if l.paced {
			prepare = run.prepareHalfLoad
		}
		measured, err := prepare(ctx, r)
		if err = errors.Join(err, t.servers.settle(ctx)); err != nil {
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
func (q *queueRun) prepareBacklog(ctx context.Context, r *rounds) (func() (outcome, error), error) {
	bytes, warm := int64(1), false
	for {
		put, err := q.fill(ctx, q.queue, bytes)
		drain := func() (outcome, error) {
			o, err := q.drain(ctx, put.records)
			if err == nil {
				err = put.same(o.put)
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
		if warm = o.took >= r.warm/2 || bytes == r.fill; warm {
			next = r.length
		}
		bytes = min(r.fill, int64(float64(put.bytes)*next.Seconds()/o.took.Seconds()))
	}
}

// drain receives and acknowledges so many records. Receivers never ask for more than there will be,
// because JetStream would wait to fill the batch.
func (q *queueRun) drain(ctx context.Context, records int64) (o outcome, err error) {
	var claimed atomic.Int64
	var mu sync.Mutex
	begun, batch := time.Now(), int64(q.receiveBatch)
	o.put, err = readEach(ctx, len(q.receivers), func(ctx context.Context, i int) (got tally, err error) {
		var waits []time.Duration
		take := func(data []byte) {
			if got.count(data); q.paced {
				waits = append(waits, time.Since(dueTime(data)))
			}
		}
		for owed := int64(0); err == nil; {
			more := batch - (owed - got.records)
			owed += max(0, min(more, records-claimed.Add(more)+more))
			if owed == got.records {
				break
			}
			err = handleBatch(ctx, q.receivers[i], int(owed-got.records), take)
		}
		mu.Lock()
		defer mu.Unlock()
		o.waits = append(o.waits, waits...)
		return got, err
	})
	o.took = time.Since(begun)
	slices.Sort(o.waits)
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
func (q *queueRun) prepareHalfLoad(ctx context.Context, r *rounds) (func() (outcome, error), error) {
	src := newSource(q.size)
	if _, err := q.capacity(ctx, src, r.warm); err != nil {
		return nil, err
	}
	rate, err := q.capacity(ctx, src, r.length)
	return func() (outcome, error) { return q.atRate(ctx, src, rate/2, r.length) }, err
}

// capacity has each receiver put a batch while it processes one, so that no backlog grows.
func (q *queueRun) capacity(ctx context.Context, src *source, length time.Duration) (perSecond float64, err error) {
	begun := time.Now()
	all, err := readEach(ctx, len(q.receivers), func(ctx context.Context, i int) (got tally, err error) {
		w, err := q.queue.writer(ctx, i)
		for owed := int64(q.batch); err == nil && (got.records == 0 || time.Since(begun) < length); owed += int64(q.batch) {
			both, ctx := errgroup.WithContext(ctx)
			both.Go(func() error { return w.put(ctx, src.take(q.batch)) })
			for err == nil && got.records < owed {
				err = handleBatch(ctx, q.receivers[i], int(owed-got.records), got.count)
			}
			err = errors.Join(both.Wait(), err)
		}
		return got, err
	})
	return float64(all.records) / time.Since(begun).Seconds(), err
}

// atRate puts on a fixed schedule while the receivers wait. Latency counts from the time at which a
// put was due, so it includes the put and any stall.
func (q *queueRun) atRate(ctx context.Context, src *source, perSecond float64, length time.Duration) (o outcome, err error) {
	interval := time.Duration(float64(q.batch) / perSecond * float64(time.Second))
	puts, begun := 1+int(length/interval), time.Now()
	var put tally
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		o, err = q.drain(ctx, int64(puts*q.batch))
		return err
	})
	both.Go(func() (err error) {
		put, err = readEach(ctx, q.callers, func(ctx context.Context, i int) (put tally, err error) {
			w, err := q.queue.writer(ctx, i)
			for ; i < puts && err == nil; i += q.callers {
				due, records := begun.Add(time.Duration(i)*interval), src.take(q.batch)
				for _, r := range records {
					setDueTime(r.data, due)
					put.count(r.data)
				}
				if err = pause(ctx, time.Until(due)); err == nil {
					err = w.put(ctx, records)
				}
			}
			return put, err
		})
		return err
	})
	if err := both.Wait(); err != nil {
		return o, err
	}
	return o, put.same(o.put)
}

// The due time follows a record's number.
func setDueTime(data []byte, due time.Time) {
	binary.BigEndian.PutUint64(data[8:], uint64(due.UnixNano()))
}

func dueTime(data []byte) time.Time { return time.Unix(0, int64(binary.BigEndian.Uint64(data[8:]))) }
