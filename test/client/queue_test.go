package client_test

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func TestDefinitions(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		for _, name := range []string{"q", "000000000000/us-east-1/q", "arn:aws:kinesis:us-east-1:000000000000:queue/q"} {
			info, err := queue.New(f.c, name).Describe(f.ctx)
			if err != nil || info.Name != "q" || info.Status != client.StatusActive || info.Visibility != 30*time.Second || info.MaxReceives != 6 {
				t.Errorf("%s is %+v, %v", name, info, err)
			}
		}
		f.wantCode(errorOf(queue.Create(f.ctx, f.c, "q", queue.Spec{Stream: "s"})), stream.CodeInUse)

		f.must(f.c.CreateStream(f.ctx, "other", client.StreamSpec{Mode: client.OnDemand}))
		f.must(errorOf(queue.Create(f.ctx, f.c, "a", queue.Spec{Stream: "other"})))
		for filter, want := range map[queue.Filter][]string{{}: {"a", "q"}, {Stream: "s"}: {"q"}, {Region: "eu-west-1"}: nil} {
			infos, err := queue.List(f.ctx, f.c, filter)
			if err != nil || !slices.EqualFunc(infos, want, func(i queue.Info, name string) bool { return i.Name == name }) {
				t.Errorf("%+v lists %+v, %v; want %v", filter, infos, err, want)
			}
		}

		f.put(1)
		f.receive(f.q, 1)
		info, err := f.q.Update(f.ctx, queue.Settings{Visibility: new(time.Millisecond)})
		if err != nil || info.Visibility != time.Second || info.MaxReceives != 6 {
			t.Errorf("the update returned %+v, %v", info, err)
		}
		if time.Sleep(5 * time.Second); f.stats().InFlight != 1 {
			t.Error("the update shortened the timeout of a record in flight")
		}

		f.wantCode(f.c.DeleteStream(f.ctx, "s"), stream.CodeInUse)
		f.must(f.q.Delete(f.ctx))
		again, err := queue.Create(f.ctx, f.c, "q", queue.Spec{Stream: "s", From: new(client.Horizon())})
		f.must(err)
		if r := f.receive(again, 1)[0]; r.Receives != 1 {
			t.Errorf("the stream's record has %d receives in a new queue", r.Receives)
		}
	})
}

func TestCreateWaitsUntilTheQueueDelivers(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f := newFixture(t, testcluster.Start(t, broker.Config{LifecycleDelay: 3 * time.Second}))
		f.must(errorOf(f.q.Receive(f.ctx, queue.ReceiveOptions{})))
	})
}

func TestQueueStartingPositions(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.putData([]byte("old"))
		time.Sleep(time.Second)
		between := time.Now()
		f.putData([]byte("recent"))
		queues := map[string]*queue.Queue{}
		for first, from := range map[string]*client.From{"old": new(client.Horizon()), "recent": new(client.AtTime(between)), "new": nil} {
			q, err := queue.Create(f.ctx, f.c, first, queue.Spec{Stream: "s", From: from})
			f.must(err)
			queues[first] = q
		}
		f.putData([]byte("new"))
		for first, q := range queues {
			if r := f.receive(q, 1)[0]; string(r.Data) != first {
				t.Errorf("the first record is %q, want %q", r.Data, first)
			}
		}
	})
}

func TestLifeOfARecord(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.must(errorOf(f.q.Update(f.ctx, queue.Settings{MaxReceives: new(2)})))
		f.put(1)
		first := f.receive(f.q, 1)[0]
		next := func(from receiver, receives int) queue.Record {
			t.Helper()
			r := f.receive(from, 1)[0]
			if r.Receives != receives || r.Sequence != first.Sequence {
				t.Fatalf("got %+v, want receive %d of %v", r, receives, first.Sequence)
			}
			return r
		}
		f.must(f.q.Release(f.ctx, first.Handle))
		r := next(f.q, 1)
		f.wantCode(f.q.Ack(f.ctx, first.Handle), stream.CodeInvalidArgument)

		began := time.Now()
		f.must(f.q.SetVisibility(f.ctx, 1500*time.Millisecond, r.Handle))
		if r = next(f.q, 2); time.Since(began).Round(time.Second) != 2*time.Second || time.Since(began) < 2*time.Second {
			t.Errorf("a record that was hidden for 1.5 s returned after %v", time.Since(began))
		}
		f.must(f.q.SetVisibility(f.ctx, 0, r.Handle))

		dead := f.q.DeadLetters()
		letter := next(dead, 2)
		f.wantCode(f.q.Ack(f.ctx, r.Handle), stream.CodeInvalidArgument)
		f.wantCode(f.q.Ack(f.ctx, letter.Handle), stream.CodeInvalidArgument)
		f.must(dead.Release(f.ctx, letter.Handle))
		f.must(dead.Restore(f.ctx, next(dead, 2).Handle))

		r = next(f.q, 1)
		f.must(f.q.Ack(f.ctx, r.Handle))
		f.must(f.q.Ack(f.ctx, r.Handle))
		f.wantCode(f.q.SetVisibility(f.ctx, 0, r.Handle), stream.CodeNotFound)
		if s, want := f.stats(), (queue.Stats{Received: 4, Redelivered: 3, Acknowledged: 1, DeadLettered: 1, Restored: 1}); s != want {
			t.Errorf("got %+v, want %+v", s, want)
		}
	})
}

func TestHandlesOfADeletedQueueAreRejected(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(1)
		old, handle := f.q, f.receive(f.q, 1)[0].Handle
		f.recreate()
		f.put(1)
		f.receive(old, 1)
		f.wantCode(old.Ack(f.ctx, handle), stream.CodeInvalidArgument)
		f.wantCode(old.Release(f.ctx, handle), stream.CodeInvalidArgument)
		f.wantCode(old.SetVisibility(f.ctx, 0, handle), stream.CodeInvalidArgument)
		if s := f.stats(); s.InFlight != 1 {
			t.Errorf("got %+v", s)
		}
	})
}

func TestReceiveLimits(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		for _, bad := range []queue.ReceiveOptions{{Limit: -1}, {Limit: queue.MaxBatch + 1}, {Wait: queue.MaxWait + 1}, {Visibility: new(13 * time.Hour)}} {
			f.wantCode(errorOf(f.q.Receive(f.ctx, bad)), stream.CodeValidation)
		}
		f.must(errorOf(f.c.PutMany(f.ctx, "s", slices.Repeat([]client.Record{{PartitionKey: "k"}}, 150))))
		time.Sleep(time.Second)
		if records, err := f.q.Receive(f.ctx, queue.ReceiveOptions{}); err != nil || len(records) != 100 {
			t.Fatalf("got %d records and %v, want the default limit", len(records), err)
		}
		f.receive(f.q, 50)

		for range 3 {
			f.putData(make([]byte, 600<<10))
		}
		for range 3 {
			time.Sleep(time.Second)
			if records, err := f.q.Receive(f.ctx, queue.ReceiveOptions{Wait: time.Second}); err != nil || len(records) != 1 {
				t.Fatalf("got %d records of 600 KiB and %v", len(records), err)
			}
		}
	})
}
