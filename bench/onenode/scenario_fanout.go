package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/bench/onenode/internal/results"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

const (
	goalFanoutDelay = 50 * time.Millisecond
	goalFanoutCores = 1.0

	// fanoutSettles is how long subscribers may take for what was just acknowledged.
	fanoutSettles = 2 * time.Second
	fanoutSeconds = 40

	arriving = 20 // subscribers that begin at the same time
)

// fanouts are subscribers of one shard, each with a connection of its own, and how many
// records of 1 KiB a second are put into it one by one. All are sent the same bytes.
var fanouts = []struct {
	name        string
	subscribers int
	rate        float64
	goals       bool
}{
	{"fanout100", 100, 1024, true},
	{"fanout1000", 1000, 102.4, false},
}

// runFanout puts into one shard that many read, and counts what that costs the node,
// beside what it costs to write the same bytes to as many sockets.
func runFanout(ctx context.Context, b *bench) error {
	for _, f := range fanouts {
		o, err := b.fanOut(ctx, f.name, f.subscribers, f.rate, fanoutSeconds)
		if err != nil {
			return err
		}
		if err := o.figures(b, f.goals); err != nil {
			return err
		}
		b.report.Below(f.name, "peak resident memory of the node", goalMemory, float64(o.memory), mebibytes)
	}
	return nil
}

// fanOut runs one fan-out on a node of its own.
func (b *bench) fanOut(ctx context.Context, name string, subscribers int, rate, lasts float64) (o *fanout, err error) {
	err = b.with(ctx, name, func(n *node) error {
		c, err := n.connect(connections)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		if _, err := create(ctx, c, streamName, 1); err != nil {
			return err
		}
		o = newFanout(name, subscribers, rate, b.seconds(lasts))
		err = o.run(ctx, b, n, c)
		o.memory = n.memory.Highest()
		return err
	})
	return o, errors.Join(err, b.remove(name))
}

// fanout is one shard with many subscribers.
type fanout struct {
	name        string
	subscribers int
	rate        float64
	duration    time.Duration

	origin time.Time
	put    []atomic.Int64 // when each record was put, since origin

	records, bytes, messages atomic.Int64 // that subscribers got, all together
	mu                       sync.Mutex
	waits                    results.Delays // from put to subscriber

	took   time.Duration
	spent  time.Duration // processor time of the node
	memory int64         // of the node, at its highest
}

func newFanout(name string, subscribers int, rate float64, duration time.Duration) *fanout {
	return &fanout{
		name: name, subscribers: subscribers, rate: rate, duration: duration, origin: time.Now(),
		put: make([]atomic.Int64, int(2*rate*duration.Seconds())+1000),
	}
}

func (o *fanout) run(ctx context.Context, b *bench, n *node, c *client.Client) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	readers, reading := errgroup.WithContext(reading)
	ready := make(chan struct{}, o.subscribers)
	for i := range o.subscribers + arriving { // a few at a time: a thousand at once would wait for each other
		if i >= arriving {
			select {
			case <-ready:
			case <-reading.Done():
				return readers.Wait()
			}
		}
		if i < o.subscribers {
			readers.Go(func() error { return o.read(reading, n, ready) })
		}
	}
	before, err := n.processorTime()
	if err != nil {
		return err
	}
	put, _, err := b.load(ctx, n, o.name, &puts{
		client: c, stream: streamName, workers: 64, records: 1, rate: o.rate, duration: o.duration,
		began: func(id uint64, at time.Time) { o.put[id].Store(int64(at.Sub(o.origin))) },
	})
	if err != nil {
		return err
	}
	o.took = put.took
	after, err := n.processorTime()
	o.spent = after - before
	wanted := put.records * int64(o.subscribers)
	for late := time.Now().Add(fanoutSettles); err == nil && o.records.Load() < wanted && time.Now().Before(late); {
		err = host.Pause(ctx, time.Millisecond)
	}
	if late := wanted - o.records.Load(); err == nil && late != 0 {
		what := fmt.Sprintf("records not yet received %v after the last acknowledgement, out of %s", fanoutSettles, grouped(float64(wanted)))
		b.report.AtMost(o.name, what, 0, float64(late), grouped)
	}
	stop()
	if errReaders := readers.Wait(); err == nil && !errors.Is(errReaders, context.Canceled) {
		err = errReaders
	}
	return err
}

// read is one subscriber.
func (o *fanout) read(ctx context.Context, n *node, ready chan<- struct{}) error {
	c, err := n.connect(1)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	var waits results.Delays
	defer func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.waits.Join(&waits)
	}()
	told := false
	return subscribe(ctx, c, streamName, stream.ShardName(0), client.Horizon(), func(b *client.Batch) error {
		now := time.Since(o.origin)
		if !told { // the first message comes at once, and has nothing
			told = true
			ready <- struct{}{}
		}
		records, bytes := int64(0), int64(0)
		for r := range b.Records() {
			records++
			bytes += int64(len(r.Data) + len(r.PartitionKey))
			waits.Add(now - time.Duration(o.put[number(r.Data)].Load()))
		}
		o.records.Add(records)
		o.bytes.Add(bytes)
		o.messages.Add(min(1, records))
		return nil
	})
}

func (o *fanout) figures(b *bench, goals bool) error {
	size := int(o.bytes.Load() / max(1, o.messages.Load()))
	every := o.took * time.Duration(o.subscribers) / time.Duration(max(1, o.messages.Load()))
	floor, err := host.SocketCost(o.subscribers, size, every, b.seconds(fanoutSeconds/8))
	if err != nil {
		return err
	}
	what := fmt.Sprintf("%d subscribers of one shard, %s single puts of 1 KiB", o.subscribers, perSecond(o.rate))
	delay, cores := what+": put-to-subscriber latency, p99", "CPU cores used by the node"
	if at, share := o.waits.At(0.99).Seconds(), o.spent.Seconds()/o.took.Seconds(); goals {
		b.report.Below(o.name, delay, goalFanoutDelay.Seconds(), at, seconds)
		b.report.Below(o.name, cores, goalFanoutCores, share, ratio)
	} else {
		b.report.Note(o.name, delay, seconds(at))
		b.report.Note(o.name, cores, ratio(share))
	}
	b.report.Note(o.name, "put-to-subscriber latency, p50 / p99.9 / max",
		fmt.Sprintf("%s / %s / %s", took(o.waits.At(0.5)), took(o.waits.At(0.999)), took(o.waits.At(1))))
	sent := float64(o.bytes.Load()) / 1e9
	b.report.Note(o.name, fmt.Sprintf("CPU time per GB sent, node / plain socket writes of %d bytes", size),
		seconds(o.spent.Seconds()/sent)+" / "+seconds(floor.Seconds()))
	return nil
}
