package runs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

var group = Group{Realm: testbroker.Home, Kind: "test", Name: "a"}

// world runs schedulers whose runs sleep for the duration in their spec, and fail if it is none.
// A run's Needs names the only node that may run it, or is one of sizes.
type world struct {
	simcluster.Cluster
	t   *testing.T
	via int // the node that gets the test's calls

	mu       sync.Mutex
	running  map[string]*process // by run ID
	started  []string
	reserved int
	driven   map[string]time.Time // when each node last called its driver
}

type process struct {
	*simcluster.Process
	w         *world
	store     *kv.Store
	scheduler *Scheduler
	pool      *semaphore.Weighted
}

func (p *process) Start() (stop func()) {
	p.scheduler = New(&service.Env{Broker: p.Broker, KV: p.store, NodeID: p.Node.ID, Now: p.Now, Logger: p.Logger})
	p.scheduler.Handle(group.Kind, Executor{Reserve: p.reserve, Size: func(needs string) Size { return sizes[needs] }, Execute: p.execute})
	p.scheduler.Drive(Driver{Reconcile: func(context.Context) (time.Time, error) {
		p.w.locked(func() { p.w.driven[p.Node.ID] = time.Now() })
		return time.Time{}, nil
	}})
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() { p.scheduler.Run(ctx) })
	return func() { cancel(); done.Wait() }
}

var sizes = map[string]Size{"small": Small, "large": Large}

func (p *process) reserve(node string) (func(), bool) {
	if size := int64(sizes[node]); size > 0 {
		return func() { p.pool.Release(size) }, p.pool.TryAcquire(size)
	}
	if node != "" && node != p.Node.ID {
		return nil, false
	}
	p.w.locked(func() { p.w.reserved++ })
	return func() { p.w.locked(func() { p.w.reserved-- }) }, true
}

func (p *process) execute(ctx context.Context, r *Run) (func(context.Context, *kv.Txn) error, error) {
	w := p.w
	w.locked(func() {
		if other := w.running[r.ID]; other != nil && !other.Dead.Load() {
			w.t.Errorf("%s runs on %s and on %s", r.ID, other.Node.ID, p.Node.ID)
		}
		w.running[r.ID], w.started = p, append(w.started, r.ID)
	})
	defer w.locked(func() { delete(w.running, r.ID) })
	d, err := time.ParseDuration(strings.Trim(string(r.Spec), `" `))
	if err == nil {
		err = retry.Wait(ctx, d)
	}
	return func(_ context.Context, txn *kv.Txn) error {
		txn.Add = append(txn.Add, kv.Add{Key: []byte("commits"), Delta: 1})
		return nil
	}, err
}

func simulate(t *testing.T, nodes int, test func(context.Context, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, running: map[string]*process{}, driven: map[string]time.Time{}}
		defer w.Close()
		w.must(w.Form(1, simcluster.Config{Size: nodes, DataGroups: 1, Register: func(p *simcluster.Process, c *cluster.Cluster) simcluster.App {
			return &process{Process: p, w: w, pool: semaphore.NewWeighted(3), store: kv.New(c, kv.Config{})}
		}}))
		test(t.Context(), w)
		time.Sleep(2 * time.Second)
		w.locked(func() {
			if w.reserved != 0 || len(w.running) != 0 {
				t.Errorf("%d reservations and %d executions remain", w.reserved, len(w.running))
			}
		})
	})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) at(node int) *Scheduler { return w.At(node).App.(*process).scheduler }

func (w *world) trySubmit(spec string, r Run) error {
	r.Group, r.Spec = group, fmt.Appendf(nil, "%q", spec)
	return w.at(w.via).Submit(w.t.Context(), &r, nil)
}

func (w *world) submit(spec string, r Run) {
	w.t.Helper()
	w.must(w.trySubmit(spec, r))
}

// expect checks the states of a run's attempts after a pause.
func (w *world) expect(pause time.Duration, id string, want ...State) *Run {
	w.t.Helper()
	time.Sleep(pause)
	r, err := w.at(w.via).Get(w.t.Context(), group, id)
	w.must(err)
	if !slices.Equal(lists.Map(r.Attempts, func(a Attempt) State { return a.State }), want) {
		w.t.Fatalf("%s has the attempts %+v, want %v", id, r.Attempts, want)
	}
	return r
}

func (w *world) expectCommits(want int64) {
	w.t.Helper()
	if row, err := w.at(w.via).env.KV.Get(w.t.Context(), Partition, []byte("commits")); err != nil || row.Counter() != want {
		w.t.Errorf("got %d commits, %v; want %d", row.Counter(), err, want)
	}
}

func (w *world) expectRows(prefix string, want int) {
	w.t.Helper()
	if page, err := w.at(w.via).env.KV.Scan(w.t.Context(), Partition, kv.Query{Range: kv.Prefix([]byte(prefix))}); err != nil || len(page.Items) != want {
		w.t.Errorf("got %d rows under %s, %v; want %d", len(page.Items), prefix, err, want)
	}
}

func (w *world) index(id string) int {
	return slices.IndexFunc(w.Nodes, func(n *simcluster.Node) bool { return n.ID == id })
}

func TestRetriesTimeoutsAndStopping(t *testing.T) {
	simulate(t, 1, func(ctx context.Context, w *world) {
		w.submit("fail", Run{ID: "failing", Retries: 1, RetryDelay: 2 * time.Second})
		w.submit("1h", Run{ID: "slow", Retries: 1, Timeout: time.Second})
		w.submit("1h", Run{ID: "slow again", Retries: 1, Timeout: time.Second, RetryTimeouts: true})
		w.submit("1h", Run{ID: "stopped", Retries: 1})
		w.expect(time.Second, "failing", Failed, Waiting)
		w.must(w.at(0).Stop(ctx, group, "stopped"))
		w.expect(2*time.Second, "failing", Failed, Failed)
		w.expect(0, "slow", TimedOut)
		w.expect(0, "slow again", TimedOut, TimedOut)
		w.expect(0, "stopped", Stopped)
		w.submit("0s", Run{ID: "failing"})
		w.expect(time.Second, "failing", Failed, Failed)
		w.expectCommits(0)
	})
}

func TestQueuedRunsStartOnceAndInOrder(t *testing.T) {
	simulate(t, 3, func(ctx context.Context, w *world) {
		for _, id := range []string{"d", "c", "b", "a"} {
			var submissions sync.WaitGroup
			for node := range w.Nodes {
				submissions.Go(func() {
					if err := w.at(node).Submit(ctx, &Run{Group: group, ID: id, Spec: []byte(`"3s"`), MaxConcurrent: 1, Queue: id != "d"}, nil); err != nil {
						w.t.Error(err)
					}
				})
			}
			submissions.Wait()
		}
		if err := w.trySubmit("0s", Run{ID: "rejected", MaxConcurrent: 1}); !errors.Is(err, ErrConcurrency) {
			w.t.Errorf("got %v, want ErrConcurrency", err)
		}
		w.must(w.at(1).Stop(ctx, group, "c"))
		w.expect(time.Second/2, "b", Waiting)
		last, previous := w.expect(10*time.Second, "a", Succeeded).Last(), w.expect(0, "b", Succeeded).Last()
		if gap := last.StartedMs - previous.EndedMs; gap < 0 || gap > 200 {
			w.t.Errorf("a run started %d ms after the previous one ended", gap)
		}
		w.locked(func() {
			if !slices.Equal(w.started, []string{"d", "b", "a"}) {
				w.t.Errorf("started %v", w.started)
			}
		})
		w.expectCommits(3)
	})
}

func TestSmallRunsDoNotStarveALargeOne(t *testing.T) {
	simulate(t, 1, func(ctx context.Context, w *world) {
		w.submit("70s", Run{ID: "a", Needs: "small"})
		w.submit("70s", Run{ID: "b", Needs: "small"})
		w.submit("5s", Run{ID: "large 1", Needs: "large"})
		w.submit("0s", Run{ID: "large 2", Needs: "large"})
		w.submit("0s", Run{ID: "overtakes", Needs: "small"})
		w.expect(maxOvertaken+time.Second, "overtakes", Succeeded)
		w.submit("0s", Run{ID: "yields", Needs: "small"})
		w.submit("0s", Run{ID: "no process"})
		w.expect(2*time.Second, "yields", Waiting)
		w.expect(0, "no process", Succeeded)
		w.expect(9*time.Second, "large 1", Running)
		w.expect(0, "yields", Succeeded) // it does not delay the second large run
		w.expect(5*time.Second, "large 2", Succeeded)
	})
}

func TestBacklogDoesNotDelayAnotherAccount(t *testing.T) {
	simulate(t, 1, func(ctx context.Context, w *world) {
		for i := range 6 {
			w.submit(fmt.Sprint(i+1, "s"), Run{ID: fmt.Sprint(i), Needs: "small"})
		}
		w.expect(time.Second/2, "2", Running)
		other := group
		other.Realm.Account = "111122223333"
		w.must(w.at(0).Submit(ctx, &Run{Group: other, ID: "other", Spec: []byte(`"1s"`), Needs: "small"}, nil))
		w.expect(10*time.Second, "5", Succeeded)
		w.locked(func() {
			if w.started[3] != "other" {
				w.t.Errorf("started %v", w.started)
			}
		})
	})
}

func TestRowsAreBounded(t *testing.T) {
	simulate(t, 1, func(ctx context.Context, w *world) {
		s := w.at(0)
		for i := range maxUnfinished {
			w.submit("0s", Run{ID: fmt.Sprint(i), Needs: "no node"})
		}
		if err := w.trySubmit("0s", Run{ID: "more"}); stream.CodeOf(err) != stream.CodeLimitExceeded {
			w.t.Errorf("beyond the quota: %v", err)
		}
		for i := range maxUnfinished {
			w.must(s.Stop(ctx, group, fmt.Sprint(maxUnfinished-1-i)))
		}
		w.expectRows("run/", maxHistory)
		w.expect(0, "0", Stopped) // the oldest run has ended last

		for i := range 17 {
			w.submit("0s"+strings.Repeat(" ", maxSpecBytes-4), Run{ID: fmt.Sprint("large", i)})
		}
		w.submit("1h", Run{ID: "running"})
		w.expect(7*time.Second, "running", Running)
		if all, err := s.List(ctx, group); err != nil || len(all) != 16 || all[0].ID != "running" {
			w.t.Errorf("got %d runs, %v", len(all), err)
		}
		w.must(s.rows.Update(ctx, func(txn *kv.Txn) error { return s.Forget(ctx, txn, group) }))
		time.Sleep(2 * time.Second)
		w.expectRows("run", 0)
		w.expectRows("active-run/", 0)
	})
}

func TestRunOutlivesTheOwner(t *testing.T) {
	simulate(t, 3, func(ctx context.Context, w *world) {
		w.submit("0s", Run{ID: "first"})
		w.expect(3*time.Second, "first", Succeeded)
		owner := w.index(w.at(0).env.KV.KnownLeader(Partition))
		w.via = (owner + 1) % 3
		w.Nodes[w.via].Skew.Store(int64(-time.Minute))
		w.submit("45s", Run{ID: "long", Needs: w.Nodes[w.via].ID})
		w.expect(time.Second, "long", Running)
		simcluster.Kill(rand.New(rand.NewPCG(1, 1)), w.Nodes[owner])
		w.End(w.Nodes[owner])
		ended := time.Now().Add(43 * time.Second)
		w.expect(45*time.Second, "long", Succeeded)
		w.expectCommits(2)
		w.locked(func() {
			if !w.driven[w.at(w.via).env.KV.KnownLeader(Partition)].After(ended) {
				w.t.Errorf("the new owner did not call its driver after the run: %v", w.driven)
			}
		})
	})
}

func TestIsolatedNodeStopsBeforeTheRetryStarts(t *testing.T) {
	simulate(t, 3, func(ctx context.Context, w *world) {
		w.submit("50s", Run{ID: "r", Retries: 1})
		node := w.expect(time.Second, "r", Running).Last().Node
		w.via = (w.index(node) + 1) % 3
		w.Net.Isolate(node, simnet.Silent)
		w.expect(45*time.Second, "r", Failed, Running)
		w.Net.Heal()
		w.expect(50*time.Second, "r", Failed, Succeeded)
		w.expectCommits(1)
		w.expectRows("run-lease/", 0)
	})
}

func TestRestartedNodeDoesNotWaitForItsLeases(t *testing.T) {
	simulate(t, 1, func(ctx context.Context, w *world) {
		w.submit("1h", Run{ID: "r"})
		w.expect(time.Second, "r", Running)
		w.must(w.Restart(rand.New(rand.NewPCG(1, 1)), simcluster.Kill, true))
		if r := w.expect(lease/3, "r", Failed); !strings.Contains(r.Last().Error, "interrupted on node") {
			w.t.Errorf("got the error %q", r.Last().Error)
		}
	})
}

func TestRestoredRunWaitsForResume(t *testing.T) {
	simulate(t, 1, func(ctx context.Context, w *world) {
		w.submit("0s", Run{ID: "r", Needs: "no node"})
		_, err := w.at(0).tickets.Update(ctx, group.Realm, group.path("r"), func(t *ticket) error {
			t.Cluster, t.Needs = "the original", ""
			return nil
		})
		w.must(err)
		w.expect(3*time.Second, "r", Waiting)
		_, err = w.At(0).Broker.Cluster().Health().Resume(ctx, false)
		w.must(err)
		w.expect(time.Second, "r", Succeeded)
	})
}
