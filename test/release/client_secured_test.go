//go:build release

package release

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// securedName is the name of the stream and of its queue, which are outside the cluster's own region.
const securedName = account + "/" + otherRegion + "/orders"

// Each part of the client has a key with only the permissions of its own calls, and knows one address.
// Discovery and the checks of a stream's identity must need no others.
func TestClientInASecuredCluster(t *testing.T) {
	lastRelease.skipIfShort(t)
	if testenv.Size(true, false) {
		t.Skip("starts four nodes; set RUNNEL_FULL=1")
	}
	t.Parallel()
	const batch = 200
	server := processes.Runnel(t, "GOMEMLIMIT=256MiB")
	site := newSite(t, lastRelease)
	c := startCluster(t, server, site)
	c.admin = c.nodes[0].createAdminKey()
	admin := c.connect(0)
	admin.settled(securedName, admin.CreateStream(admin.ctx, securedName, client.StreamSpec{Mode: client.OnDemand}))
	_, err := queue.Create(admin.ctx, admin.Client, "orders", queue.Spec{Stream: securedName, From: new(client.Horizon())})
	check(t, err)

	app := startApplication(admin)
	app.produce(0, batch)
	app.waitFor(0, batch)
	c.nodes[0].Kill()
	app.produce(batch, 2*batch)
	app.waitFor(0, 2*batch)
	app.stop()

	app = startApplication(restore(t, server, c.nodes[1].backUp(), site))
	app.produce(2*batch, 3*batch)
	app.waitFor(2*batch, 3*batch)
	app.stop()
	if n := len(app.seen["follower"]); n != 3*batch {
		t.Errorf("after the restore, the follower read %d records, want %d", n, 3*batch)
	}
	if n := len(app.seen["consumer"]); n != batch {
		t.Errorf("after the restore, the consumer read %d records, want only the %d new ones", n, batch)
	}
}

// application runs a producer and one reader of each kind.
type application struct {
	t        testing.TB
	producer *producer.Producer
	stop     func()

	mu   sync.Mutex
	seen map[string]map[string]bool // the records' data, by reader
}

func startApplication(admin *session) *application {
	t := admin.t
	ctx, cancel := context.WithCancel(admin.ctx)
	var readers sync.WaitGroup
	a := &application{t: t, seen: map[string]map[string]bool{"follower": {}, "consumer": {}, "worker": {}}}
	a.stop = func() { cancel(); readers.Wait() }
	t.Cleanup(a.stop)
	noExpiry := func(x client.Expired) { t.Errorf("reported as expired: %+v", x) }

	var err error
	a.producer, err = producer.New(clientThatMay(admin, "stream", `"kinesis:PutRecords", "kinesis:ListShards"`), securedName, producer.Config{})
	check(t, err)
	t.Cleanup(func() { _ = a.producer.Close(ctx) })

	const read = `"kinesis:SubscribeToShard", "kinesis:ListShards"`
	f, err := clientThatMay(admin, "stream", read).Follow(ctx, securedName, client.Horizon(), client.OnExpired(noExpiry))
	check(t, err)
	readers.Go(func() {
		defer f.Close()
		for {
			b, err := f.Next(ctx)
			if err != nil {
				if ctx.Err() == nil {
					t.Errorf("follower: %v", err)
				}
				return
			}
			for r := range b.Records() {
				a.note("follower", r.Data)
			}
		}
	})

	member, err := consumer.New(clientThatMay(admin, "stream", `"kinesis:SubscribeToShard", "runnel:Heartbeat", "runnel:Checkpoint"`),
		securedName, "group", consumer.OnExpired(noExpiry))
	check(t, err)
	readers.Go(func() {
		if err := member.Run(ctx, func(_ context.Context, r consumer.Record) error { a.note("consumer", r.Data); return nil }); err != nil {
			t.Errorf("consumer: %v", err)
		}
	})

	q := queue.New(clientThatMay(admin, "queue", `"kinesis:ReceiveQueueRecords", "kinesis:AcknowledgeQueueRecords", "kinesis:UpdateQueueRecordsVisibility"`), securedName)
	readers.Go(func() {
		handle := func(_ context.Context, r queue.Record) error { a.note("worker", r.Data); return nil }
		if err := q.Work(ctx, handle, queue.WithVisibility(5*time.Second)); err != nil {
			t.Errorf("worker: %v", err)
		}
	})
	return a
}

// clientThatMay returns a client whose key allows only some actions, on the stream or on the queue.
func clientThatMay(admin *session, resourceType, actions string) *client.Client {
	t := admin.t
	t.Helper()
	policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": [%s], "Resource": "arn:aws:kinesis:%s:%s:%s/orders"}]}`,
		actions, otherRegion, account, resourceType)
	key, err := admin.CreateKey(admin.ctx, client.KeySpec{User: "application", Policies: []string{policy}})
	check(t, err)
	c, err := client.New(admin.node.GRPC, client.WithKey(key.ID, key.Secret, key.SessionToken))
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (a *application) note(reader string, data []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen[reader][string(data)] = true
}

// produce stores the numbers in [from, to).
func (a *application) produce(from, to int) {
	a.t.Helper()
	for i := from; i < to; i++ {
		f, err := a.producer.Send(a.t.Context(), client.Record{PartitionKey: strconv.Itoa(i), Data: []byte(strconv.Itoa(i))})
		check(a.t, err)
		check(a.t, f.Wait(a.t.Context()).Err)
	}
}

// waitFor waits until every reader has the numbers in [from, to).
func (a *application) waitFor(from, to int) {
	a.t.Helper()
	testenv.EventuallyNoError(a.t, "every reader has the records", func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		for reader, seen := range a.seen {
			for i := from; i < to; i++ {
				if !seen[strconv.Itoa(i)] {
					return fmt.Errorf("the %s lacks record %d", reader, i)
				}
			}
		}
		return nil
	})
}
