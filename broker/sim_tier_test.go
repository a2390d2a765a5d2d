package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/seeded"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
)

// simTier is the object store of a world with tiered storage.
type simTier struct {
	store tiertest.Store
	// localBytes returns a node's budget.
	localBytes func(*simNode) int64

	outage                  atomic.Int32
	trap                    atomic.Pointer[simTrap]
	evicted, failed, served atomic.Int64
}

// The kinds of outage.
const (
	simStoreUp = iota
	simStoreRefuses
	simStoreHangs
	simStoreLosesResponses
	simStoreStates
)

// simTrap cuts the power when a node passes a point.
type simTrap struct {
	at      fault.Point
	victims func(leader *simNode) []*simNode
	sprung  chan []*simNode
}

var errSimOutage = errors.New("the object store is down")

// withTier gives a world tiered storage. It must be called before the world forms.
func (w *simWorld) withTier(localBytes func(*simNode) int64) {
	x := &simTier{localBytes: localBytes}
	w.tier = x
	x.store.SetHook(func(ctx context.Context, op tiertest.Op, _ string) error {
		time.Sleep(5 * time.Millisecond)
		for x.outage.Load() == simStoreHangs && ctx.Err() == nil {
			time.Sleep(200 * time.Millisecond)
		}
		if state := x.outage.Load(); state == simStoreRefuses || state == simStoreLosesResponses && op == tiertest.Stored {
			x.failed.Add(1)
			return errSimOutage
		}
		if op == tiertest.Read {
			x.served.Add(1)
		}
		return nil // even if ctx has ended, as for a request that is already on its way
	})
}

// connect returns the client and the budget of a node that starts. x may be nil.
func (x *simTier) connect(n *simNode) (*tier.Client, int64) {
	if x == nil {
		return nil, 0
	}
	return tier.NewClient(&x.store, 0), x.localBytes(n)
}

// passes is called at every fault point. x may be nil.
func (x *simTier) passes(v *simLife, at fault.Point) {
	if x == nil || v.dead.Load() {
		return
	}
	if at == fault.TierEvicted {
		x.evicted.Add(1)
	}
	if trap := x.trap.Load(); trap != nil && trap.at == at && x.trap.CompareAndSwap(trap, nil) {
		victims := trap.victims(v.node)
		v.node.w.pull(victims)
		trap.sprung <- victims
	}
}

// disturbTier causes outages until the world is calm.
func (w *simWorld) disturbTier() {
	rng := w.rand()
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(10 * time.Second))))
		w.tier.outage.Store(1 + rng.Int32N(simStoreStates-1))
		w.pause(time.Duration(rng.Int64N(int64(5 * time.Second))))
		w.tier.outage.Store(simStoreUp)
	}
}

// checkObjects verifies every evicted object in the store itself, because caches can hide a loss.
func (w *simWorld) checkObjects() error {
	return retry("verify the evicted objects", func(ctx context.Context) (err error) {
		for _, n := range w.living() {
			v := n.life.Load()
			for _, g := range v.broker.Load().groups.All() {
				if g.Coalescer.Serving() {
					err = errors.Join(err, tierstate.EachEvicted(v.store, g.ID, nil, func(o tierstate.Object) error {
						return tier.Verify(ctx, &w.tier.store, o.Ref(g.ID))
					}))
				}
			}
		}
		return err
	})
}

// tierVanishes waits until neither objects nor their rows are left. All records must have expired.
func (w *simWorld) tierVanishes() error {
	return retry("delete all objects", func(context.Context) error {
		w.doze(simQuiet)
		time.Sleep(2 * time.Second)
		for _, g := range w.furthest() {
			if s := g.Offloader.Stats(); s.RemoteObjects != 0 || s.RemoteBytes != 0 || s.EvictedBytes != 0 || s.GarbageObjects != 0 {
				return fmt.Errorf("rows are left: %+v", s)
			}
		}
		if names := w.tier.store.Names(); len(names) > 0 {
			return fmt.Errorf("objects without rows are left: %v", names)
		}
		return nil
	})
}

func plainDisk(fs storage.FS) storage.FS { return fs }

// TestSimulationWithTier is TestSimulation with an unreliable object store, and budgets that hold a
// few seconds of records. RUNNEL_SIM_TIER_WORLDS is the number of clusters.
func TestSimulationWithTier(t *testing.T) {
	testenv.IntegrationOnly(t)
	type tally struct {
		Evicted, Failed, Served int64
		Stored                  blockmix.Stored
	}
	var evicted, failed, served int64
	var stored blockmix.Stored
	worlds := seeded.Run(t, number(t, "RUNNEL_SIM_TIER_WORLDS", testenv.Size(1, 6)), func(t *testing.T, seed uint64) func() (tally, error) {
		w := newSimWorld(t, seed, plainDisk)
		w.withTier(func(*simNode) int64 { return 8 << 10 << (seed % 4) })
		_, _, err := w.run(seed)
		return func() (tally, error) {
			return tally{w.tier.evicted.Load(), w.tier.failed.Load(), w.tier.served.Load(), w.states.stored()}, err
		}
	})
	for _, x := range worlds {
		evicted, failed, served = evicted+x.Evicted, failed+x.Failed, served+x.Served
		stored.Add(x.Stored)
	}
	t.Logf("%d worlds: %d evictions, %d failed requests, %d downloads, %+v", len(worlds), evicted, failed, served, stored)
	// Most rows are evicted before they are counted, and a single world may show no vector block.
	if stored.Dependent < len(worlds) || stored.Vector < len(worlds)/2 {
		t.Error("too few dependent or vector blocks were stored")
	}
	if evicted < int64(len(worlds)) || failed+few < int64(len(worlds)) {
		t.Error("the run has exercised too little")
	}
}

var tierPoints = []fault.Point{
	fault.TierExpired, fault.TierDiscarded, fault.TierDeleted, fault.TierForgotten,
	fault.TierClosed, fault.TierAnnounced, fault.TierWriting, fault.TierUploaded, fault.TierCommitted, fault.TierChecked, fault.TierEvicted,
}

// TestCrashAtEveryTierStep cuts the power under load at each fault point of tiered storage. No
// acknowledged record may be lost, and no object may be left once all records have expired.
func TestCrashAtEveryTierStep(t *testing.T) {
	testenv.IntegrationOnly(t)
	for name, victims := range map[string]func(*simNode) []*simNode{
		"leader":    func(n *simNode) []*simNode { return []*simNode{n} },
		"all nodes": func(n *simNode) []*simNode { return n.w.living() },
		"follower": func(n *simNode) []*simNode {
			return slices.DeleteFunc(n.w.living(), func(other *simNode) bool { return other == n })[:1]
		},
	} {
		t.Run(name, func(t *testing.T) {
			inTieredWorld(t, func(*simNode) int64 { return 4 << 10 }, func(w *simWorld) error {
				w.load.Go(w.disturbTier)
				for _, at := range tierPoints {
					if err := w.crashAt(&simTrap{at, victims, make(chan []*simNode, 1)}); err != nil {
						return fmt.Errorf("%s: %w", at, err)
					}
				}
				return nil
			})
		})
	}
}

func (w *simWorld) crashAt(trap *simTrap) error {
	w.tier.trap.Store(trap)
	if err := retry("reach the point", func(context.Context) error {
		if len(trap.sprung) > 0 {
			return nil
		}
		if trap.at == fault.TierExpired {
			w.doze(30 * time.Minute)
		}
		return errors.New("no node has passed it")
	}); err != nil {
		return err
	}
	victims := <-trap.sprung
	for _, n := range victims {
		w.tombs.Go(n.life.Load().end)
	}
	for _, n := range victims {
		if err := n.start(context.Background()); err != nil {
			return err
		}
	}
	return w.compareNow()
}

// inTieredWorld runs a scene while records are put, and then checks the records and the objects.
func inTieredWorld(t *testing.T, localBytes func(*simNode) int64, scene func(*simWorld) error) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimWorld(t, 1, plainDisk)
		defer w.close()
		w.withTier(localBytes)
		underLoad := func() error {
			defer w.load.Wait()
			defer w.quiet()
			w.load.Go(w.write)
			return scene(w)
		}
		for _, step := range []func() error{w.form, underLoad, w.checkObjects, w.readEverything, w.compare, w.vanish} {
			if err := errors.Join(step(), w.register.errors()); err != nil {
				t.Fatalf("%v\n%s", err, &w.log)
			}
		}
	})
}

// Only one node has a budget, and it also holds for the groups that other nodes lead.
func TestFollowersBudgetIsMet(t *testing.T) {
	testenv.SlowUnderRace(t)
	const budget = 4 << 10
	small := func(w *simWorld) *simNode { return w.ever()[2] }
	inTieredWorld(t, func(n *simNode) int64 {
		if n == small(n.w) {
			return budget
		}
		return 0
	}, func(w *simWorld) error {
		time.Sleep(15 * time.Second)
		w.quiet()
		return retry("meet the budget", func(context.Context) error {
			var local int64
			stats := small(w).life.Load().broker.Load().TierStats()
			for _, s := range stats {
				local += s.LocalBytes
			}
			if local > budget || !slices.ContainsFunc(stats, func(s TierStats) bool { return !s.Leading && s.EvictedBytes > 0 }) {
				return fmt.Errorf("%+v", stats)
			}
			return nil
		})
	})
}
