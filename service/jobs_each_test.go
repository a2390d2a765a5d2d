package service_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/standin"
)

const partition kv.Partition = "job"

// jobsWorld is three nodes with one resource, whose version is 0 while it needs no work.
type jobsWorld struct {
	simcluster.Cluster
	t       *testing.T
	version atomic.Int64
	work    func(ctx context.Context, n *jobsNode, version int64) error
	running [3]atomic.Int32 // attempts on each node
}

type jobsNode struct {
	*simcluster.Process
	world *jobsWorld
	index int
	owner jobs.Owner
}

func (n *jobsNode) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	appointer := standin.New(n.Broker)
	loops.Go(func() { _ = appointer.Run(ctx) })
	if m := n.monitor(); m.Enabled() {
		loops.Go(func() { jobs.Run(m.Context(ctx), jobs.Each(n.owner, n.world.watch, n.jobOf)) })
	}
	return func() { cancel(); loops.Wait() }
}

func (n *jobsNode) monitor() *supervise.Monitor {
	return n.Broker.Cluster().Supervisor().Service(n.owner.Service)
}

func (w *jobsWorld) watch(ctx context.Context, update func([]int64)) {
	var seen int64
	jobs.Task{Schedule: jobs.Every(100 * time.Millisecond), Run: func(context.Context) error {
		if version := w.version.Load(); version != seen {
			seen = version
			update([]int64{version})
		}
		return nil
	}}.Repeat(ctx)
}

func (n *jobsNode) jobOf(version int64) *jobs.Job {
	if version == 0 {
		return nil
	}
	var worker context.Context // like the state that a job keeps between its attempts
	return &jobs.Job{ID: "a", Version: version, Partition: partition, Logger: n.Logger, Warning: "cannot work", Run: func(ctx context.Context) error {
		if worker != nil && worker != ctx {
			n.world.t.Errorf("a worker on node %d has inherited the state of another", n.index)
		}
		worker = ctx
		if n.world.running[n.index].Add(1) > 1 {
			n.world.t.Errorf("node %d has two workers for one job", n.index)
		}
		defer n.world.running[n.index].Add(-1)
		return n.world.work(ctx, n, version)
	}}
}

// jobsSimulate runs a test on three nodes, of which those in disabled do not run the service.
func jobsSimulate(t *testing.T, test func(*testing.T, *jobsWorld), disabled ...int) {
	seed := testenv.Seed(t)
	synctest.Test(t, func(t *testing.T) {
		w := &jobsWorld{t: t, work: jobsIdle}
		defer w.Close()
		w.must(w.Form(seed, simcluster.Config{Size: 3, DataGroups: 1, Register: func(p *simcluster.Process, c *cluster.Cluster) simcluster.App {
			n := &jobsNode{Process: p, world: w, index: slices.Index(w.Nodes, p.Node), owner: jobs.Owner{KV: kv.New(c, kv.Config{}), Service: supervise.SQL}}
			cfg := supervise.Config{Logger: p.Logger}
			if slices.Contains(disabled, n.index) {
				cfg.Disabled = []string{supervise.SQL}
			}
			c.Supervisor().Configure(cfg)
			return n
		}}))
		w.must(simcluster.Retry("create the store", func(ctx context.Context) error {
			_, err := w.node(0).owner.KV.Commit(ctx, partition, kv.Txn{Put: []kv.Put{{Key: []byte("result")}}})
			return err
		}))
		test(t, w)
		w.must(w.Failure())
	})
}

func jobsIdle(ctx context.Context, _ *jobsNode, _ int64) error {
	<-ctx.Done()
	return ctx.Err()
}

func (w *jobsWorld) node(i int) *jobsNode { return w.At(i).App.(*jobsNode) }

func (w *jobsWorld) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Fatalf("%v\nthe nodes logged:\n%s", err, w.Log())
	}
}

// runsOnlyOn waits until exactly one node has a worker, which is one of these, and returns it.
func (w *jobsWorld) runsOnlyOn(nodes ...int) (at int) {
	w.t.Helper()
	testenv.Eventually(w.t, fmt.Sprint("one worker, on one of the nodes ", nodes), func() bool {
		counts := []int32{w.running[0].Load(), w.running[1].Load(), w.running[2].Load()}
		at = slices.Index(counts, 1)
		return counts[0]+counts[1]+counts[2] == 1 && slices.Contains(nodes, at)
	})
	return at
}

// lead makes a node the leader of the partition.
func (w *jobsWorld) lead(i int) {
	w.t.Helper()
	testenv.Eventually(w.t, "the new leader", func() bool {
		for from := range w.Nodes {
			if store := w.node(from).owner.KV; from != i && store.Leads(partition) {
				c, group, _ := store.Locate(partition)
				_ = c.Replica(group).Raft.Transfer(w.t.Context(), w.Nodes[i].ID)
			}
		}
		return w.node(i).owner.KV.Leads(partition)
	})
}

func TestJobFollowsTheLeader(t *testing.T) {
	jobsSimulate(t, func(t *testing.T, w *jobsWorld) {
		w.version.Store(1)
		for _, i := range []int{0, 1, 0, 2} {
			w.lead(i)
			w.runsOnlyOn(i)
		}
		w.version.Store(0)
		testenv.Eventually(t, "the end of the worker", func() bool { return w.running[2].Load() == 0 })
	})
}

func TestDeposedWorkerCannotCommit(t *testing.T) {
	jobsSimulate(t, func(t *testing.T, w *jobsWorld) {
		write := func(ctx context.Context, f *jobs.Fence, result string) error {
			return f.Commit(ctx, []byte(rand.Text()), kv.Txn{Put: []kv.Put{{Key: []byte("result"), Value: []byte(result)}}})
		}
		var fences [3]atomic.Pointer[jobs.Fence]
		w.work = func(ctx context.Context, n *jobsNode, version int64) error {
			row, err := n.owner.KV.Get(ctx, partition, []byte("fence"))
			f := &jobs.Fence{KV: n.owner.KV, Partition: partition, Key: []byte("fence"), Revision: row.Revision}
			if err == nil {
				err = write(ctx, f, "begun")
			}
			if err != nil {
				return err
			}
			fences[n.index].Store(f)
			return jobsIdle(ctx, n, version)
		}
		w.lead(0)
		w.version.Store(1)
		testenv.Eventually(t, "the first fence", func() bool { return fences[0].Load() != nil })

		// The old worker's commit begins before it can know that it has lost the job.
		w.Net.Isolate(w.Nodes[0].ID, simnet.Silent)
		late := make(chan error, 1)
		go func() { late <- write(t.Context(), fences[0].Load(), "deposed") }()
		next := w.runsOnlyOn(1, 2)
		testenv.Eventually(t, "the second fence", func() bool { return fences[next].Load() != nil })
		w.must(write(t.Context(), fences[next].Load(), "successor"))
		w.Net.Heal()

		if err := <-late; !errors.Is(err, jobs.ErrFenced) {
			t.Errorf("the deposed worker got %v", err)
		}
		if item, err := w.node(next).owner.KV.Get(t.Context(), partition, []byte("result")); err != nil || string(item.Value) == "deposed" {
			t.Errorf("the result is %q, %v", item.Value, err)
		}
	})
}

func TestStandInRunsTheJobOfALeaderWithoutTheService(t *testing.T) {
	jobsSimulate(t, func(t *testing.T, w *jobsWorld) {
		w.lead(0)
		w.version.Store(1)
		w.runsOnlyOn(1)
		testenv.Eventually(t, "all nodes know the owner", func() bool {
			return w.node(1).owner.Node(partition) == "" && w.node(2).owner.Node(partition) == w.Nodes[1].ID
		})
		w.lead(2)
		w.runsOnlyOn(2)
	}, 0)
}

func TestWorkerRestartsWithBackoffUntilItIsDone(t *testing.T) {
	jobsSimulate(t, func(t *testing.T, w *jobsWorld) {
		began := make(chan time.Time, 10)
		w.work = func(context.Context, *jobsNode, int64) error {
			began <- time.Now()
			switch len(began) {
			case 1, 2:
				return errors.New("planted error")
			case 3, 4:
				panic("planted panic")
			case 5:
				return jobs.ErrFenced
			}
			return nil
		}
		w.lead(0)
		w.version.Store(1)
		time.Sleep(5 * time.Second)
		var pauses []time.Duration
		for last := <-began; len(began) > 0; {
			next := <-began
			pauses, last = append(pauses, next.Sub(last)), next
		}
		if got, want := fmt.Sprint(pauses), "[10ms 20ms 1s 2s 10ms]"; got != want {
			t.Errorf("the pauses were %s, want %s", got, want)
		}
		supervisor := w.At(0).Broker.Cluster().Supervisor()
		if panics, alarms := supervisor.TakePanics(), supervisor.Conditions(); panics != 2 || len(alarms) != 1 {
			t.Errorf("%d panics raised the alarms %v", panics, alarms)
		}
		if warnings := strings.Count(w.Log(), "cannot work"); warnings != 2 {
			t.Errorf("%d warnings, want one for each planted error:\n%s", warnings, w.Log())
		}
	})
}

func TestNewVersionWaitsForTheOldWorker(t *testing.T) {
	jobsSimulate(t, func(t *testing.T, w *jobsWorld) {
		var served atomic.Int64
		w.work = func(ctx context.Context, n *jobsNode, version int64) error {
			served.Store(version)
			defer time.Sleep(time.Second) // a last commit; jobOf fails the test if the next worker overlaps it
			return jobsIdle(ctx, n, version)
		}
		for version := int64(1); version <= 3; version++ {
			w.version.Store(version)
			testenv.Eventually(t, "the next version", func() bool { return served.Load() == version })
		}
	})
}
