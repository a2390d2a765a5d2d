package clientsim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

const (
	// keepaliveTime is how long a client may take to give up a connection to a silent node.
	keepaliveTime = 26 * time.Second
	// recoveryTime is how long the clients may take for each step of their recovery after the last fault.
	recoveryTime = 45 * time.Second
)

// tally counts what happened in a world.
type tally = map[string]int

// TestSimulation runs worlds that each have every fault of faults_test.go, in a random order.
//
// RUNNEL_SIM_CLIENT_WORLDS sets their number. Package seeded explains RUNNEL_SIM_SEED.
func TestSimulation(t *testing.T) {
	// The shared zstd encoder and decoder create channels when they are first used. Those must not belong
	// to the bubble of one world.
	if _, err := packing.Decompress(packing.Compress(new(record).data())); err != nil {
		t.Fatal(err)
	}
	worlds := simcluster.EnvNumber(t, "RUNNEL_SIM_CLIENT_WORLDS", testenv.Size(2, 20))
	tallies := seeded.Run(t, worlds, func(world *testing.T, seed uint64) func() (tally, error) {
		if t.Failed() { // one failing seed is enough
			return func() (tally, error) { return nil, nil }
		}
		return simulate(world, seed)
	})
	total := tally{}
	for _, one := range tallies {
		for name, n := range one {
			total[name] += n
		}
	}
	t.Log(total)
	if !t.Failed() {
		checkEffects(t, total, len(tallies))
	}
}

// checkEffects fails a run in which little happened, because it proves nothing. The minimums are
// rounded down, so a few worlds need not show the rare effects.
func checkEffects(t *testing.T, total tally, worlds int) {
	perTenWorlds := tally{
		"records stored": 10_000, "records resent": 1000, "records rejected": 3, "unknown outcomes": 10,
		"reshards": 10, "moves": 30, "nodes lost for good": 2,
		"handler failures": 50, "handler panics": 50, "handlers canceled": 4, "records handled again": 4,
		"expiry reports of followers": 5, "followers ended by a deletion": 10,
		"expiry reports of consumers": 5, "consumers ended by a deletion": 5,
		"jobs acknowledged": 1000, "jobs redelivered": 50, "job handlers canceled": 4, "expiry reports of workers": 4,
	}
	for _, f := range faults {
		perTenWorlds["fault: "+f.name] = 8
	}
	for name, n := range perTenWorlds {
		if least := worlds * n / 10; total[name] < least {
			t.Errorf("%d worlds had only %d of %q, want at least %d", worlds, total[name], name, least)
		}
	}
}

// world is a cluster, the programs that use it, and what they have seen.
type world struct {
	*cluster
	rng    *rand.Rand     // of the goroutine that causes the faults
	calmAt time.Time      // when no client can still have a connection to a lost node
	admin  *client.Client // no fault cuts its links

	orders, jobs *ledger // the stream of the consumers and followers, and that of the queue
	writers      []*writer
	followers    []*follower
	group        *group
	pool         *pool

	writing, reading      context.Context // end the programs
	stopWrites, stopReads context.CancelFunc
	programs              sync.WaitGroup

	// mu guards what the programs have seen, also in the types above. Nothing waits while holding it.
	mu         sync.Mutex
	counts     tally
	violations []error
	lastSkip   time.Time // when the nodes' clocks last jumped
}

func simulate(t *testing.T, seed uint64) (judge func() (tally, error)) {
	w := &world{cluster: newCluster(), rng: rand.New(rand.NewPCG(seed, 1)), counts: tally{}}
	w.orders, w.jobs = newLedger(w, "orders"), newLedger(w, "jobs")
	w.writing, w.stopWrites = context.WithCancel(context.Background())
	w.reading, w.stopReads = context.WithCancel(context.Background())
	for _, step := range []func() error{w.form, w.createStreams, w.startPrograms, w.causeFaults, w.checkRecovery, w.checkCalm, w.stopPrograms} {
		if err := step(); err != nil {
			w.locked(func() { w.violate("%w", err) })
		}
		if w.failure() != nil {
			break
		}
	}
	err := w.failure()
	w.stopWrites()
	w.stopReads()
	if err = errors.Join(err, w.close(w.rng)); err != nil {
		t.Logf("%s\nseed %d: %v", w.log.String(), seed, err)
	}
	return func() (tally, error) { return w.counts, err }
}

func (w *world) createStreams() error {
	w.admin = w.connect(w.fabric.AddHost(), w.addrs())
	err := errors.Join(
		w.create(w.orders.name, client.StreamSpec{Shards: 1 + w.rng.IntN(4)}),
		w.create(w.jobs.name, client.StreamSpec{Mode: client.OnDemand}),
		w.create(contestedStream, client.StreamSpec{Shards: 1}),
	)
	if err != nil {
		return err
	}
	settings := queue.Settings{Visibility: new(visibility), MaxReceives: new(0)}
	_, err = queue.Create(context.Background(), w.admin, queueName, queue.Spec{Stream: w.jobs.name, From: new(client.Horizon()), Settings: settings})
	return err
}

func (w *world) create(name string, spec client.StreamSpec) error {
	return within("stream "+name+" is created", func(ctx context.Context) error {
		if err := w.admin.CreateStream(ctx, name, spec); err != nil && stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		_, err := w.admin.WaitActive(ctx, name)
		return err
	})
}

func (w *world) startPrograms() error {
	w.startWriters()
	w.startFollowers()
	w.startGroup()
	w.startPool()
	// A client that was given one address needs that node for its first call.
	time.Sleep(3 * time.Second)
	return nil
}

// checkRecovery checks that all programs finish their work once the faults have ended.
func (w *world) checkRecovery() error {
	calm := time.Now()
	if err := w.await("every producer stores records again", func() error { return w.allStoredSince(calm) }); err != nil {
		return err
	}
	w.stopWrites()
	return firstError(
		func() error { return w.await("every record has its result", w.allAnswered) },
		w.orders.audit,
		w.jobs.audit,
		func() error { return w.await("every follower has caught up", w.followersCaughtUp) },
		func() error { return w.await("the group has caught up", w.group.caughtUp) },
		func() error { return within("every shard has an owner", w.group.settled) },
		func() error { return w.await("every job is done", w.pool.allDone) },
		func() error { return within("the queue is empty", w.pool.drained) },
	)
}

// checkCalm checks the promises that hold only without faults.
func (w *world) checkCalm() error {
	time.Sleep(time.Until(w.calmAt))
	return firstError(w.pool.submitLongJob, w.contest, w.pool.checkLongJob)
}

// stopPrograms ends the programs as their operator would, and checks all that they have seen.
func (w *world) stopPrograms() error {
	w.stopReads()
	stopped := make(chan struct{})
	go func() {
		w.programs.Wait()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-time.After(recoveryTime):
		return fmt.Errorf("a program still runs %v after its context ended", recoveryTime)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.orders.checkWrites(), w.jobs.checkWrites(), w.orders.checkReadings())
}

func firstError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// within repeats check until it returns nil, for at most recoveryTime.
func within(what string, check func(context.Context) error) error {
	for deadline := time.Now().Add(recoveryTime); ; time.Sleep(500 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), recoveryTime)
		err := check(ctx)
		cancel()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("waited %v until %s: %w", recoveryTime, what, err)
		}
	}
}

// await is within for a check that needs w.mu and makes no calls.
func (w *world) await(what string, check func() error) error {
	return within(what, func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		return check()
	})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// violate notes a broken promise, which ends the world after the current step. The caller holds w.mu.
func (w *world) violate(format string, args ...any) {
	if len(w.violations) < 3 {
		w.violations = append(w.violations, fmt.Errorf("at %s: %w", time.Now().Format(clockFormat), fmt.Errorf(format, args...)))
	}
}

func (w *world) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.violations...)
}

func (w *world) count(name string) { w.locked(func() { w.counts[name]++ }) }

// sleep reports whether d has passed before ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// wraps reports whether err or one of its causes has the code.
func wraps(err error, code stream.Code) bool {
	e, ok := errors.AsType[*stream.Error](err)
	return ok && (e.Code == code || wraps(e.Err, code))
}
