package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/queuetest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// QueueName is the name of Queue's queue and of its stream.
const QueueName = "jobs"

// Queue runs the producers, the unreliable consumers and the checks of package queuetest.
type Queue struct {
	client   queueClient
	clients  *clients
	history  *queuetest.Queue
	progress int
	events   map[string]int
}

// StartQueue creates a queue with dead letters, and starts one producer for every four consumers.
// AwaitProgress waits for progress acknowledgements.
func StartQueue(t testing.TB, nodes processes.Cluster, consumers, progress int, opts ...client.Option) *Queue {
	t.Helper()
	const maxReceives = 3
	c := queueClient{Connect(t, nodes.Endpoint(), append(opts, NoRetries())...)} // A retried put could be stored twice.
	CreateStream(t, c.Client, QueueName, client.StreamSpec{Mode: client.OnDemand})
	testenv.EventuallyNoError(t, "the queue exists", func() error {
		_, created := c.Queues().CreateQueue(t.Context(), &runnelv1.CreateQueueRequest{
			Name: QueueName, Stream: QueueName, Settings: &runnelv1.QueueSettings{MaxReceiveCount: new(uint32(maxReceives))},
		})
		if _, err := c.Unsettled(t.Context()); err != nil {
			return errors.Join(created, err)
		}
		return nil
	})
	records := &queuetest.Stream{Now: time.Now, Retention: 24 * time.Hour, Pause: 60 * time.Millisecond}
	q := &Queue{progress: progress, client: c, clients: newClients(t), history: records.Queue(maxReceives)}
	seed := testenv.Seed(t)
	for i := range uint64(consumers) {
		if i%4 == 0 {
			q.clients.run(func(ctx context.Context) { records.Produce(ctx, rand.New(rand.NewPCG(seed, 2*i)), c.put) })
		}
		q.clients.run(func(ctx context.Context) { q.history.Consume(ctx, rand.New(rand.NewPCG(seed, 2*i+1)), c) })
	}
	return q
}

// AwaitProgress waits until more records are acknowledged.
func (q *Queue) AwaitProgress(ctx context.Context) error {
	want := q.history.Acknowledged() + q.progress
	return testenv.Poll(ctx, func() error { return atLeast("acknowledged records", q.history.Acknowledged(), want) })
}

// Drain acknowledges all records that are left. It fails if a stored record never arrives.
func (q *Queue) Drain(ctx context.Context) error {
	q.clients.stop()
	return q.history.Drain(ctx, q.client)
}

// Check implements Workload.
func (q *Queue) Check(context.Context) error {
	q.events = map[string]int{}
	return q.history.Check(q.events)
}

func (q *Queue) String() string { return fmt.Sprint(q.events) }
