package flow

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
)

func TestStalledReadsLoseTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, begun := NewTurns(), time.Now()
		var stalled []func()
		for range maxTurns {
			end, _ := turns.take(t.Context())
			stalled = append(stalled, end)
		}
		brief, cancel := context.WithTimeout(t.Context(), turnLength/2)
		defer cancel()
		if _, err := turns.take(brief); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("with all turns taken: %v", err)
		}
		end, err := turns.take(t.Context())
		if err != nil || time.Since(begun) != turnLength {
			t.Fatalf("got a turn after %v, want %v; error %v", time.Since(begun), turnLength, err)
		}
		synctest.Wait()
		for _, late := range stalled {
			late()
		}
		if len(turns) != 1 {
			t.Fatalf("%d turns are taken after the stalled reads have ended, want 1", len(turns))
		}
		if end(); len(turns) != 0 {
			t.Fatal("the turn was not released")
		}
	})
}

func TestReadsAreEnlargedOnlyWhileHalfOfTheShareIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fair, half = 32 << 10, 16 << 20
		turns, share := NewTurns(), memory.NewShare(2*half)
		expect := func(when string, oldest time.Duration, want int, within time.Duration) {
			t.Helper()
			begun := time.Now()
			got, end, err := turns.Enlarge(t.Context(), fair, share, func() time.Duration { return oldest })
			if err != nil || got != want || time.Since(begun) > within {
				t.Fatalf("%s: %d bytes after %v, want %d within %v; error %v", when, got, time.Since(begun), want, within, err)
			}
			end()
		}
		expect("with free memory", 0, TurnBytes, 0)
		share.Add(half)
		expect("beside stalled subscribers", stalledAfter, fair, 0)
		expect("while messages wait", 0, fair, 2*drainWait)
		time.AfterFunc(drainWait/2, func() { share.Release(half) })
		expect("while messages are sent", 0, TurnBytes, drainWait)
	})
}
