package flow

import (
	"testing"
	"time"
)

// A few subscriptions never wait. Of many, each waits for its turn, and none for longer
// than that of all.
func TestPace(t *testing.T) {
	now := time.Unix(1e9, 0)
	p := NewPace(now)
	now = now.Add(time.Hour)
	for i := range 99 {
		if due := p.Next(now); due.After(now) {
			t.Fatalf("message %d after a pause waits for %v", i, due.Sub(now))
		}
	}
	const subscribers = 1000
	due := make([]time.Time, subscribers)
	sent := 0
	for end := now.Add(time.Second); now.Before(end); now = now.Add(pushEvery / 2) {
		for i, at := range due {
			if !at.After(now) {
				due[i] = p.Next(now)
				sent++
				if wait := due[i].Sub(now); wait > (subscribers+1)*pushEvery {
					t.Fatalf("a subscriber waits for %v", wait)
				}
			}
		}
	}
	if most := int((time.Second + pushAhead) / pushEvery); sent < most*9/10 || sent > most+subscribers {
		t.Fatalf("%d messages in a second, want about %d", sent, most)
	}
}
