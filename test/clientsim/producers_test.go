package clientsim

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	// shortTimeout is a producer's timeout that most faults outlast.
	shortTimeout = 3 * time.Second
	// timeoutSlack is how long after its timeout a record may get its result.
	timeoutSlack = time.Second
)

// writer is a program that puts a few records per second through a producer. No two writers share a key.
type writer struct {
	program
	restartable
	w      *world
	ledger *ledger
	cfg    producer.Config
	bursts chan int // numbers of records to put at once

	storedAt time.Time // when the newest acknowledged record was queued; guarded by world.mu
}

func (w *world) startWriters() {
	flip := func() bool { return w.rng.IntN(2) == 0 }
	w.startWriter(w.orders, producer.Config{Timeout: 2 * time.Minute})
	w.startWriter(w.orders, producer.Config{Timeout: shortTimeout, Lanes: 1 + w.rng.IntN(4), Compress: flip()})
	w.startWriter(w.orders, producer.Config{
		Timeout: pick(w.rng, 8*time.Second, time.Minute), Linger: 300 * time.Millisecond, Aggregate: true, Compress: flip(),
		BufferRecords: pick(w.rng, 0, 20), BatchBytes: pick(w.rng, 0, 500),
	})
	w.startWriter(w.jobs, producer.Config{Timeout: pick(w.rng, shortTimeout, time.Minute), AtLeastOnce: flip()})
}

func (w *world) startWriter(l *ledger, cfg producer.Config) {
	p := &writer{program: w.newProgram(fmt.Sprint("producer ", len(w.writers))), w: w, ledger: l, cfg: cfg, bursts: make(chan int, 1)}
	w.writers = append(w.writers, p)
	w.programs.Go(func() {
		p.repeat(w.writing, func(ctx context.Context) {
			if err := p.produce(ctx); err != nil {
				w.locked(func() { w.violate("%s: %w", p.name, err) })
			}
		})
	})
}

// produce runs one producer until ctx ends, also across a recreation of the stream.
func (p *writer) produce(ctx context.Context) error {
	to, err := producer.New(p.client, p.ledger.name, p.cfg)
	if err != nil {
		return err
	}
	for err == nil && sleep(ctx, simcluster.UpTo(p.rng, 2*time.Second)) {
		count, keys := 1+p.rng.IntN(6), 8
		select {
		case count = <-p.bursts:
			keys = 1
		default:
		}
		for ; count > 0 && err == nil; count-- {
			err = p.put(ctx, to, fmt.Sprintf("%s/%d", p.name, p.rng.IntN(keys)))
		}
	}
	closeErr := to.Close(context.Background())
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.counts["records resent"] += int(to.Summary().Retries)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("cannot queue a record: %w", err)
	}
	return closeErr
}

func (p *writer) put(ctx context.Context, to *producer.Producer, key string) error {
	r := &record{key: key, writer: p}
	p.w.locked(func() {
		r.id, r.changes = len(p.ledger.records), p.ledger.changes
		p.ledger.records = append(p.ledger.records, r)
	})
	err := to.Put(ctx, client.Record{PartitionKey: key, Data: r.data()}, func(result producer.Result) {
		p.w.locked(func() { p.answer(r, result) })
	})
	p.w.locked(func() {
		if r.queued = time.Now(); err != nil {
			r.answered, r.err = true, err
		}
	})
	return err
}

// answer is the callback of a record.
func (p *writer) answer(r *record, result producer.Result) {
	w, waited := p.w, time.Duration(0)
	if !r.queued.IsZero() { // the callback can precede the return of Put
		waited = time.Since(r.queued)
	}
	if r.answered {
		w.violate("%v got a second result: %v after %v", r, result.Err, r.err)
	}
	if waited > p.cfg.Timeout+timeoutSlack {
		w.violate("%v got its result after %v, although the timeout is %v: %v", r, waited, p.cfg.Timeout, result.Err)
	}
	r.answered, r.err = true, result.Err
	switch {
	case r.err == nil:
		p.acknowledge(r, result)
	case wraps(r.err, stream.CodeNotFound) && p.ledger.deletedSince(r.changes):
	case wraps(r.err, stream.CodeNotFound) && mayBeStored(r.err) && p.ledger.changes > 0:
		// The producer had missed the recreation, and never moves an unconfirmed batch to the new stream.
	case stream.CodeOf(r.err) == stream.CodeForgotten && w.skipped.Load() > 0:
	case waited < p.cfg.Timeout-timeoutSlack:
		w.violate("%v failed after %v, although the timeout is %v: %w", r, waited, p.cfg.Timeout, r.err)
	case mayBeStored(r.err):
		w.counts["unknown outcomes"]++
	default:
		w.counts["records rejected"]++
	}
}

func (p *writer) acknowledge(r *record, result producer.Result) {
	p.w.counts["records stored"]++
	p.ledger.locate(r, result.Sequence, result.Place)
	if r.queued.After(p.storedAt) {
		p.storedAt = r.queued
	}
}

func (w *world) allStoredSince(t time.Time) error {
	for _, p := range w.writers {
		if p.storedAt.Before(t) {
			return fmt.Errorf("the last record that %s has stored was put at %s", p.name, p.storedAt.Format(clockFormat))
		}
	}
	return nil
}

func (w *world) allAnswered() error {
	for _, l := range []*ledger{w.orders, w.jobs} {
		for _, r := range l.records {
			if !r.answered {
				return fmt.Errorf("%v, which was put at %s, has none", r, r.queued.Format(clockFormat))
			}
		}
	}
	return nil
}
