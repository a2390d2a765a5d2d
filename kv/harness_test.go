package kv

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// world is a simulated cluster with a store on each node. It must live in a synctest bubble.
type world struct {
	simcluster.Cluster

	size       int
	kv         Config
	quotas     bool
	truncation raftlog.Truncation

	// intercept, if set, stands between every relay and PutOnce.
	intercept atomic.Pointer[func(put func() error) error]
	searches  atomic.Int64 // puts that a shard answered with CodeForgotten
}

type process struct {
	*simcluster.Process
	*Store

	world *world
}

func (p *process) Start() (stop func()) {
	p.StartRelay(interceptedStreams{p.Broker.Outbox(), p.world})
	return func() {} // the store closes with the broker
}

// form starts the nodes and waits until they are a cluster.
func (w *world) form(seed uint64) error {
	return w.Form(seed, simcluster.Config{
		Size: w.size, DataGroups: 1, Quotas: w.quotas, Truncation: w.truncation,
		Register: func(p *simcluster.Process, c *cluster.Cluster) simcluster.App { return &process{p, New(c, w.kv), w} },
	})
}

func (w *world) at(node int) *process { return w.At(node).App.(*process) }

var eventually = simcluster.Retry

func (w *world) createStream(name string, shards int) error {
	err := eventually("create "+name, func(ctx context.Context) error {
		if err := w.at(0).Broker.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: shards}); stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	return w.awaitActive(name)
}

func (w *world) awaitActive(name string) error {
	return eventually("wait for "+name, func(ctx context.Context) error {
		info, err := w.at(0).Broker.DescribeStreamSummary(ctx, name)
		if err == nil && info.Status != broker.StatusActive {
			err = fmt.Errorf("it is %s", info.Status)
		}
		return err
	})
}

func (w *world) awaitDelivery(p Partition, name string) error {
	return eventually("deliver to "+name, func(ctx context.Context) error {
		backlog, err := w.at(0).Backlog(ctx, p, name)
		if err == nil && backlog.Events > 0 {
			err = fmt.Errorf("partition %s has the backlog %+v", p, backlog)
		}
		return err
	})
}

// readStream returns the records of each shard. Parents come before their children.
func (w *world) readStream(name string) (shards [][]stream.Record, err error) {
	b := w.at(0).Broker
	err = eventually("read "+name, func(ctx context.Context) error {
		infos, _, err := b.ListShards(ctx, name, broker.ShardFilter{}, -1, 10_000)
		if err != nil {
			return err
		}
		shards = make([][]stream.Record, len(infos))
		for i, info := range infos {
			token, err := b.Iterator(ctx, name, info.ID.Name(), broker.From{Kind: broker.TrimHorizon})
			for err == nil && token != "" {
				var page broker.ReadResult
				page, err = b.Read(ctx, token, stream.MaxReadRecords)
				for _, r := range page.Records() {
					shards[i] = append(shards[i], r)
				}
				if token = page.NextToken; page.MillisBehind == 0 {
					break
				}
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return shards, err
}

// skipAnHour makes the streams' group forget all producers. A group counts at most ten seconds
// between two entries, so this advances the clocks in steps and writes after each.
func (w *world) skipAnHour() error {
	err := w.createStream("filler", 1)
	for step := 0; step < 370 && err == nil; step++ {
		w.Skip(10 * time.Second)
		err = eventually("put", func(ctx context.Context) error {
			results, err := w.at(0).Broker.Put(ctx, "filler", []broker.PutRecord{{PartitionKey: "k"}})
			if err == nil {
				err = results[0].Err
			}
			return err
		})
	}
	return err
}

// interceptPuts sets world.intercept; nil removes it.
func (w *world) interceptPuts(f func(put func() error) error) { w.intercept.Store(&f) }

func loseResponse(put func() error) error {
	_ = put()
	return stream.Errorf(stream.CodeUnknownOutcome, "the response was lost")
}

func loseRequest(func() error) error {
	return stream.Errorf(stream.CodeUnknownOutcome, "the request was lost")
}

// hangingStream never responds to the relay.
const hangingStream = "hanging"

type interceptedStreams struct {
	Streams

	w *world
}

func (s interceptedStreams) PutOnce(ctx context.Context, name string, once stream.Once, records []stream.Record) (end stream.Position, err error) {
	if name == hangingStream {
		<-ctx.Done()
		return 0, stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "no response")
	}
	put := func() (err error) {
		if end, err = s.Streams.PutOnce(ctx, name, once, records); stream.CodeOf(err) == stream.CodeForgotten {
			s.w.searches.Add(1)
		}
		return err
	}
	if intercept := s.w.intercept.Load(); intercept != nil && *intercept != nil {
		err = (*intercept)(put)
	} else {
		err = put()
	}
	if err != nil {
		return 0, err
	}
	return end, nil
}
