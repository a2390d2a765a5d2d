package main

import (
	"cmp"
	"context"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// load is what callers do: each puts, and goes on when its client lets it.
type load struct {
	name, what string
	callers    int
	batch      int  // records that a caller has at once; 1: it puts one and waits until it is stored
	size       int  // of a random record's data
	events     bool // the records are JSON events instead
	dense      bool // the events compress less well
	aws        bool // Runnel is spoken to as the emulators are
	files      bool // it counts when it is in files
	partitions int  // set for replay and fan-out; for puts each system has the number that suits it

	matched  bool // all systems get the same number of partitions and of records in flight
	buffered bool // those records are in a producer's buffer; otherwise, each caller waits for its batch
	delayed  bool // it compares clusters with and without delays

	polledShards int  // set for the usual workload
	onlyPolls    bool // nothing is put while it is measured, and its records are the polls

	receivers    int // set for a work queue
	receiveBatch int // the most records in one receive, and in its acknowledgement

	subscribers int  // set for fan-out
	paced       bool // measures at a fixed rate, instead of the throughput
	light       bool // half load is that of the slowest system

	variant // of the contender whose turn it is
}

func (l load) replays() bool { return l.partitions > 0 && !l.fansOut() }

func (l load) fansOut() bool { return l.subscribers > 0 }

func (l load) queues() bool { return l.receivers > 0 }

func (l load) waits() bool { return l.batch == 1 }

func (l load) polled() bool { return l.polledShards > 0 }

// awaitsBatches reports whether the callers of every system wait until their batch is stored.
func (l load) awaitsBatches() bool { return l.matched && !l.buffered }

// partitionsOr returns the number of shards or partitions, or own if the load leaves it to the system.
func (l load) partitionsOr(own int) int {
	if l.matched {
		return matchedPartitions
	}
	return cmp.Or(l.partitions, l.polledShards, own)
}

// duration returns how long to measure. Delivery ends with more than a second of waiting for the last file,
// and the usual workload with a round of polls, which would distort a short measurement.
func (l load) duration(usual time.Duration) time.Duration {
	if l.files || l.polled() && !l.onlyPolls {
		return 3 * usual
	}
	return usual
}

// source returns new records for the load.
func (l load) source() *harness.Source {
	switch {
	case l.dense:
		return harness.DenseEvents()
	case l.events:
		return harness.Events()
	}
	return harness.Random(l.size)
}

// run puts for about so long. The outcome has latencies only if the callers of every system wait for their puts.
func (l load) run(ctx context.Context, t topic, src *harness.Source, length time.Duration) (harness.Outcome, error) {
	o, err := harness.Puts{Callers: l.callers, Batch: l.batch, Duration: length}.Run(ctx, t, src)
	if !l.waits() && !l.awaitsBatches() {
		o.Latencies = nil
	}
	return o, err
}

// fill puts at least so many bytes. The amount does not depend on the system's speed.
func (l load) fill(ctx context.Context, t topic, bytes int64) (harness.Tally, error) {
	o, err := harness.Puts{Callers: l.callers, Batch: l.batch, Bytes: bytes}.Run(ctx, t, l.source())
	return o.Tally, err
}

// sameData is like Tally.Check without the keys, which JetStream and files do not store.
func sameData(put, read harness.Tally) error {
	put.KeyBytes, read.KeyBytes = 0, 0
	return put.Check(read)
}
