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
	loads "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// followed is the topic of the usual workload.
type followed interface {
	// putter returns a putter whose calls wait for their records, and a function that closes it.
	putter() (loads.Putter, func() error, error)
	// follow reads all partitions from their start into an inbox, until ctx ends. A system that is polled gets
	// one poll for each partition in each interval, and none while the inbox is closed.
	follow(ctx context.Context, every time.Duration, in *inbox) error
}

// inbox collects what the readers of a topic receive. It is safe for concurrent use.
type inbox struct {
	open atomic.Bool // only during a step of the load, so that the servers can settle in between

	mu sync.Mutex
	received
}

// received is what arrived during one step.
type received struct {
	records     harness.Tally
	ages, polls harness.Latencies
	failedPolls int64
}

func (in *inbox) add(data []byte) {
	age := harness.Age(data, time.Now())
	in.mu.Lock()
	defer in.mu.Unlock()
	in.records.Count(data)
	in.ages = append(in.ages, age)
}

func (in *inbox) polled(err error, took time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if err != nil {
		in.failedPolls++
	} else {
		in.polls = append(in.polls, took)
	}
}

func (in *inbox) count() int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.records.Records
}

// take empties the inbox.
func (in *inbox) take() (all received) {
	in.mu.Lock()
	defer in.mu.Unlock()
	all, in.received = in.received, received{}
	return all
}

// usualRun is the usual workload on one topic. Its readers keep their positions from one step to the next.
type usualRun struct {
	puts   harness.Offered
	to     loads.Putter
	source *harness.Source
	inbox  inbox

	// These describe the latest step.
	read     received
	rejected int64
}

// readTimeout is how long the readers may go without a record after the last put, beyond their interval.
const readTimeout = 30 * time.Second

// putAndRead puts for so long, and waits for the readers. It fails unless they get exactly the records
// that were acknowledged.
func (u *usualRun) putAndRead(ctx context.Context, length, pollEvery time.Duration) (o harness.Outcome, err error) {
	u.inbox.open.Store(true)
	defer u.inbox.open.Store(false)
	u.puts.Duration = length
	if o, u.rejected, err = u.puts.Run(ctx, u.to, u.source); err != nil {
		return o, err
	}
	if o.Records == 0 {
		return o, fmt.Errorf("all %d records were rejected", u.rejected)
	}
	for count, since := u.inbox.count(), time.Now(); count < o.Records && time.Since(since) < pollEvery+readTimeout; {
		if err := retry.Wait(ctx, 10*time.Millisecond); err != nil {
			return o, err
		}
		if now := u.inbox.count(); now != count {
			count, since = now, time.Now()
		}
	}
	u.read = u.inbox.take()
	return o, o.Check(u.read.records)
}

// onlyPoll lets the readers poll for so long. The outcome counts each poll as a record.
func (u *usualRun) onlyPoll(ctx context.Context, length time.Duration) (o harness.Outcome, err error) {
	u.inbox.take()
	u.inbox.open.Store(true)
	defer u.inbox.open.Store(false)
	begun := time.Now()
	if err := retry.Wait(ctx, length); err != nil {
		return o, err
	}
	u.read, u.rejected = u.inbox.take(), 0
	if o.Records, o.Latencies, o.Took = int64(len(u.read.polls)), u.read.polls, time.Since(begun); o.Records == 0 {
		return o, errors.New("no poll succeeded")
	}
	return o, harness.Tally{}.Check(u.read.records)
}

// deletionTimeout is long because Kafka deletes thousands of replicas in the background, which would take
// the cores from the next system.
const deletionTimeout = time.Minute

// usual measures puts at a fixed rate while every partition is read, or the same readers without puts.
func (t *turn) usual(ctx context.Context, l load) ([]sample, error) {
	taken, err := t.with(ctx, l, func(opened topic) ([]sample, error) {
		to := opened.(followed)
		putter, closePutter, err := to.putter()
		if err != nil {
			return nil, err
		}
		u := &usualRun{puts: harness.Offered{Rate: t.usualRate, Callers: l.callers, Batch: l.batch}, to: putter, source: l.source()}
		group, ctx := errgroup.WithContext(ctx)
		reading, stop := context.WithCancel(ctx)
		defer stop()
		group.Go(func() error {
			if err := to.follow(reading, t.pollEvery, &u.inbox); err != nil && reading.Err() == nil {
				return fmt.Errorf("read: %w", err)
			}
			return nil
		})
		var s sample
		group.Go(func() (err error) {
			defer stop()
			s, err = t.measureUsual(ctx, l, u)
			return err
		})
		err = errors.Join(group.Wait(), closePutter())
		return []sample{s}, err
	})
	if err != nil {
		return nil, err
	}
	return taken, t.settleWithin(ctx, deletionTimeout)
}

func (t *turn) measureUsual(ctx context.Context, l load, u *usualRun) (sample, error) {
	// This step opens the connections and iterators. It also keeps empty polls from reading shards that were
	// never written, for which a server could have a shortcut.
	if _, err := u.putAndRead(ctx, warmUpStep, t.pollEvery); err != nil {
		return sample{}, err
	}
	lasting := func(length time.Duration) func() (harness.Outcome, error) {
		if l.onlyPolls {
			return func() (harness.Outcome, error) { return u.onlyPoll(ctx, length) }
		}
		return func() (harness.Outcome, error) { return u.putAndRead(ctx, length, t.pollEvery) }
	}
	if err := t.warmWith(l, lasting(warmUpStep)); err != nil {
		return sample{}, err
	}
	s, err := t.account(ctx, l, lasting(l.duration(t.length)))
	s.Rejected, s.FailedPolls = u.rejected, u.read.failedPolls
	if !l.onlyPolls {
		s.Offered, s.ReadP50, s.ReadP99 = t.usualRate, u.read.ages.At(0.5).Seconds(), u.read.ages.At(0.99).Seconds()
	}
	return s, err
}
