package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// system is a set of servers to compare. It gets a new topic for each measurement.
type system interface {
	// start runs its servers, with their data below dir, until they can be used.
	start(ctx context.Context, dir string) (harness.Servers, error)
	// open makes an empty topic, over which the load is spread as suits the system.
	open(ctx context.Context, name string, l load) (topic, error)
	// setup describes the version and the settings.
	setup(v variant) string
}

// variant holds the settings of a topic or a client, which need no servers of their own.
type variant struct {
	flushes    bool // Kafka syncs every write to the topic
	produces   bool // Runnel is written through client/producer, which stores each record once
	compresses bool // Runnel's client compresses its puts, as Kafka's does
	polls      bool // Runnel is read by polling instead of subscribing
	keeps      bool // a JetStream queue keeps acknowledged messages, as Runnel does, and saves the cost of deleting them
}

// compiler is a system that compiles its code while it runs.
type compiler interface {
	// minWarmUp returns the shortest warm-up for the first load after the start, and for each later one.
	minWarmUp() (first, later time.Duration)
}

// topic is a stream, a few streams or a topic with partitions.
type topic interface {
	harness.Target
	// readAll reads what is there from the start to the newest.
	readAll(ctx context.Context) (harness.Tally, error)
	// drop deletes it and closes its clients.
	drop(ctx context.Context) error
}

// logCounter is a system that can report on its log.
type logCounter interface {
	logCounts(ctx context.Context) (logCounts, error)
}

// logCounts is what the kernel does not know about a system's writes.
type logCounts struct {
	entries, bytes int64
	unflushed      int64 // bytes that are only in the log yet, and will be written again
}

// firstError keeps the first error of the records that nobody waited for. It is safe for concurrent use.
type firstError struct{ atomic.Pointer[error] }

func (f *firstError) note(err error) {
	if err != nil {
		f.CompareAndSwap(nil, new(err))
	}
}

func (f *firstError) err() error {
	if err := f.Load(); err != nil {
		return *err
	}
	return nil
}
