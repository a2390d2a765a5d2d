package load

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/client"
)

// Sender takes batches without waiting for their answers, as a program does that has a producer.
type Sender interface {
	// Send returns when it has taken the batch, for which it may wait. done is called once, by any
	// goroutine, with what Put of a Putter returns.
	Send(ctx context.Context, b *Batch, done func([]client.PutResult, error))
}

// toSender gives out all batches from one goroutine. Callers are places for those that have no
// answer yet: what is due while all are taken waits, and that counts.
func (r *run) toSender(ctx context.Context) {
	free := make(chan int, r.Callers)
	go func() {
		for i := range r.Callers {
			if r.Pace.Rate == 0 && r.Pace.Ramp > 0 {
				r.wait(ctx, r.origin.Add(r.Pace.Ramp*time.Duration(i)/time.Duration(r.Callers)))
			}
			free <- i
		}
	}()
	sending := context.WithoutCancel(ctx) // who has begun is not given up
	for woken := r.origin; ; {
		due := r.origin
		if r.Pace.Rate > 0 {
			due = r.due(r.next.Add(1) - 1)
			if r.wait(ctx, due) {
				woken = time.Now()
			}
		}
		// What only waited for this goroutine's timer is sent, even if that rang after the end.
		ready := r.Pace.Rate > 0 && !due.After(woken) && len(free) > 0
		place := <-free
		if end, known := r.end(ctx); known && !time.Now().Before(end) && !(ready && due.Before(end)) {
			if r.Pace.Rate > 0 && due.Before(end) {
				r.Recorder.Missed(end, end.Sub(due), 1, int64(r.Batch))
			}
			free <- place
			break
		}
		since := due
		if !due.After(woken) { // it became due while this goroutine slept
			since = due.Add(min(woken.Sub(due), wakingLate))
		}
		r.send(sending, place, due, since, free)
	}
	for range r.Callers {
		<-free
	}
}

func (r *run) send(ctx context.Context, place int, due, since time.Time, free chan<- int) {
	if r.Pace.Rate == 0 {
		due = time.Now()
	}
	b := r.Source.Next(place, due)
	sent := time.Now()
	if r.Pace.Rate == 0 {
		since = sent
	}
	r.Sender.Send(ctx, b, func(results []client.PutResult, err error) {
		failed := r.ended(&Call{Caller: place, Batch: b, Results: results, Err: err}, since, sent)
		if failed != nil && r.Pace.Rate == 0 {
			time.AfterFunc(rand.N(longestPause), func() { free <- place })
			return
		}
		free <- place
	})
}
