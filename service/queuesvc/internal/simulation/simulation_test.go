//go:build integration

package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/queuetest"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

const (
	streamName = "jobs"
	// Each world has this many network partitions, with a kill or a power cut in every second one.
	partitions = 10
	// maxSkew is the difference between nodes' clocks up to which no visibility timeout ends early.
	maxSkew = time.Second
)

// tally counts what happened in a world.
type tally = map[string]int

// TestSimulation runs two queues of one stream through partitions, kills, power cuts, reshards,
// leader transfers, clock skew and retention. Package queuetest has the clients and the checks.
//
// RUNNEL_SIM_QUEUE_WORLDS sets the number of clusters. Package seeded explains RUNNEL_SIM_SEED.
func TestSimulation(t *testing.T) {
	worlds := simcluster.EnvNumber(t, "RUNNEL_SIM_QUEUE_WORLDS", 1)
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
	// A run in which little happened proves nothing. A single world may be quiet by chance.
	for name, perTenWorlds := range (tally{
		"acknowledged during faults": 1000, "redelivered": 500, "dead letters": 50, "restored": 5, "expired handles": 5,
		"unknown acknowledgements": 10, "removed by retention": 10, "reshards": 5, "leader transfers": 20, "harmful partitions": 50,
	}) {
		if least := len(tallies) / 10 * perTenWorlds; total[name] < least && !t.Failed() {
			t.Errorf("%d worlds had only %d %s, want at least %d", len(tallies), total[name], name, least)
		}
	}
}

type world struct {
	simcluster.Cluster

	t         *testing.T
	rng       *rand.Rand // of the goroutine that causes the faults
	retention bool       // the records of the first third of the run expire
	readAhead int64
	parkAbove int
	defined   atomic.Pointer[[]dispatch.Queue]
	histories []*queuetest.Queue // of the defined queues
	load      sync.WaitGroup
	transfers atomic.Int64
	reshards  atomic.Int64
	counts    tally
	acking    chan *simcluster.Node // see offerFault
}

// process is the key-value store and the queues of a node.
type process struct {
	*simcluster.Process
	world  *world
	store  *kv.Store
	queues *dispatch.Manager
}

func (p *process) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	p.store.StartRelay(p.Broker.Outbox())
	p.queues = dispatch.New(dispatch.Config{
		Broker: p.Broker, KV: p.store, Lookup: p.world.lookup, List: p.world.list,
		Stopping: ctx.Done(), ReadAheadBytes: p.world.readAhead, ParkAbove: p.world.parkAbove, Logger: p.Logger,
	})
	var running sync.WaitGroup
	running.Go(func() { p.queues.Run(ctx) })
	return func() { cancel(); running.Wait() }
}

func (w *world) list() []dispatch.Queue { return *w.defined.Load() }

func (w *world) lookup(name string) (dispatch.Queue, bool) {
	for _, q := range w.list() {
		if q.Name == name {
			return q, true
		}
	}
	return dispatch.Queue{}, false
}

func simulate(t *testing.T, seed uint64) (judge func() (tally, error)) {
	w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 1)), retention: seed%3 == 0, counts: tally{}, acking: make(chan *simcluster.Node)}
	// Small limits make a small load reach the code that saves memory.
	w.readAhead, w.parkAbove = []int64{0, 16 << 10}[w.rng.IntN(2)], []int{0, 1, 4}[w.rng.IntN(3)]
	w.defined.Store(&[]dispatch.Queue{})
	err := w.form(seed)
	if err == nil {
		err = w.run()
	}
	if err = errors.Join(err, w.Failure()); err != nil {
		t.Logf("%v\nthe nodes logged:\n%s", err, w.Log())
	}
	w.Close()
	w.counts["reshards"], w.counts["snapshots"] = int(w.reshards.Load()), int(w.Snapshots.Load())
	w.counts["leader transfers"] = int(w.transfers.Load())
	return func() (tally, error) { return w.counts, err }
}

func (w *world) form(seed uint64) error {
	cfg := simcluster.Config{Size: 3, DataGroups: 2, Register: func(p *simcluster.Process, c *cluster.Cluster) simcluster.App {
		return &process{Process: p, world: w, store: kv.New(c, kv.Config{})}
	}}
	if w.rng.IntN(2) == 0 { // a replica that was away needs a snapshot
		cfg.Truncation = raftlog.Truncation{Trailing: 20, Threshold: 40, Interval: time.Second, Grace: 2 * time.Second}
	}
	if err := w.Form(seed, cfg); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		n.Skew.Store(w.rng.Int64N(int64(maxSkew)))
	}
	return simcluster.Retry("create the stream", func(ctx context.Context) error {
		b := w.At(0).Broker
		if err := b.CreateStream(ctx, broker.StreamSpec{Name: streamName, Shards: 2}); err != nil && stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
		info, err := b.DescribeStreamSummary(ctx, streamName)
		if err == nil {
			w.defined.Store(&[]dispatch.Queue{
				{ID: 1, Name: "busy", Stream: info.ID, MaxReceives: 1 + w.rng.IntN(4)},
				{ID: 2, Name: "lagging", Stream: info.ID, MaxReceives: 3 * w.rng.IntN(2)},
			})
		}
		return err
	})
}

func (w *world) client(queue int) client { return client{w, simcluster.Fork(w.rng), w.list()[queue]} }

func (w *world) consume(ctx context.Context, queue, consumers int) {
	for range consumers {
		c := w.client(queue)
		w.load.Go(func() { w.histories[queue].Consume(ctx, c.rng, c) })
	}
}

func (w *world) run() error {
	history := &queuetest.Stream{Now: w.Now, Retention: 24 * time.Hour, Pause: 300 * time.Millisecond}
	for _, q := range w.list() {
		w.histories = append(w.histories, history.Queue(q.MaxReceives))
	}
	w.Net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond, Loss: 0.0005})
	ctx, stop := context.WithCancel(context.Background())
	for range 3 {
		c := w.client(0)
		w.load.Go(func() { history.Produce(ctx, c.rng, c.put) })
	}
	for _, operate := range []func(context.Context, *rand.Rand){w.reshard, w.moveLeaders} {
		rng := simcluster.Fork(w.rng)
		w.load.Go(func() { operate(ctx, rng) })
	}
	w.consume(ctx, 0, 8)
	// The second queue is used at the start and near the end. In between, it falls behind by several
	// generations of shards while it has unsettled records.
	early, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	w.consume(early, 1, 2)
	err := w.causeFaults(ctx)
	stop()
	w.load.Wait()
	if err != nil {
		return err
	}
	for i, q := range w.list() {
		w.counts["acknowledged during faults"] += w.histories[i].Acknowledged()
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
		drained := w.histories[i].Drain(ctx, w.client(i))
		cancel()
		if err := errors.Join(w.histories[i].Check(w.counts), drained); err != nil {
			return fmt.Errorf("queue %s, at most %d receives: %w", q.Name, q.MaxReceives, err)
		}
	}
	return nil
}

// reshard splits and merges shards. Amid the faults, many attempts fail.
func (w *world) reshard(ctx context.Context, rng *rand.Rand) {
	for ; ctx.Err() == nil; time.Sleep(simcluster.UpTo(rng, 8*time.Second)) {
		if p := w.Any(rng); p != nil {
			attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
			target := 1 + rng.IntN(4)
			if before, err := p.Broker.UpdateShardCount(attempt, streamName, target); err == nil && before != target {
				w.reshards.Add(1)
			}
			cancel()
		}
	}
}

// moveLeaders transfers leaderships. Unlike a partition, that leaves the replaced dispatcher able to
// reach the store, so only fencing stops it.
func (w *world) moveLeaders(ctx context.Context, rng *rand.Rand) {
	const groups = 7 // metadata, two of shards and four of the key-value store
	for pause := 500*time.Millisecond + simcluster.UpTo(rng, 2*time.Second); ctx.Err() == nil; time.Sleep(simcluster.UpTo(rng, pause)) {
		group, to := rng.Uint32N(groups), w.Nodes[rng.IntN(len(w.Nodes))].ID
		if p := w.Any(rng); p != nil {
			attempt, cancel := context.WithTimeout(ctx, time.Second)
			if p.Broker.Change(attempt, broker.Change{Op: broker.ChangeTransfer, Group: group, Node: to}) == nil {
				w.transfers.Add(1)
			}
			cancel()
		}
	}
}

// isolateDispatcher cuts a node off just before its dispatcher gets an acknowledgement, for long
// enough that the others elect a new leader. Chance alone seldom hits that moment.
func (w *world) isolateDispatcher() bool {
	select {
	case n := <-w.acking:
		w.Net.Isolate(n.ID, simnet.Silent)
		time.Sleep(3 * time.Second)
		return true
	case <-time.After(5 * time.Second):
		return false
	}
}

// offerFault lets a waiting isolateDispatcher act first.
func (w *world) offerFault(n *simcluster.Node) {
	select {
	case w.acking <- n:
		time.Sleep(time.Microsecond)
	default:
	}
}

func (w *world) causeFaults(ctx context.Context) (err error) {
	for i := 0; i < partitions && err == nil; i++ {
		time.Sleep(simcluster.UpTo(w.rng, 6*time.Second))
		if w.retention && (i == 3 || i == 7) {
			synctest.Wait() // no node has read one of its clocks and is about to read the other
			w.Skip(13 * time.Hour)
		}
		if i == 8 {
			w.consume(ctx, 1, 2)
		}
		harmed := w.Net.Harmed()
		if i%3 != 0 || !w.isolateDispatcher() {
			w.CutLinks(w.rng)
		}
		time.Sleep(simcluster.UpTo(w.rng, 4*time.Second))
		switch i % 4 {
		case 1:
			err = w.Restart(w.rng, simcluster.CutPower, i == 5)
		case 3:
			err = w.Restart(w.rng, simcluster.Kill, false)
		}
		if w.Net.Harmed() > harmed {
			w.counts["harmful partitions"]++
		}
		w.Net.Heal()
	}
	time.Sleep(3 * time.Second)
	return err
}
