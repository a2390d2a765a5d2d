package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// load is what callers do: each puts, and goes on when its client lets it.
type load struct {
	name, what string
	callers    int
	batch      int  // records that a caller has at once; 1: it puts one and waits until it is stored
	size       int  // of a record's data
	aws        bool // Runnel is spoken to as the emulators are
	files      bool // it counts when it is in files
	partitions int  // set for a replay, which measures reading; for puts each system has the number that suits it

	receivers    int  // set for a work queue
	receiveBatch int  // the most records in one receive, and in its acknowledgement
	paced        bool // measures the queue's latency at half load, instead of draining a backlog
}

func (l load) replays() bool { return l.partitions > 0 }

func (l load) queues() bool { return l.receivers > 0 }

func (l load) waits() bool { return l.batch == 1 }

// outcome is what became of a load.
type outcome struct {
	put   tally
	took  time.Duration   // until everything was stored
	waits []time.Duration // of single puts or paced deliveries, in ascending order
}

// run puts for about so long. What it returns was all acknowledged.
func (l load) run(ctx context.Context, t topic, src *source, length time.Duration) (outcome, error) {
	return l.runUntil(ctx, t, src, func(elapsed time.Duration, _ tally) bool { return elapsed >= length })
}

// fill puts at least so many bytes. The amount does not depend on the system's speed.
func (l load) fill(ctx context.Context, t topic, bytes int64) (tally, error) {
	o, err := l.runUntil(ctx, t, newSource(l.size), func(_ time.Duration, put tally) bool { return put.bytes*int64(l.callers) >= bytes })
	return o.put, err
}

// stopRule reports whether a caller has finished, given the records that it has put.
type stopRule func(elapsed time.Duration, put tally) bool

func (l load) runUntil(ctx context.Context, t topic, src *source, done stopRule) (o outcome, err error) {
	writers := make([]writer, l.callers)
	for i := range writers {
		if writers[i], err = t.writer(ctx, i); err != nil {
			return o, err
		}
	}
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	begun := time.Now()
	for _, w := range writers {
		group.Go(func() error {
			put, waits, err := l.call(ctx, w, src, begun, done)
			mu.Lock()
			defer mu.Unlock()
			o.put.add(put)
			o.waits = append(o.waits, waits...)
			return err
		})
	}
	err = group.Wait()
	o.took = time.Since(begun)
	slices.Sort(o.waits)
	return o, err
}

// call puts at least once, however late it begins.
func (l load) call(ctx context.Context, w writer, src *source, begun time.Time, done stopRule) (put tally, waits []time.Duration, err error) {
	for now, first := time.Now(), true; first || !done(now.Sub(begun), put); first = false {
		records := src.take(l.batch)
		if err := w.put(ctx, records); err != nil {
			return put, nil, fmt.Errorf("put record %d and following: %w", records[0].number(), err)
		}
		for _, r := range records {
			put.count(r.data)
		}
		after := time.Now()
		if l.waits() {
			waits = append(waits, after.Sub(now))
		}
		now = after
	}
	if err := w.flush(ctx); err != nil {
		return put, nil, fmt.Errorf("flush: %w", err)
	}
	return put, waits, nil
}
