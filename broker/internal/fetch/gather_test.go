package fetch

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFrequentPollsAfterARestStartTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g gathering
		if g.join(time.Second) != nil {
			t.Fatal("a poll waits although no other has come")
		}
		began, start := time.Now(), g.join(time.Minute)
		time.Sleep(5 * time.Millisecond)
		if start == nil || g.join(time.Second) != start {
			t.Fatal("two polls do not start together")
		}
		if g.join(200*time.Millisecond) != nil || g.join(time.Millisecond) != nil || g.join(-time.Hour) != nil {
			t.Error("a poll waits for longer than its rest allows")
		}
		if <-start; time.Since(began) != maxGather {
			t.Errorf("the polls have waited for %v", time.Since(began))
		}
		if time.Sleep(maxGather); g.join(time.Second) != nil {
			t.Error("a rare poll waits")
		}
	})
}
