//go:build faults && soak

package cluster

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// bulkLoad puts 1 MiB/s of random data into a stream whose cap expires the oldest records. In an hour, each
// node writes and must reclaim more than fifty times the cap.
type bulkLoad struct {
	scope   *scope
	running sync.WaitGroup
	stored  atomic.Int64 // bytes
}

func (s *soak) startBulk() *bulkLoad {
	const name, recordBytes, perCall, callsPerSecond = "bulk", 4 << 10, 32, 8
	l := &bulkLoad{scope: newScope(s.t)}
	c := s.connect(l.scope)
	workload.CreateStream(s.t, c, name, client.StreamSpec{Shards: founders})
	s.run(survivor, "cap", "stream", name, "--size", "64MiB", "--when-full", "expire")
	l.scope.Cleanup(l.running.Wait)
	l.running.Go(func() {
		ticks := time.Tick(time.Second / callsPerSecond)
		for call := 0; l.scope.Context().Err() == nil; call++ {
			records := make([]client.Record, perCall)
			for i := range records {
				key := fmt.Sprint(call, "/", i)
				records[i] = client.Record{PartitionKey: key, Data: testenv.Noise(key, recordBytes)}
			}
			results, _ := c.PutBatch(l.scope.Context(), name, records) // Puts fail during faults.
			for _, r := range results {
				if r.Err == nil {
					l.stored.Add(recordBytes)
				}
			}
			<-ticks
		}
	})
	return l
}

// stop ends the load, and returns how many bytes were acknowledged.
func (l *bulkLoad) stop() int64 {
	l.scope.end()
	return l.stored.Load()
}

// awaitProgress checks that the load still runs. Without it, disk use would level off whatever the nodes reclaim.
func (l *bulkLoad) awaitProgress() {
	want := l.stored.Load() + 1<<20
	testenv.Within(l.scope, 10*time.Second, "the bulk load puts another MiB", func() error {
		if missing := want - l.stored.Load(); missing > 0 {
			return fmt.Errorf("%d bytes are missing", missing)
		}
		return nil
	})
}

// churn is what one round creates: a stream with a ledger, followers and a consumer group, and a delivery stream.
type churn struct {
	s        *soak
	scope    *scope
	admin    *client.Client
	ledger   *workload.Stream
	delivery *workload.Delivery
	source   string // the name of the delivery stream and of its source
	members  *members
	shards   int // of the ledger's stream, at first
}

func (s *soak) startChurn(round int) *churn {
	c := &churn{s: s, scope: newScope(s.t), source: fmt.Sprint("delivered-", round), shards: 2 + s.random.IntN(7)}
	c.admin = s.connect(c.scope)
	c.ledger = workload.StartStream(c.scope, s.all, fmt.Sprint("churn-", round), c.shards, s.options...)
	c.delivery = workload.StartDelivery(c.scope, s.all, c.source, s.buckets, s.options...)
	c.members = s.startMembers(c.scope, c.ledger.Stream)
	c.awaitProgress()
	return c
}

func (c *churn) awaitProgress() {
	workload.Must(c.s.t, stepTime, c.ledger.AwaitProgress)
	workload.Must(c.s.t, stepTime, c.delivery.AwaitProgress)
}

// reshard asks for twice the shards without waiting, so that the change meets the fault. The call itself may fail.
func (c *churn) reshard() {
	var call sync.WaitGroup
	c.scope.Cleanup(call.Wait)
	call.Go(func() { _, _ = c.admin.UpdateShardCount(c.scope.Context(), c.ledger.Stream, 2*c.shards) })
}

// checkAndDelete checks that the loads have resumed and have lost nothing, and deletes what the round created.
// It reports whether the reshard took place.
func (c *churn) checkAndDelete() (resharded bool) {
	t := c.s.t
	c.awaitProgress()
	workload.Must(t, stepTime, c.ledger.Drain)
	workload.Must(t, stepTime, c.ledger.Check)
	workload.Must(t, stepTime, c.delivery.Drain)
	workload.Must(t, stepTime, func(ctx context.Context) error {
		stored, err := workload.Records(ctx, c.admin, c.ledger.Stream)
		if err != nil {
			return err
		}
		return testenv.Poll(ctx, func() error { return c.members.handledAll(stored) })
	})
	t.Logf("%v; delivered %v", c.ledger, c.delivery)

	// The clients are still connected, as they are when an operator deletes a stream that is in use.
	c.members.deleting.Store(true)
	workload.Must(t, stepTime, func(ctx context.Context) error {
		if err := c.admin.DeleteDelivery(ctx, c.source); err != nil {
			return err
		}
		if err := c.admin.DeleteAndPurgeStream(ctx, c.source); err != nil {
			return err
		}
		info, err := c.admin.WaitActive(ctx, c.ledger.Stream)
		if err != nil {
			return err
		}
		resharded = info.OpenShards == 2*c.shards
		return c.admin.DeleteStream(ctx, c.ledger.Stream)
	})
	c.scope.end()
	if err := os.RemoveAll(c.delivery.Dir); err != nil {
		t.Error(err)
	}
	return resharded
}

// members is a consumer group of two, which must handle every record at least once.
type members struct {
	handled  sync.Map    // the data of records
	deleting atomic.Bool // set before the stream is deleted, which ends the members with an error
}

func (s *soak) startMembers(t *scope, name string) *members {
	m := &members{}
	for range 2 {
		member, err := consumer.New(s.connect(t), name, "soak", consumer.WithStart(client.Horizon()), consumer.WithSession(session))
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() {
			err := member.Run(t.Context(), func(_ context.Context, r consumer.Record) error {
				m.handled.Store(string(r.Data), true)
				return nil
			})
			if t.Context().Err() == nil && !m.deleting.Load() {
				t.Errorf("a member of the consumer group of %s has ended: %v", name, err)
			}
		})
	}
	return m
}

func (m *members) handledAll(stored []string) error {
	for i, data := range stored {
		if _, ok := m.handled.Load(data); !ok {
			return fmt.Errorf("the consumer group has not handled record %d of %d", i, len(stored))
		}
	}
	return nil
}
