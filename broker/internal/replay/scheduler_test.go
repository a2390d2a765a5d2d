package replay

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func begin(t *testing.T, s *Scheduler, p Priority) *Call {
	t.Helper()
	c, err := s.Begin(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPromptCallsPassWaitingReplays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewScheduler()
		var last *Call
		for range maxCalls {
			last = begin(t, s, Bulk)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if _, err := s.Begin(ctx, Bulk); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("a call beyond the limit: %v", err)
		}
		if _, err := s.Begin(ctx, Prompt); err != nil {
			t.Fatalf("a prompt call had to wait: %v", err)
		}
		last.End(nil)
		if _, err := s.Begin(ctx, Bulk); err != nil {
			t.Fatalf("a call had to wait for a free slot: %v", err)
		}
	})
}

func TestPacing(t *testing.T) {
	const calls, busy, bytes = 400, time.Millisecond, 1 << 20
	paced := time.Duration(float64(calls*busy) / pacedShare / float64(runtime.GOMAXPROCS(0)))
	for name, c := range map[string]struct {
		written int // per call
		want    time.Duration
	}{
		"no writes":             {0, 0},
		"few writes":            {1, paced},
		"twice the write rate":  {bytes / 2, 0},
		"four times, half free": {bytes / 4, paced / 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, begun := NewScheduler(), time.Now()
			for range calls {
				if c.written > 0 {
					s.Wrote(c.written)
				}
				if err := s.pace(t.Context()); err != nil {
					t.Fatal(err)
				}
				s.charge(busy, bytes)
			}
			if got := time.Since(begun); got > c.want || got < c.want*9/10-time.Millisecond {
				t.Errorf("%s: the calls waited %v, want about %v", name, got, c.want)
			}
		})
	}
}

func TestCanceledCallReleasesItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewScheduler()
		s.Wrote(1)
		s.started, s.cost = time.Now(), maxCost
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := s.Begin(ctx, Bulk); !errors.Is(err, context.Canceled) || len(s.slots[Bulk])+len(s.turn) > 0 {
			t.Errorf("%v, with %d slots and %d turns held", err, len(s.slots[Bulk]), len(s.turn))
		}
	})
}

func TestNewReadersAreSpacedOnlyBesideWrites(t *testing.T) {
	const extra = 20
	spaced := extra * (readerInterval / time.Duration(runtime.GOMAXPROCS(0)))
	synctest.Test(t, func(t *testing.T) {
		s := NewScheduler()
		for _, want := range []time.Duration{0, spaced} {
			begun := time.Now()
			for range 1 + readerBurst + extra {
				if err := s.AdmitReader(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if got := time.Since(begun); got != want {
				t.Errorf("the readers waited %v, want %v", got, want)
			}
			s.Wrote(1)
		}
	})
}

func TestReadAheadRestsOnlyBesideWritesAndBeyondItsCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewScheduler()
		expect := func(when string, want time.Duration) {
			t.Helper()
			if got := s.restAfter(time.Millisecond, writingStep); got != want {
				t.Errorf("%s: rests for %v, want %v", when, got, want)
			}
		}
		expect("idle", 0)
		s.Wrote(writingStep)
		for range creditPerByte {
			expect("with credit", 0)
		}
		expect("without credit", 3*time.Millisecond)
		time.Sleep(writesLinger)
		expect("idle again", 0)
	})
}

func TestSmallDiskReadsOfAllCallsShareOneRateBesideWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewScheduler()
		idle := s.restAfterMisses(Bulk, 16)
		s.Wrote(1)
		first, second, tail := s.restAfterMisses(Bulk, 16), s.restAfterMisses(Bulk, 16), s.restAfterMisses(Prompt, 16)
		if idle != 0 || first == 0 || second != 2*first || tail != 0 {
			t.Errorf("rests: idle %v, first %v, second %v, near the tail %v", idle, first, second, tail)
		}
	})
}
