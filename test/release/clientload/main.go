// Command clientload measures the Go client for BenchmarkClientRates, which compiles this file against
// the last release too. It must therefore use only what that release exports.
//
//	clientload ADDRESS STREAM producer|put|consumer DURATION
//
// It prints the records per second, and its own CPU time per record in nanoseconds.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
)

const (
	warmUp = time.Second
	// Small records make the client's work per record the largest part of the cost.
	recordBytes = 100
	// replayed is how many records the consumer reads again and again.
	replayed = 1_000_000
)

// load counts the records that succeed until its context ends.
type load struct {
	client  *client.Client
	stream  string
	records []client.Record
	done    atomic.Int64
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	if len(args) != 4 {
		return errors.New("usage: clientload ADDRESS STREAM producer|put|consumer DURATION")
	}
	duration, err := time.ParseDuration(args[3])
	if err != nil {
		return err
	}
	c, err := client.New(args[0])
	if err != nil {
		return err
	}
	defer c.Close()
	l := &load{client: c, stream: args[1], records: make([]client.Record, 1000)}
	for i := range l.records {
		l.records[i] = client.Record{PartitionKey: strconv.Itoa(i), Data: make([]byte, recordBytes)}
		_, _ = rand.Read(l.records[i].Data) // never fails
	}
	work := map[string]func(context.Context) error{"producer": l.produce, "put": l.put, "consumer": l.consume}[args[2]]
	if work == nil {
		return fmt.Errorf("unknown load %q", args[2])
	}
	if args[2] == "consumer" {
		if err := l.fill(); err != nil {
			return err
		}
	}
	return l.measure(work, duration)
}

func (l *load) measure(work func(context.Context) error, duration time.Duration) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- work(ctx) }()
	time.Sleep(warmUp)
	began, before, cpu := time.Now(), l.done.Load(), cpuTime()
	select {
	case err := <-ended:
		return fmt.Errorf("the load ended early: %w", err)
	case <-time.After(duration):
	}
	records := float64(l.done.Load() - before)
	fmt.Println(records/time.Since(began).Seconds(), float64(cpuTime()-cpu)/max(records, 1))
	return nil
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (l *load) produce(ctx context.Context) error {
	p, err := producer.New(l.client, l.stream, producer.Config{})
	count := func(r producer.Result) {
		if r.Err == nil {
			l.done.Add(1)
		}
	}
	for i := 0; err == nil; i++ {
		err = p.Put(ctx, l.records[i%len(l.records)], count)
	}
	return err
}

func (l *load) put(ctx context.Context) error {
	var callers errgroup.Group
	for _, r := range l.records[:256] {
		callers.Go(func() error {
			for {
				if _, err := l.client.Put(ctx, l.stream, r); err != nil {
					return err
				}
				l.done.Add(1)
			}
		})
	}
	return callers.Wait()
}

// fill stores the records to replay, unless an earlier run has.
func (l *load) fill() error {
	if groups, _, err := l.client.ListGroups(context.Background(), l.stream, "", 1); err != nil || len(groups) > 0 {
		return err
	}
	for range replayed / len(l.records) {
		if _, err := l.client.PutMany(context.Background(), l.stream, l.records); err != nil {
			return err
		}
	}
	return nil
}

// consume replays the stream with one new group after the other.
func (l *load) consume(ctx context.Context) error {
	for ctx.Err() == nil {
		member, err := consumer.New(l.client, l.stream, rand.Text())
		if err != nil {
			return err
		}
		replay, stop := context.WithCancel(ctx)
		end := l.done.Load() + replayed
		err = member.Run(replay, func(context.Context, consumer.Record) error {
			if l.done.Add(1) == end {
				stop()
			}
			return nil
		})
		stop()
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}
