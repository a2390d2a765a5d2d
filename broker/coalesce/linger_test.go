package coalesce

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// These tests run on the simulated clock of a bubble, so their times are exact.

const commitTime = 2 * time.Millisecond

// traffic makes calls into a group whose entries take commitTime.
type traffic struct {
	*rig
	calls sync.WaitGroup

	mu        sync.Mutex
	latencies []time.Duration
}

func withTraffic(t *testing.T, f func(*traffic)) {
	t.Helper()
	wideBubble(t, Config{}, func(r *rig) {
		r.log()
		r.delay = commitTime
		f(&traffic{rig: r})
	})
}

func (tr *traffic) put(shards int) {
	var batches []Batch
	for i := range uint32(shards) {
		batches = append(batches, batch(i, "r", 1, 20<<10/shards))
	}
	began := time.Now()
	if _, err := tr.c.Append(context.Background(), batches); err != nil {
		tr.Error(err)
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.latencies = append(tr.latencies, time.Since(began))
}

// offer makes calls at random times, 100 a second, whether earlier ones have returned or not.
func (tr *traffic) offer(calls, shards int) {
	rng := testenv.Rand(tr.T)
	for range calls {
		time.Sleep(time.Duration(rng.ExpFloat64() * float64(10*time.Millisecond)))
		tr.calls.Go(func() { tr.put(shards) })
	}
	tr.calls.Wait()
}

func TestIndependentWideCallsShareEntries(t *testing.T) {
	withTraffic(t, func(tr *traffic) {
		const calls = 1000
		tr.offer(calls, 30)
		if entries := len(tr.log()); entries > calls*2/5 {
			t.Errorf("%d calls took %d entries", calls, entries)
		}
		if longest := slices.Max(tr.latencies); longest > maxLinger+2*commitTime {
			t.Errorf("a call took %v", longest)
		}
	})
}

// The pauses grow quickly, so chance must not set them off. A short run can be lucky.
func TestRandomArrivalsRarelyPauseTheLingering(t *testing.T) {
	const calls = 200_000
	var (
		l       linger
		entries int
		now     = time.Unix(0, 0)
		wide    = make([]Batch, 30)
		rng     = testenv.Rand(t)
	)
	for range calls {
		next := now.Add(time.Duration(rng.ExpFloat64() * float64(10*time.Millisecond)))
		if !l.deadline.IsZero() {
			if due := now.Add(l.remaining(now)); !due.After(next) {
				l.proposed(due, true)
				entries++
			}
		}
		now = next
		l.arrived(now, 1, wide, true)
	}
	if entries > calls*3/10 { // without any pause, four calls would share an entry
		t.Errorf("%d calls took %d entries", calls, entries)
	}
}

func TestSinglePutsNeverLinger(t *testing.T) {
	withTraffic(t, func(tr *traffic) {
		tr.offer(300, 1)
		if longest := slices.Max(tr.latencies); longest > 2*commitTime {
			t.Errorf("a call took %v", longest)
		}
	})
}

func TestLoneCallerLingersOnceAMinute(t *testing.T) {
	withTraffic(t, func(tr *traffic) {
		for began := time.Now(); time.Since(began) < trialInterval*3/2; time.Sleep(20 * time.Millisecond) {
			tr.put(30)
		}
		if waited := slices.DeleteFunc(tr.latencies, func(d time.Duration) bool { return d == commitTime }); len(waited) != 2 {
			t.Errorf("these calls have waited: %v", waited)
		}
	})
}

func TestEvenlySpacedCallsShareEntries(t *testing.T) {
	withTraffic(t, func(tr *traffic) {
		for range 100 {
			time.Sleep(20 * time.Millisecond)
			tr.calls.Go(func() { tr.put(30) })
		}
		if tr.calls.Wait(); len(tr.log()) > 52 {
			t.Error("the calls do not share entries")
		}
	})
}

func TestWaitingCallersKeepTheirRate(t *testing.T) {
	for _, callers := range []int{2, 3, 8} {
		withTraffic(t, func(tr *traffic) {
			const calls, pause = 1000, 200 * time.Microsecond
			began := time.Now()
			for i := range callers {
				tr.calls.Go(func() {
					for range calls {
						time.Sleep(pause * time.Duration(1+i) / time.Duration(callers))
						tr.put(30)
					}
				})
			}
			tr.calls.Wait()
			// Without lingering, a call waits for one entry in flight, and then for its own.
			if took, without := time.Since(began), calls*2*commitTime; took > without*21/20 {
				t.Errorf("%d callers took %v, and would take %v without lingering", callers, took, without)
			}
		})
	}
}

func TestSinglePutsAndCommandsEndTheLingering(t *testing.T) {
	for name, urgent := range map[string]func(*traffic){
		"a single put": func(tr *traffic) { tr.put(1) },
		"a command":    func(tr *traffic) { _, _ = tr.c.Do(tr.Context(), shardlog.Trim{}) },
	} {
		withTraffic(t, func(tr *traffic) {
			for range 2 {
				tr.calls.Go(func() { tr.put(30) })
			}
			tr.calls.Wait()
			time.Sleep(time.Second)
			tr.log()
			tr.calls.Go(func() { tr.put(30) })
			if time.Sleep(maxLinger / 3); len(tr.log()) > 0 {
				t.Fatal("the wide call does not linger")
			}
			began := time.Now()
			if urgent(tr); time.Since(began) > 2*commitTime {
				t.Errorf("%s took %v", name, time.Since(began))
			}
			tr.calls.Wait()
		})
	}
}
