package testenv

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, notYet := time.Now(), errors.New("not yet")
		afterASecond := func() error {
			if time.Since(began) < time.Second {
				return notYet
			}
			return nil
		}
		short, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if err := Poll(short, afterASecond); !errors.Is(err, notYet) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the last error and the deadline", err)
		}
		if err := Poll(t.Context(), afterASecond); err != nil || time.Since(began) > time.Second+longestPause {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestParseSeed(t *testing.T) {
	for text, want := range map[string]uint64{"": defaultSeed, "42": 42, "0": 0, "-1": 0, "many": 0} {
		if got, err := parseSeed(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
	first, _ := parseSeed("random")
	if second, _ := parseSeed("random"); first == second {
		t.Errorf("two random seeds are both %d", first)
	}
}

func TestSeedDependsOnTheTest(t *testing.T) {
	outer := Seed(t)
	if again := Seed(t); again != outer {
		t.Errorf("one test got the seeds %d and %d", outer, again)
	}
	t.Run("inner", func(t *testing.T) {
		if Seed(t) == outer {
			t.Error("two tests got the same seed")
		}
	})
}
