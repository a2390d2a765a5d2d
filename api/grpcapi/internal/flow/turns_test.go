package flow

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestStalledReadsLoseTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, begun := NewTurns(), time.Now()
		var stalled []func()
		for range maxTurns {
			end, _ := turns.Take(t.Context())
			stalled = append(stalled, end)
		}
		brief, cancel := context.WithTimeout(t.Context(), turnLength/2)
		defer cancel()
		if _, err := turns.Take(brief); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("with all turns taken: %v", err)
		}
		end, err := turns.Take(t.Context())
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
