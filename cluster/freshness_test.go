package cluster

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A node that learns nothing new knows less by the second, whoever it hears of.
func TestKnowledgeAges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		begun := time.Now()
		var known freshnessTracker
		age := func() time.Duration { return known.Age(time.Since(begun)) }
		if age() != math.MaxInt64 {
			t.Errorf("what was never learnt is %v old", age())
		}
		var cut atomic.Bool
		cut.Store(true)
		go refreshLoop(ctx, func(context.Context) error {
			asked := time.Since(begun)
			time.Sleep(time.Millisecond)
			if cut.Load() {
				return errors.New("no answer")
			}
			known.Confirm(asked)
			return nil
		})
		time.Sleep(time.Minute)
		if age() != math.MaxInt64 {
			t.Errorf("without answers it is %v old", age())
		}
		cut.Store(false)
		for range 100 {
			time.Sleep(time.Second + 10*time.Millisecond)
			if age() > refreshInterval+time.Second {
				t.Fatalf("with answers it is %v old", age())
			}
		}
		cut.Store(true)
		time.Sleep(time.Hour)
		if age() < time.Hour {
			t.Errorf("after an hour without answers it is %v old", age())
		}
		old := age()
		known.Confirm(time.Second) // an answer that was under way for long
		if age() != old {
			t.Errorf("an old answer makes it %v old instead of %v", age(), old)
		}
		cancel()
	})
}
