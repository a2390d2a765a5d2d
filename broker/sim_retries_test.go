package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/stream"
)

// simAttemptTimeout is the longest that an SDK waits for a response, and that nodes work on its request.
const simAttemptTimeout = 5 * time.Second

// simMaxBackoff is the longest pause of an SDK before a retry. Replicas restart and leaders change in that time.
const simMaxBackoff = 20 * time.Second

// simCall is one call of an SDK, and what its attempts have returned.
type simCall struct {
	sdkCall
	w *simWorld

	mu      sync.Mutex
	acks    [][]PutResult // by record
	unknown []bool        // by record: an attempt may have stored it
}

// retryCalls puts as an SDK does that loses responses and gives up on slow ones. It has few invocation IDs, which it
// uses again with other records. The final reads find a record that is stored twice, or not where it was acknowledged.
func (w *simWorld) retryCalls() {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(300 * time.Millisecond))))
		name, n := simStreams[rng.IntN(len(simStreams))], 1+rng.IntN(8)
		first, floors := w.register.begin(name, n)
		c := &simCall{w: w, acks: make([][]PutResult, n), unknown: make([]bool, n)}
		c.Attempt, c.stream = invocation.Attempt{ID: fmt.Sprint(rng.IntN(20))}, name
		for i := range n {
			c.records = append(c.records, PutRecord{PartitionKey: fmt.Sprint(rng.Uint32()), Data: payload(name, first+uint64(i))})
		}
		began, doubts := time.Now(), w.doubts()
		var attempts sync.WaitGroup
		numbers := rng.Perm(1 + rng.IntN(4))
		for _, number := range numbers {
			own := rand.New(rand.NewPCG(rng.Uint64(), 0))
			attempts.Go(func() { c.attempt(own, uint16(number+1)) })
			if rng.IntN(3) > 0 { // otherwise two attempts are in flight
				attempts.Wait()
				w.pause(time.Duration(rng.Int64N(int64(time.Second))))
			}
		}
		attempts.Wait()
		late := rand.New(rand.NewPCG(rng.Uint64(), 0))
		w.load.Go(func() {
			if late.IntN(2) == 0 {
				w.pause(time.Duration(late.Int64N(int64(simMaxBackoff))))
				c.attempt(late, uint16(len(numbers)+1))
			}
			time.Sleep(simAttemptTimeout) // a request whose connection was lost may still be stored
			w.register.settleCall(c, first, floors, w.doubts() != doubts || time.Since(began) > time.Minute)
		})
	}
}

// doubts changes whenever the cluster is allowed to store a retry again: when a node has reported that it could not
// check one, or the clocks have jumped past the window.
func (w *simWorld) doubts() (sum uint64) {
	w.register.mu.Lock()
	brokers := slices.Clone(w.register.brokers)
	w.register.mu.Unlock()
	for _, b := range brokers {
		sum += b.RetryStats().Unchecked
	}
	return sum + uint64(w.slept.Load())
}

func (c *simCall) attempt(rng *rand.Rand, number uint16) {
	v, b := c.w.someone(rng)
	if b == nil || !b.RetryStats().Enabled {
		return
	}
	timeout := 1 + time.Duration(rng.Int64N(int64(simAttemptTimeout)))
	if rng.IntN(4) == 0 {
		timeout /= 500 // while its entry is in flight
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	results, err := c.try(ctx, b, number)
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.records {
		r := PutResult{Err: err}
		if err == nil {
			r = results[i]
		}
		switch code := stream.CodeOf(r.Err); {
		case v.dead.Load() || r.Err != nil && code == stream.CodeUnknownOutcome:
			c.unknown[i] = true
		case r.Err == nil:
			c.acks[i] = append(c.acks[i], r)
		case !code.Retryable():
			c.w.register.fail("attempt %d of a call to %s: %v", number, v.node.id, r.Err)
		}
	}
}

// settleCall notes what became of a call's records.
func (r *simRegister) settleCall(c *simCall, first uint64, floors map[simShard]stream.Position, mayRepeat bool) {
	for i, acks := range c.acks {
		number := first + uint64(i)
		if len(acks) > 0 {
			r.put(&simLife{}, number, acks[0], floors)
		}
		r.mu.Lock()
		rec := &r.records[number]
		rec.mayRepeat, rec.refused = mayRepeat, len(acks) == 0 && !c.unknown[i]
		for _, ack := range acks[min(1, len(acks)):] {
			r.holdLocked(simPlace{simShard{c.stream, ack.Shard}, ack.Sequence.Position}, number)
			if mayRepeat {
				continue
			}
			if r.retried++; !samePlace(ack, acks[0]) {
				r.failLocked("the attempts of a call have stored record %d of %s at %v and at %v", number, c.stream, acks[0].Sequence, ack.Sequence)
			}
		}
		r.mu.Unlock()
	}
}
