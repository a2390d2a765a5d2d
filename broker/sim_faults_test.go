package broker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
)

// faults makes all faults of the world, one after the other and into each other.
func (w *simWorld) faults() error {
	for i := range simPartitions {
		time.Sleep(w.between(0, 3*time.Second))
		before := w.net.Harmed()
		w.cutLinks()
		w.tally.Partitions++
		time.Sleep(w.between(50*time.Millisecond, 4*time.Second))
		if i%2 == 0 {
			if err := w.cutPower(i/2%simCuts == simCuts-1); err != nil {
				return err
			}
		}
		if err := w.upgradeAt(i); err != nil {
			return err
		}
		if w.rng.IntN(3) == 0 {
			w.setClocks() // two that agree are enough
			n := w.one(w.rng)
			n.misled.Store(false)
			n.clock.advance(w.between(-time.Minute, time.Minute))
			w.tally.Jumps++
		}
		time.Sleep(w.between(0, 2*time.Second))
		if w.net.Harmed() > before {
			w.tally.Harmed++
		}
		if err := w.compareNow(); err != nil {
			return err
		}
		w.net.Heal()
		if i == w.loseAt {
			if err := w.loseDisk(); err != nil {
				return err
			}
		}
		switch {
		case i > simPartitions-2 || i > 2 && w.rng.IntN(3) == 0:
			w.doze(simQuiet)
		default:
			if err := w.expire(w.between(6*time.Hour, 16*time.Hour)); err != nil {
				return err
			}
		}
		if err := w.register.errors(); err != nil {
			return err
		}
	}
	time.Sleep(3 * time.Second) // a doze lets no timer come: trimmers have not looked since the last
	if err := w.compareNow(); err != nil {
		return err
	}
	w.wokeUp()
	return nil
}

// setClocks sets all clocks right. A jump has taken effect if the node has looked at its
// clock meanwhile.
func (w *simWorld) setClocks() {
	for _, n := range w.living() {
		if n.clock.ahead.Swap(0) != 0 && n.misled.Load() {
			w.tally.Misled++
		}
	}
}

// cutLinks makes a partition of some kind.
func (w *simWorld) cutLinks() {
	state := []simnet.State{simnet.Refused, simnet.Silent, simnet.Held}[w.rng.IntN(3)]
	var all [][]string // each node on a side of its own
	nodes := w.living()
	for _, i := range w.rng.Perm(len(nodes)) {
		all = append(all, []string{nodes[i].id})
	}
	one, others := all[0][0], all[1:]
	switch w.rng.IntN(5) {
	case 0:
		w.net.Isolate(one, state)
	case 1: // one way
		for _, o := range others {
			w.net.Link(one, o[0], state)
		}
	case 2: // the other way
		for _, o := range others {
			w.net.Link(o[0], one, state)
		}
	case 3: // two that do not hear each other, and others that hear both
		w.net.Partition(state, all[:2]...)
	case 4:
		w.net.Partition(state, all...)
	}
}

// cutPower takes the power from one node or all, amid an operation of a disk or
// while a client waits for an answer, and has them start again.
func (w *simWorld) cutPower(all bool) error {
	victims := []*simNode{w.one(w.rng)}
	first := victims[0].life.Load()
	if all {
		victims = w.living()
	}
	cut := make(chan struct{})
	var once sync.Once
	hit := false
	pull := func(amid bool) { once.Do(func() { hit = w.pull(victims) || amid; close(cut) }) }
	if w.rng.IntN(3) > 0 {
		amid := func() { pull(true) }
		first.amid.Store(&amid)
		first.ops.Store(1 + w.rng.Int64N(100))
		late := time.NewTimer(3 * time.Second)
		select {
		case <-cut:
		case <-late.C:
		}
		late.Stop()
	}
	if !first.dead.Load() && first.puts.Load() == 0 { // all who write may be stuck at other nodes
		rng := w.rand()
		w.load.Go(func() { w.put(rng, first, first.broker.Load()) })
	}
	for begun := time.Now(); first.puts.Load() == 0 && !first.dead.Load() && time.Since(begun) < time.Second; {
		time.Sleep(time.Millisecond)
	}
	pull(false)
	if hit {
		w.tally.Struck++
	}
	if all {
		w.tally.AllCuts++
	} else {
		w.tally.Cuts++
	}
	for _, n := range victims {
		w.tombs.Go(n.life.Load().end)
	}
	time.Sleep(w.between(0, 4*time.Second))
	for _, n := range victims {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		err := n.start(ctx)
		cancel()
		if err != nil {
			return fmt.Errorf("%s does not start: %w", n.id, err)
		}
		w.tally.Lives++
	}
	return nil
}

// pull ends lives. Nothing that they say from now on is heard, before the first
// disk is copied as it is left. It tells whether a client was waiting for one
// of them.
func (w *simWorld) pull(victims []*simNode) (hit bool) {
	w.register.mu.Lock()
	for _, n := range victims {
		v := n.life.Load()
		hit = hit || v.puts.Load() > 0
		v.dead.Store(true)
	}
	w.register.mu.Unlock()
	for _, n := range victims {
		_ = n.life.Load().net.Close()
	}
	rng := w.rand()
	for _, n := range victims {
		n.links.Lock()
		n.disk = n.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
		n.links.Unlock()
	}
	return hit
}
