package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// What one cluster goes through before it is checked and thrown away. One cut in
// five is of all nodes.
const (
	simPartitions = 10
	simCuts       = 5
	simVoters     = 3 // of each group
)

// TestSimulation runs whole brokers of three nodes through partitions, power cuts
// and jumps of their clocks, in simulated time, while records are put and read,
// streams resharded, shards moved, and segments expire. RUNNEL_SIM_PARTITIONS and
// RUNNEL_SIM_POWER_CUTS say how many at least. Package seeded says what RUNNEL_SIM_SEED repeats.
func TestSimulation(t *testing.T) {
	testenv.SlowUnderRace(t)
	partitions, cuts := number(t, "RUNNEL_SIM_PARTITIONS", testenv.Size(10, 30)), number(t, "RUNNEL_SIM_POWER_CUTS", 0)
	partitions = max(partitions, simPartitions*cuts/simCuts)
	var total simTally
	for _, y := range seeded.Run(t, (partitions+simPartitions-1)/simPartitions, judgedSimWorld) {
		total.add(y)
	}
	t.Logf("%+v", total)
	total.check(t)
}

func judgedSimWorld(t *testing.T, seed uint64) func() (simTally, error) {
	got, history, err := runSimWorld(t, seed, func(fs storage.FS) storage.FS { return fs })
	return func() (simTally, error) {
		ordered, disorder := history.check()
		got.Asked, got.Histories, got.Ordered = history.asked(), len(history.done), ordered
		return got, errors.Join(err, disorder)
	}
}

// TestSimulationNoticesALie proves that TestSimulation would notice a sync that was
// left out: the same on disks that do not sync the log.
func TestSimulationNoticesALie(t *testing.T) {
	testenv.SlowUnderRace(t)
	lie := func(fs storage.FS) storage.FS {
		return faultfs.DropSyncsOf(fs, func(path string) bool { return strings.HasSuffix(path, ".log") })
	}
	for seed := range uint64(5) {
		var err error
		synctest.Test(t, func(t *testing.T) { _, _, err = runSimWorld(t, seed, lie) })
		if err != nil {
			t.Logf("seed %d: noticed: %v", seed, err)
			return
		}
	}
	t.Error("disks that do not sync the log have passed")
}

func number(t *testing.T, name string, otherwise int) int {
	t.Helper()
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// simTally counts what a run has done.
type simTally struct {
	Partitions, Cuts, AllCuts, Jumps   int
	Harmed, Struck, Misled, Expired    int // partitions, cuts, jumps and dozes that had an effect
	Acknowledged, Read, Changed, Lives int
	Asked                              int // about streams that come and go
	Histories, Ordered                 int // of such streams; those of which porcupine has found the order in time
	Near                               int // what replicas told subscribers of themselves
	Moved                              int // nodes that were drained, replicas that were rebuilt
	Replaced                           int // nodes whose disk was lost
	Dozes, Trimmed                     int // times after which segments had expired; segments
	Compared                           int // states of two replicas at the same index
	Once, Doubted                      int // batches that were stored once; of which that was in doubt
	Retried                            int // records that two attempts of an SDK call have acknowledged
	Undeleted                          int // streams
	Partial                            int // snapshots that were installed and had left out closed segments
	ShardMoves                         int
	Forms                              simForms
	Stored                             blockmix.Stored
}

func (y *simTally) add(o simTally) {
	y.Partitions += o.Partitions
	y.Cuts += o.Cuts
	y.AllCuts += o.AllCuts
	y.Jumps += o.Jumps
	y.Harmed += o.Harmed
	y.Expired += o.Expired
	y.Struck += o.Struck
	y.Misled += o.Misled
	y.Acknowledged += o.Acknowledged
	y.Read += o.Read
	y.Changed += o.Changed
	y.Lives += o.Lives
	y.Asked += o.Asked
	y.Histories += o.Histories
	y.Ordered += o.Ordered
	y.Near += o.Near
	y.Moved += o.Moved
	y.Replaced += o.Replaced
	y.Dozes += o.Dozes
	y.Trimmed += o.Trimmed
	y.Compared += o.Compared
	y.Once += o.Once
	y.Doubted += o.Doubted
	y.Retried += o.Retried
	y.Undeleted += o.Undeleted
	y.Partial += o.Partial
	y.ShardMoves += o.ShardMoves
	y.Forms.add(o.Forms)
	y.Stored.Add(o.Stored)
}

// few faults more may come to nothing than a tenth: by chance in a short run.
const few = 4

// check fails a run that proves nothing.
func (y *simTally) check(t *testing.T) {
	y.Forms.check(t, y.Partitions/simPartitions)
	checkStored(t, y.Stored, y.Partitions/simPartitions)
	cuts := y.Partitions + y.Cuts + y.AllCuts
	faults := cuts + y.Jumps + y.Dozes
	if effective := y.Harmed + y.Struck + y.Misled + y.Expired; 10*(effective+few) < 9*faults {
		t.Errorf("only %d of %d faults took effect", effective, faults)
	}
	if y.Partial+few < y.Partitions/50 {
		t.Errorf("only %d snapshots left out closed segments amid %d partitions", y.Partial, y.Partitions)
	}
	if y.Acknowledged < 20*cuts || y.Read < cuts/2 || y.Changed < cuts/10 {
		t.Errorf("only %d records were acknowledged, %d shards read and %d streams changed amid %d faults", y.Acknowledged, y.Read, y.Changed, faults)
	}
	if late := y.Histories - y.Ordered; late > 1 && 100*late > y.Histories {
		t.Errorf("of %d histories of streams %d could not be put in order in time", y.Histories, late)
	}
	if y.ShardMoves < y.Partitions/2 {
		t.Errorf("only %d shards moved amid %d partitions", y.ShardMoves, y.Partitions)
	}
	if y.Near < cuts/10 {
		t.Errorf("only %d times a replica served a subscriber amid %d faults", y.Near, faults)
	}
	if y.Replaced < y.Partitions/50 || y.Moved+few < y.Partitions/20 {
		t.Errorf("only %d disks were lost, and %d nodes drained or replicas rebuilt, amid %d partitions", y.Replaced, y.Moved, y.Partitions)
	}
	if y.Once < 10*cuts || y.Doubted < y.Once/10 {
		t.Errorf("only %d batches were stored once, %d of them in doubt, amid %d faults", y.Once, y.Doubted, faults)
	}
	if y.Retried < 5*cuts {
		t.Errorf("only %d records were retried by an SDK amid %d faults", y.Retried, faults)
	}
	if y.Undeleted < y.Partitions/10 {
		t.Errorf("only %d streams were undeleted amid %d partitions", y.Undeleted, y.Partitions)
	}
	if y.Dozes < y.Partitions/10 || y.Trimmed < y.Dozes || y.Compared < y.Partitions {
		t.Errorf("only %d segments were trimmed in %d times, and %d states compared amid %d partitions", y.Trimmed, y.Dozes, y.Compared, y.Partitions)
	}
}

// simWorld is a cluster, its network and what has happened.
type simWorld struct {
	t          *testing.T
	rng        *rand.Rand // of the goroutine that makes the faults
	net        *simnet.Net
	nodes      atomic.Pointer[[]*simNode] // that ever were
	register   *simRegister
	consumers  *simConsumers
	states     *simStates // of the goroutine that makes the faults
	due        map[simSegment]bool
	loseAt     int           // after how many partitions a disk is lost; -1: never
	moving     chan struct{} // holds who moves replicas about
	upgrade    simUpgrade    // of the goroutine that makes the faults
	dozes      []simDoze     // whose effect was not seen yet
	tier       *simTier      // nil without tiered storage
	keys       *keyring.Ring
	slept      atomic.Int64
	partial    atomic.Int64
	shardMoves atomic.Int64
	history    *simHistory
	log        simLog
	logger     *slog.Logger
	disk       func(storage.FS) storage.FS // what is between a node and its disk
	truncation raftlog.Truncation
	begun      time.Time
	tally      simTally

	calm  context.Context // ends when no load is wanted any more
	quiet context.CancelFunc
	load  sync.WaitGroup
	tombs sync.WaitGroup // lives that are being closed

	mu    sync.Mutex
	seeds *rand.Rand
}

// newSimWorld is a cluster that is still to form.
func newSimWorld(t *testing.T, seed uint64, disk func(storage.FS) storage.FS) *simWorld {
	w := &simWorld{
		t: t, rng: rand.New(rand.NewPCG(seed, 1)), seeds: rand.New(rand.NewPCG(seed, 2)),
		register: newSimRegister(), consumers: newSimConsumers(), states: newSimStates(), due: map[simSegment]bool{}, history: &simHistory{}, disk: disk, begun: time.Now(),
	}
	w.keys = clustertest.Keys(t)
	w.logger = slog.New(slog.NewTextHandler(&w.log, nil))
	if w.rng.IntN(2) == 0 { // who was away for long gets a snapshot
		w.truncation = raftlog.Truncation{Trailing: 20, Threshold: 40, Interval: time.Second, Grace: 2 * time.Second}
	}
	w.net = simnet.New(rand.New(rand.NewPCG(seed, 3)))
	w.net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond, Loss: 0.0005})
	w.calm, w.quiet = context.WithCancel(context.Background())
	w.moving, w.loseAt = make(chan struct{}, 1), -1
	if w.rng.IntN(2) == 0 {
		w.loseAt = w.rng.IntN(simPartitions / 2)
	}
	ids := []string{"000000000000000a", "000000000000000b", "000000000000000c"}
	if w.rng.IntN(2) == 0 { // a spare, so that replicas can move
		ids = append(ids, "000000000000000d")
	}
	for i, id := range ids {
		w.appear(&simNode{w: w, id: id, founds: i == 0, disk: storage.NewCrashableMem()})
	}
	return w
}

func runSimWorld(t *testing.T, seed uint64, disk func(storage.FS) storage.FS) (simTally, *simHistory, error) {
	return newSimWorld(t, seed, disk).run(seed)
}

func (w *simWorld) run(seed uint64) (simTally, *simHistory, error) {
	w.upgrade = planSimUpgrade(seed)
	defer w.close()
	err := w.form()
	if err == nil {
		for range 4 {
			w.load.Go(w.write)
		}
		w.load.Go(w.produce)
		w.load.Go(w.produce)
		w.load.Go(w.retryCalls)
		w.load.Go(w.retryCalls)
		w.load.Go(w.read)
		w.load.Go(w.read)
		for _, anyReplica := range []bool{false, true, true} {
			w.load.Go(func() { w.follow(anyReplica) })
		}
		w.load.Go(w.undoDeletions)
		w.load.Go(w.change)
		w.load.Go(w.moveShards)
		w.load.Go(w.consume)
		w.load.Go(w.consume)
		w.load.Go(w.consume)
		w.load.Go(w.keep)
		w.load.Go(w.come)
		w.load.Go(w.come)
		for _, name := range simStreams[1:] { // the first keeps the default
			w.load.Go(func() { w.changeForms(name) })
		}
		if len(w.living()) > simVoters {
			w.load.Go(w.move)
		}
		if w.tier != nil {
			w.load.Go(w.disturbTier)
		}
		err = w.faults()
	}
	if err == nil {
		err = w.settle()
	}
	w.quiet()
	w.load.Wait()
	w.tally.Moved, w.tally.Replaced = w.register.moves, w.register.replaced
	w.tally.Near, w.tally.Partial = w.register.near, int(w.partial.Load())
	w.tally.Trimmed, w.tally.Compared = w.states.trims, w.states.compared
	w.tally.Forms, w.tally.ShardMoves = w.register.seenForms(), int(w.shardMoves.Load())
	w.tally.Undeleted = w.register.undeleted
	w.tally.Stored = w.states.stored()
	w.tally.Once, w.tally.Doubted, w.tally.Retried = w.register.once, w.register.doubted, w.register.retried
	w.tally.Acknowledged, w.tally.Read, w.tally.Changed = w.register.acks, w.register.reads, w.register.changes
	if err = errors.Join(w.register.errors(), err); err != nil {
		w.t.Logf("%s", &w.log)
	}
	return w.tally, w.history, err
}

// rand is a source of chances of its own.
func (w *simWorld) rand() *rand.Rand {
	w.mu.Lock()
	defer w.mu.Unlock()
	return rand.New(rand.NewPCG(w.seeds.Uint64(), 0))
}

func (w *simWorld) between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(w.rng.Int64N(int64(hi-lo)))
}

// appear adds a node. Only the goroutine that makes the faults calls it.
func (w *simWorld) appear(n *simNode) {
	nodes := append(slices.Clone(w.ever()), n)
	w.nodes.Store(&nodes)
}

func (w *simWorld) ever() []*simNode {
	if nodes := w.nodes.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// living are the nodes that have a disk.
func (w *simWorld) living() []*simNode {
	return slices.DeleteFunc(slices.Clone(w.ever()), func(n *simNode) bool { return n.lost.Load() })
}

// one is any of them.
func (w *simWorld) one(rng *rand.Rand) *simNode {
	nodes := w.living()
	return nodes[rng.IntN(len(nodes))]
}

// leading is a node that knows all there is.
func (w *simWorld) leading() *Broker { return w.living()[0].life.Load().broker.Load() }

func (w *simWorld) node(id string) *simNode {
	nodes := w.ever()
	return nodes[slices.IndexFunc(nodes, func(n *simNode) bool { return n.id == id })]
}

// retry repeats something for some minutes.
func retry(what string, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	for {
		err := f(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

// form founds the cluster, has the others join, and makes the streams.
func (w *simWorld) form() error {
	for i, n := range w.living() {
		if err := n.start(context.Background()); err != nil {
			return err
		}
		if i == 0 {
			continue
		}
		if i == simVoters {
			if err := w.formed(); err != nil {
				return err
			}
		}
		first, b := w.leading(), n.life.Load().broker.Load()
		if err := retry("join", func(ctx context.Context) error {
			_, err := first.Join(ctx, b.cluster.Self())
			return err
		}); err != nil {
			return err
		}
	}
	if err := w.formed(); err != nil {
		return err
	}
	for _, name := range simStreams {
		b := w.one(w.rng).life.Load().broker.Load()
		unsure := false // an attempt may have made it
		if err := retry("create", func(ctx context.Context) error {
			err := b.CreateStream(ctx, StreamSpec{Name: name, Shards: 2 + simExtraShards(name)})
			if unsure && stream.CodeOf(err) == stream.CodeInUse {
				return nil
			}
			unsure = unsure || stream.CodeOf(err) == stream.CodeUnknownOutcome
			return err
		}); err != nil {
			return err
		}
	}
	return w.active()
}

// formed waits until the first nodes have all groups.
func (w *simWorld) formed() error {
	for _, n := range w.living()[:simVoters] {
		if err := retry("form", n.life.Load().broker.Load().whole); err != nil {
			return err
		}
	}
	return nil
}

// whole tells why the groups of a node do not have all their voters.
func (b *Broker) whole(ctx context.Context) error {
	if err := notReady(b); err != nil {
		return err
	}
	for _, g := range b.groups.All() {
		if n := voters(g.Raft.Members()); n < simVoters {
			return fmt.Errorf("group %d has %d voters", g.ID, n)
		}
	}
	if len(b.groups.All()) < 2 || voters(b.metaGroup().Members()) < simVoters {
		return errors.New("groups are missing")
	}
	return nil
}

// active waits until nothing is being changed.
func (w *simWorld) active() error {
	for _, name := range simStreams {
		if err := retry("wait for "+name, func(ctx context.Context) error {
			info, err := w.leading().DescribeStreamSummary(ctx, name)
			if err == nil && info.Status != StatusActive {
				err = fmt.Errorf("it is %s", info.Status)
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// settle lets the cluster heal and compares what the nodes have.
func (w *simWorld) settle() error {
	w.net.Heal()
	// Losses end too: a lost piece of a snapshot is sent again only after 30 s, which would look like a stuck replica.
	w.net.SetWeather(simnet.Weather{MinDelay: 500 * time.Microsecond, MaxDelay: 3 * time.Millisecond})
	w.setClocks()
	if err := w.upgraded(); err != nil {
		return err
	}
	time.Sleep(20 * time.Second)
	w.register.mu.Lock()
	before := w.register.acks
	w.register.mu.Unlock()
	time.Sleep(10 * time.Second)
	w.quiet()
	w.load.Wait()
	if err := w.activate(); err != nil {
		return err
	}
	if w.register.acks == before {
		return errors.New("no records are taken any more")
	}
	if err := w.active(); err != nil {
		return err
	}
	if err := errors.Join(w.checkObjects(), w.consumeAll()); err != nil {
		return err
	}
	for _, expire := range []func() error{w.trims, w.vanish} {
		if err := errors.Join(expire(), w.readEverything(), w.compare()); err != nil {
			return err
		}
	}
	return w.spansVanish()
}

func (w *simWorld) readEverything() error {
	for _, n := range w.living() {
		for _, name := range simStreams {
			if err := w.readAll(n, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// readAll reads a whole stream by one node.
func (w *simWorld) readAll(n *simNode, name string) error {
	v := n.life.Load()
	b := v.broker.Load()
	return retry("read all of "+name, func(ctx context.Context) error {
		shards, _, err := b.ListShards(ctx, name, ShardFilter{}, -1, 20_000)
		if err != nil {
			return err
		}
		if err := tiled(shards); err != nil {
			w.register.fail("%s, by %s: %v", name, n.id, err)
		}
		all := map[simPlace]uint64{}
		for _, sh := range shards {
			got, err := w.readShard(ctx, v, b, name, sh)
			if err != nil {
				return err
			}
			maps.Copy(all, got)
		}
		w.register.complete(n.id, name, all, w.now())
		return nil
	})
}

func (w *simWorld) close() {
	w.quiet()
	w.load.Wait()
	for _, n := range w.living() {
		if v := n.life.Load(); v != nil {
			v.dead.Store(true)
			w.tombs.Go(v.end)
		}
	}
	w.tombs.Wait()
	w.net.Close()
}
