package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Function is the logic of a function that is invoked with the records of Rounds. A record may repeat,
// but must never overtake another of its key. It is safe for concurrent use.
type Function struct {
	mu        sync.Mutex
	random    *rand.Rand
	next      [Keys]int
	floor     int // rounds before it have been checkpointed
	repeats   int
	violation error // the first
}

// NewFunction returns a function that has seen no record.
func NewFunction(t testing.TB) *Function { return &Function{random: testenv.Rand(t)} }

// Accept handles a batch. It rejects one in ten, which the trigger must then repeat.
func (f *Function) Accept(batch []string) bool {
	time.Sleep(20 * time.Millisecond) // so that kills interrupt invocations
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.random.IntN(10) == 0 {
		return false
	}
	for _, record := range batch {
		var key, round int
		switch _, err := fmt.Sscanf(record, "%d:%d", &key, &round); {
		case err != nil || round > f.next[key] || round < f.floor:
			if f.violation == nil {
				f.violation = fmt.Errorf("the function got %q, want a round from %d to %d", record, f.floor, f.next[key])
			}
		case round < f.next[key]:
			f.repeats++
		default:
			f.next[key]++
		}
	}
	return true
}

// Await waits until the function has handled so many rounds, or has seen a violation.
func (f *Function) Await(ctx context.Context, rounds int) error {
	late := testenv.Poll(ctx, func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.violation == nil && slices.Min(f.next[:]) < rounds {
			return fmt.Errorf("the keys are at %v of %d rounds", f.next, rounds)
		}
		return nil
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	return errors.Join(late, f.violation)
}

// ForbidRepeats makes it a violation if a record of the first rounds arrives again.
func (f *Function) ForbidRepeats(rounds int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.floor = rounds
}

func (f *Function) String() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fmt.Sprintf("%d rounds of %d records, %d repeats", slices.Min(f.next[:]), Keys, f.repeats)
}

// Checkpointed returns nil if a consumer group of the stream has no lag. It does not ask that of all
// groups, because creating a trigger can leave an unused one if it is retried.
func Checkpointed(ctx context.Context, c *client.Client, name string) error {
	groups, _, err := c.ListGroups(ctx, name, "", 100)
	for _, g := range groups {
		info, err := c.DescribeGroup(ctx, name, g.Name)
		if err == nil && !slices.ContainsFunc(info.Shards, func(s client.ConsumerGroupShard) bool { return s.LagRecords > 0 }) {
			return nil
		}
	}
	return errors.Join(err, errors.New("the checkpoints are behind"))
}

// Trigger connects a stream to a Function, which must get every record, in the order of its key.
type Trigger struct {
	*Function
	rounds  Rounds
	clients *clients
}

// StartTrigger creates a stream and its trigger, and starts the load. The nodes must have a
// function with the stream's name that calls f.
func StartTrigger(t testing.TB, nodes processes.Cluster, name string, f *Function) *Trigger {
	t.Helper()
	c := Connect(t, nodes.Endpoint())
	CreateStream(t, c, name, client.StreamSpec{Shards: 3})
	Create(t, "the trigger", func() error {
		return nodes.CLI().Run(t, "function", "trigger", "set", name, name, "--from", "horizon", "--parallelization", "2").Err()
	})
	tr := &Trigger{Function: f, rounds: Rounds{Client: c, Stream: name}}
	tr.clients = tr.rounds.start(t)
	return tr
}

// AwaitProgress waits until the function has handled all of a new round.
func (tr *Trigger) AwaitProgress(ctx context.Context) error {
	return tr.Await(ctx, tr.rounds.fresh()+1)
}

// Drain waits until the function has handled every record, and the checkpoints say so.
func (tr *Trigger) Drain(ctx context.Context) error {
	tr.clients.stop()
	if err := tr.Check(ctx); err != nil {
		return err
	}
	return testenv.Poll(ctx, func() error { return Checkpointed(ctx, tr.rounds.Client, tr.rounds.Stream) })
}

// Check implements Workload.
func (tr *Trigger) Check(ctx context.Context) error { return tr.Await(ctx, tr.rounds.Done()) }
