// Package tabletest reads and conditionally writes a few items of a table through several nodes, and
// checks the history of those calls and the table's change stream.
package tabletest

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Stream is the name of the stream that receives the table's changes.
const Stream = "changes"

// Registers is the load and its history.
type Registers struct {
	first   endpoint
	stopped atomic.Bool
	running sync.WaitGroup
	clock   atomic.Int64
	written []atomic.Int64 // acknowledged, by node

	mu      sync.Mutex
	history map[string][]porcupine.Operation
	final   map[string]register
}

// Start creates the table, and starts two clients for each node's URL. A client pauses for the given
// time after each call. The stream must exist.
func Start(t testing.TB, urls []string, pause time.Duration) *Registers {
	t.Helper()
	r := &Registers{
		first: endpoint(urls[0]), written: make([]atomic.Int64, len(urls)),
		history: map[string][]porcupine.Operation{}, final: map[string]register{},
	}
	// await repeats a request until its response contains a text, whatever the outcome of earlier attempts.
	await := func(operation string, input object, text string) {
		testenv.EventuallyNoError(t, operation+" returns "+text, func() error {
			if resp, err := r.first.request(t.Context(), operation, input); !strings.Contains(resp.body, text) {
				return fmt.Errorf("it returns %q, %w", resp.body, err)
			}
			return nil
		})
	}
	await("CreateTable", object{
		"KeySchema":            []object{{"AttributeName": "id", "KeyType": "HASH"}},
		"AttributeDefinitions": []object{{"AttributeName": "id", "AttributeType": "S"}},
		"BillingMode":          "PAY_PER_REQUEST",
	}, "ResourceInUseException")
	await("DescribeTable", object{}, `"TableStatus":"ACTIVE"`)
	await("EnableKinesisStreamingDestination", object{"StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/" + Stream}, "not in a valid state")

	t.Cleanup(r.stop)
	seed := testenv.Seed(t)
	for i := range 2 * len(urls) {
		node := i % len(urls)
		r.running.Go(func() {
			r.run(t.Context(), endpoint(urls[node]), &r.written[node], rand.New(rand.NewPCG(seed, uint64(i))), pause)
		})
	}
	return r
}

func (r *Registers) run(ctx context.Context, e endpoint, written *atomic.Int64, random *rand.Rand, pause time.Duration) {
	for seen := map[string]int{}; !r.stopped.Load(); time.Sleep(pause) {
		began := r.clock.Add(1)
		c := call{id: fmt.Sprint(random.IntN(4))}
		if kind := random.IntN(4); kind > 0 {
			c.set, c.conditional, c.expect = int(began), kind > 1, seen[c.id]
		}
		out, err := r.record(ctx, e, c, began)
		if err != nil {
			time.Sleep(20 * time.Millisecond)
		} else if seen[c.id] = out.v; c.set != 0 && !out.rejected {
			written.Add(1)
		}
	}
}

// record makes a call, and adds it to the history unless it certainly had no effect.
func (r *Registers) record(ctx context.Context, e endpoint, c call, began int64) (result, error) {
	out, err := e.call(ctx, c)
	op := porcupine.Operation{Input: c, Output: out, Call: began, Return: r.clock.Add(1)}
	if out.unknown {
		op.Return = math.MaxInt64
	}
	if err == nil || out.unknown {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.history[c.id] = append(r.history[c.id], op)
	}
	return out, err
}

func (r *Registers) stop() {
	r.stopped.Store(true)
	r.running.Wait()
}

// AwaitWrites waits until a node has acknowledged so many more writes.
func (r *Registers) AwaitWrites(ctx context.Context, node int, more int64) error {
	want := r.written[node].Load() + more
	return testenv.Poll(ctx, func() error {
		if r.written[node].Load() < want {
			return fmt.Errorf("writes through node %d make no progress", node)
		}
		return nil
	})
}

// Finish stops the load, and returns the number of writes that the table has applied.
func (r *Registers) Finish(ctx context.Context) (writes int, err error) {
	r.stop()
	// One more write to each item fails any commit that is still under way, so the state is final.
	for id := range r.history {
		err := testenv.Poll(ctx, func() error {
			began := r.clock.Add(1)
			out, err := r.record(ctx, r.first, call{id: id, set: int(began)}, began)
			r.final[id] = out.register
			return err
		})
		if err != nil {
			return 0, err
		}
		writes += r.final[id].n
	}
	return writes, nil
}

func (r *Registers) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	calls, rejected, unknown := 0, 0, 0
	for _, all := range r.history {
		calls += len(all)
		for _, op := range all {
			if out := op.Output.(result); out.unknown {
				unknown++
			} else if out.rejected {
				rejected++
			}
		}
	}
	return fmt.Sprintf("%d calls, %d with a failed condition, %d with an unknown outcome", calls, rejected, unknown)
}
