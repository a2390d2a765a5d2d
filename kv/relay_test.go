package kv

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// events emits numbered events to the stream "s", and checks that they arrived.
type events struct {
	t    *testing.T
	w    *world
	size int
	run  int                 // consecutive records with the same key
	sent map[string][]string // by partition key
	last int
}

func newEvents(t *testing.T, w *world) *events {
	return &events{t: t, w: w, sent: map[string][]string{}}
}

func (e *events) emit(n int) {
	e.t.Helper()
	var records []stream.Record
	for range n {
		e.last++
		k, data := fmt.Sprint(e.last/max(e.run, 1)%7), fmt.Sprintf("%0*d", e.size, e.last)
		records, e.sent[k] = append(records, stream.Record{PartitionKey: k, Data: []byte(data)}), append(e.sent[k], data)
	}
	commit(e.t, e.w.at(0), Txn{Emit: Pack("s", records)})
}

func (e *events) checkArrived() {
	e.t.Helper()
	check(e.t, e.w.awaitDelivery("p", "s"))
	shards, err := e.w.readStream("s")
	check(e.t, err)
	got := map[string][]string{}
	for _, r := range slices.Concat(shards...) {
		got[r.PartitionKey] = append(got[r.PartitionKey], string(r.Data))
	}
	if got, want := fmt.Sprint(got), fmt.Sprint(e.sent); got != want {
		e.t.Errorf("the stream has\n%.500s\nwant\n%.500s", got, want)
	}
}

func backlog(t *testing.T, w *world) Backlog {
	t.Helper()
	b, err := w.at(0).Backlog(t.Context(), "p", "s")
	check(t, err)
	return b
}

func powerCycle(t *testing.T, w *world) {
	t.Helper()
	simcluster.CutPower(rand.New(rand.NewPCG(1, 1)), w.Nodes[0])
	w.End(w.Nodes[0])
	check(t, w.Start(w.Nodes[0]))
	check(t, w.at(0).Broker.Ready(t.Context()))
}

func TestEventsWaitForAMissingStreamUpToTheLimit(t *testing.T) {
	inWorld(t, &world{size: 1, kv: Config{BacklogBytes: 700, outboxes: 2}}, func(t *testing.T, w *world) {
		p, e := w.at(0), newEvents(t, w)
		e.emit(10)
		_, err := p.Commit(t.Context(), "p", Txn{Put: put("k", "v").Put, Emit: []Event{{"s", "k", nil}}})
		wantError(t, err, stream.CodeLimitExceeded, "stream s would exceed 700 bytes")
		if get(t, p, "k").Revision != 0 {
			t.Error("the rejected transaction wrote its item")
		}
		time.Sleep(time.Minute)
		if b := backlog(t, w); b.Events != 10 || !strings.Contains(b.Problem, "does not exist") {
			t.Errorf("the backlog is %+v", b)
		}
		if !strings.Contains(w.Log(), "cannot deliver events") {
			t.Error("no warning was logged")
		}

		commit(t, p, Txn{Emit: []Event{{"second", "k", nil}}})
		_, err = p.Commit(t.Context(), "p", Txn{Emit: []Event{{"third", "k", nil}}})
		wantError(t, err, stream.CodeLimitExceeded, "2 outboxes")
		commit(t, p, Txn{DiscardEvents: []string{"second"}, Emit: []Event{{"third", "k", nil}}})
		check(t, w.createStream("third", 1))
		check(t, w.awaitDelivery("p", "third")) // not held up by the missing stream

		check(t, w.createStream("s", 2))
		e.checkArrived()
		time.Sleep(2 * idleTimeout) // the sender ends, and the next event starts another
		e.emit(10)
		e.checkArrived()
	})
}

func TestEventsKeepTheirOrderThroughThrottlingAndResharding(t *testing.T) {
	testenv.SlowUnderRace(t)
	t.Run("single", func(t *testing.T) { throttleAndReshard(t, 1) })
	t.Run("packed", func(t *testing.T) { throttleAndReshard(t, 30) })
}

func throttleAndReshard(t *testing.T, run int) {
	inWorld(t, &world{size: 1, quotas: true}, func(t *testing.T, w *world) {
		check(t, w.createStream("s", 1))
		e := newEvents(t, w)
		e.run = run
		codes := make(chan stream.Code, 10_000)
		w.interceptPuts(func(put func() error) error {
			err := put()
			codes <- stream.CodeOf(err)
			return err
		})
		for _, shards := range []int{2, 3, 2} {
			e.emit(5000)
			time.Sleep(100 * time.Millisecond)
			_, err := w.at(0).Broker.UpdateShardCount(t.Context(), "s", shards)
			check(t, errors.Join(err, w.awaitActive("s")))
		}
		e.size = 300 << 10 // two of these exceed one idempotent put
		e.emit(8)
		e.checkArrived()
		seen := map[stream.Code]bool{}
		for len(codes) > 0 {
			seen[<-codes] = true
		}
		if !seen[stream.CodeThroughputExceeded] || !seen[stream.CodeShardClosed] {
			t.Errorf("the relay met only %v", seen)
		}
	})
}

func TestEventsArriveOnceAfterTheShardHasForgottenTheRelay(t *testing.T) {
	for _, lost := range []string{"request", "response"} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("lost %s, restart %v", lost, restart), func(t *testing.T) {
				inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
					check(t, w.createStream("s", 1))
					e := newEvents(t, w)
					e.emit(1)
					e.checkArrived()

					// The batch in doubt repeats the previous one, which must not be taken for it.
					w.interceptPuts(map[string]func(func() error) error{"request": loseRequest, "response": loseResponse}[lost])
					e.last = 0
					e.emit(1)
					time.Sleep(time.Second)
					w.interceptPuts(loseRequest)
					e.emit(20)
					check(t, w.skipAnHour())
					if restart {
						powerCycle(t, w)
					}
					w.interceptPuts(nil)
					e.checkArrived()
					if w.searches.Load() == 0 {
						t.Error("the shard had not forgotten the batch")
					}
				})
			})
		}
	}
}

func TestABatchForADeletedStreamGoesToItsSuccessor(t *testing.T) {
	for _, shards := range []int{1, 5} { // the batch then names shards that are missing, or have other keys
		t.Run(fmt.Sprint(shards), func(t *testing.T) {
			inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
				check(t, w.createStream("s", 3))
				e := newEvents(t, w)
				w.interceptPuts(loseRequest)
				e.emit(20)
				time.Sleep(time.Second)
				check(t, w.at(0).Broker.DeleteStream(t.Context(), "s", false))
				time.Sleep(10 * time.Second)
				w.interceptPuts(nil)
				time.Sleep(10 * time.Second)
				check(t, w.createStream("s", shards))
				e.emit(20)
				e.checkArrived()
			})
		})
	}
}

func TestDiscardingEventsAbandonsTheBatch(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		check(t, w.createStream("s", 2))
		w.interceptPuts(loseRequest)
		newEvents(t, w).emit(10)
		time.Sleep(time.Second)
		commit(t, w.at(0), Txn{DiscardEvents: []string{"s"}})
		e := newEvents(t, w)
		e.last = 100
		e.emit(3)
		w.interceptPuts(nil)
		e.checkArrived()
	})
}

func TestPauseWaitsForTheAttemptAndHoldsBackTheNext(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		check(t, w.createStream("s", 1))
		w.interceptPuts(func(put func() error) error {
			time.Sleep(2 * time.Second)
			return put()
		})
		e := newEvents(t, w)
		e.emit(1)
		time.Sleep(time.Second)
		r, err := w.at(0).replica(testGroup)
		check(t, err)
		brief, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err = r.Pause(brief)
		wantError(t, err, stream.CodeUnavailable, "pause")
		resume, err := r.Pause(t.Context())
		check(t, err)
		e.emit(2)
		time.Sleep(time.Minute)
		if b := backlog(t, w); b.Events != 2 {
			t.Errorf("the backlog is %+v, want only the events that came after the pause", b)
		}
		resume()
		e.checkArrived()
	})
}

func TestFailingOutboxesDoNotStarveAHealthyOne(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		check(t, errors.Join(w.createStream("s", 1), w.createStream(hangingStream, 1)))
		for i := range 5 * concurrentAttempts {
			_, err := w.at(0).Commit(t.Context(), Partition(fmt.Sprint(i)), Txn{Emit: []Event{{hangingStream, "k", nil}}})
			check(t, err)
		}
		time.Sleep(2 * time.Minute)
		newEvents(t, w).emit(1)
		time.Sleep(time.Second)
		if b := backlog(t, w); b.Events > 0 {
			t.Errorf("the healthy outbox has the backlog %+v", b)
		}
	})
}
