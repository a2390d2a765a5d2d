package broker

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
)

// A key that is locked out must be good for nothing within a second. Calls that are under way
// look every 300 ms whether theirs is good still, and may do so just before the change is known.
const knownWithin = time.Second - 300*time.Millisecond

// TestLockedOutKeysAreKnownInTime has every node of a sound cluster hear that a key is locked
// out, in simulated time: what is measured follows from the cluster's own timers and the
// network's delays, not from the machine.
func TestLockedOutKeysAreKnownInTime(t *testing.T) {
	testenv.SlowUnderRace(t)
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			w := newSimWorld(t, seed, func(fs storage.FS) storage.FS { return fs })
			defer w.close()
			w.net.SetWeather(simnet.Weather{MinDelay: time.Millisecond, MaxDelay: 10 * time.Millisecond})
			if err := w.form(); err != nil {
				t.Fatal(err)
			}
			for i := range 20 {
				if took := w.lockOut(fmt.Sprintf("RNL%d", i)); took > knownWithin {
					t.Errorf("seed %d: after %v a node did not know yet that a key is locked out, allowed are %v", seed, took, knownWithin)
				}
			}
		})
	}
}

// lockOut makes a key, disables it when all nodes know it, and tells after how long the last of
// them knew that, counted from when the caller was told that it is done.
func (w *simWorld) lockOut(id string) time.Duration {
	known := func(disabled bool) time.Duration {
		begun := time.Now()
		for _, n := range w.living() {
			for {
				if k, ok := n.life.Load().broker.Load().Key(id); ok && k.Disabled == disabled {
					break
				}
				if time.Since(begun) > time.Minute {
					return time.Minute
				}
				time.Sleep(time.Millisecond)
			}
		}
		return time.Since(begun)
	}
	by := w.one(w.rng).life.Load().broker.Load()
	if err := by.AddKey(w.t.Context(), AccessKey{ID: id, Secret: "secret"}); err != nil {
		w.t.Fatal(err)
	}
	known(false)
	time.Sleep(w.between(0, time.Second)) // at any point of the cluster's rounds
	if err := by.ChangeKey(w.t.Context(), metadata.ChangeKey{ID: id, Change: metadata.DisableKey}); err != nil {
		w.t.Fatal(err)
	}
	return known(true)
}
