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

// replay measures how fast a topic of the given size is read from its start.
//
// Every system gets the same records in the same number of partitions, and starts with none of its
// files in the page cache. Otherwise a system that writes through that cache would read from
// memory, and one that bypasses it from the disk. The warm-up reads another topic, so that it
// does not fill the servers' own caches with the records that are measured.
func (t *turn) replay(ctx context.Context, l load, bytes int64) ([]sample, error) {
	if _, err := t.replayTopic(ctx, l, l.name+"-warm", bytes/warmUpShare); err != nil {
		return nil, fmt.Errorf("warm up: %w", err)
	}
	return t.replayTopic(ctx, l, l.name, bytes)
}

func (t *turn) replayTopic(ctx context.Context, l load, name string, bytes int64) ([]sample, error) {
	return t.with(ctx, l, name, func(to topic) ([]sample, error) {
		put, err := l.fill(ctx, to, bytes)
		if err != nil {
			return nil, fmt.Errorf("fill: %w", err)
		}
		if err := t.settle(ctx); err != nil {
			return nil, err
		}
		if err := harness.Evict(t.dir); err != nil {
			return nil, fmt.Errorf("drop the servers' files from the page cache: %w", err)
		}
		read, err := t.account(ctx, l, func() (harness.Outcome, error) { return readBack(ctx, to, put) })
		return []sample{read}, err
	})
}

// readBack reads a whole topic, and fails unless it holds exactly the records that were put.
func readBack(ctx context.Context, from topic, put harness.Tally) (harness.Outcome, error) {
	begun := time.Now()
	all, err := from.readAll(ctx)
	return harness.Outcome{Tally: all, Took: time.Since(begun)}, errors.Join(err, sameData(put, all))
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
