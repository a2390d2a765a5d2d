package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// warmUpShare is the fraction of a replay's data that its warm-up uses, as a divisor.
const warmUpShare = 4

// padding is put into another topic after the records of a replay, to push them out of the servers' own
// caches. A Runnel node keeps its newest 64 MiB, which hold about 250 MB of compressed JSON.
var padding = load{name: "padding", callers: 16, batch: 500, size: 1 << 10}

const paddingBytes = 128 << 20

// replay measures how fast a topic is read from its start.
//
// Every system gets the same records in the same number of partitions, and starts with none of its
// files in the page cache. Otherwise a system that writes through that cache would read from
// memory, and one that bypasses it from the disk. The warm-up reads another topic, so that it
// does not fill the servers' own caches with the records that are measured.
func (t *turn) replay(ctx context.Context, l load) ([]sample, error) {
	if _, err := t.with(ctx, l, func(to topic) ([]sample, error) {
		put, err := t.fillCold(ctx, l, to, t.fill/warmUpShare)
		if err != nil {
			return nil, err
		}
		return nil, t.warmWith(l, func() (harness.Outcome, error) { return readRepeatedly(ctx, to, put) })
	}); err != nil {
		return nil, err
	}
	return t.with(ctx, l, func(to topic) ([]sample, error) {
		put, err := l.fill(ctx, to, t.fill)
		if err != nil {
			return nil, fmt.Errorf("fill: %w", err)
		}
		return t.with(ctx, padding, func(newer topic) ([]sample, error) {
			if _, err := t.fillCold(ctx, padding, newer, paddingBytes); err != nil {
				return nil, err
			}
			read, err := t.account(ctx, l, func() (harness.Outcome, error) { return readBack(ctx, to, put) })
			return []sample{read}, err
		})
	})
}

// fillCold fills a topic, and drops the servers' files from the page cache.
func (t *turn) fillCold(ctx context.Context, l load, to topic, bytes int64) (harness.Tally, error) {
	put, err := l.fill(ctx, to, bytes)
	if err != nil {
		return put, fmt.Errorf("fill: %w", err)
	}
	if err := t.settle(ctx); err != nil {
		return put, err
	}
	if err := harness.Evict(t.dataDir); err != nil {
		return put, fmt.Errorf("drop the servers' files from the page cache: %w", err)
	}
	return put, nil
}

// readRepeatedly is one step of a warm-up. A single read can be too short to give a stable rate.
func readRepeatedly(ctx context.Context, from topic, put harness.Tally) (all harness.Outcome, err error) {
	for err == nil && all.Took < warmUpStep {
		var o harness.Outcome
		o, err = readBack(ctx, from, put)
		all.Add(o.Tally)
		all.Took += o.Took
	}
	return all, err
}

// readBack reads a whole topic, and fails unless it holds exactly the records that were put.
func readBack(ctx context.Context, from topic, put harness.Tally) (harness.Outcome, error) {
	begun := time.Now()
	all, err := from.readAll(ctx)
	return harness.Outcome{Tally: all, Took: time.Since(begun)}, errors.Join(err, sameData(put, all))
}

// readRecords reads so many records and closes the subscriber.
func readRecords(ctx context.Context, from harness.Subscriber, records int64) (read harness.Tally, err error) {
	take := read.Count
	for err == nil && read.Records < records {
		err = from.Next(ctx, take)
	}
	return read, errors.Join(err, from.Close())
}

// partitioned is a topic made of several, for a system without partitions. Each caller writes to one.
type partitioned []topic

func (p partitioned) Writer(ctx context.Context, caller int) (harness.Writer, error) {
	return p[caller%len(p)].Writer(ctx, caller)
}

func (p partitioned) readAll(ctx context.Context) (harness.Tally, error) {
	return harness.Concurrently(ctx, len(p), func(ctx context.Context, i int) (harness.Tally, error) { return p[i].readAll(ctx) })
}

func (p partitioned) drop(ctx context.Context) (err error) {
	for _, t := range p {
		err = errors.Join(err, t.drop(ctx))
	}
	return err
}
