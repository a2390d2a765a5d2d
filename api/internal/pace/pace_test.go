package pace

import (
	"testing"
	"time"
)

// A small burst is not delayed. With many subscriptions, each waits at most one turn per subscription.
func TestPace(t *testing.T) {
	now := time.Unix(1e9, 0)
	p := New(now, 64)
	now = now.Add(time.Hour)
	for i := range 99 {
		if due := p.Next(now); due.After(now) {
			t.Fatalf("message %d after a pause waits for %v", i, due.Sub(now))
		}
	}
	const subscribers = 1000
	due := make([]time.Time, subscribers)
	sent := 0
	for end := now.Add(time.Second); now.Before(end); now = now.Add(turn / 2) {
		for i, at := range due {
			if !at.After(now) {
				due[i] = p.Next(now)
				sent++
				if wait := due[i].Sub(now); wait > (subscribers+1)*turn {
					t.Fatalf("a subscriber waits for %v", wait)
				}
			}
		}
	}
	if most := int((time.Second + savedTurns) / turn); sent < most*9/10 || sent > most+subscribers {
		t.Fatalf("%d messages in a second, want about %d", sent, most)
	}
}

// send has 200 subscriptions send whenever they have records and are due, for a second. Records arrive for all
// of them at once, at the given interval. It returns the number of messages and the longest wait.
func send(p *Pace, start time.Time, every time.Duration) (sent int, longest time.Duration) {
	const step = 100 * time.Microsecond
	var due, waiting [200]time.Time
	for at := time.Duration(0); at < time.Second; at += step {
		now := start.Add(at)
		for i := range due {
			if at%every == 0 && waiting[i].IsZero() {
				waiting[i] = now
			}
			if !waiting[i].IsZero() && !due[i].After(now) {
				sent, longest = sent+1, max(longest, now.Sub(waiting[i]))
				due[i], waiting[i] = p.Next(now), time.Time{}
			}
		}
	}
	return sent, longest
}

func TestOnlyABusyNodeSendsOnTicks(t *testing.T) {
	now := time.Unix(1e9, 0)
	p := New(now, 2)
	const light = 40 * time.Millisecond // 5,000 messages per second
	if sent, longest := send(p, now, light); sent != 5000 || longest != 0 {
		t.Errorf("at a light load, %d messages were sent and one waited for %v", sent, longest)
	}
	now = now.Add(time.Second)
	const savedUp = 2 * busyRate / int(time.Second/busyWindow)
	if sent, longest := send(p, now, time.Millisecond); sent > savedUp+200*int(time.Second/Tick+1) || longest > Tick {
		t.Errorf("at a heavy load, %d messages were sent and one waited for %v", sent, longest)
	}
	now = now.Add(time.Second + busyWindow)
	if _, longest := send(p, now, light); longest != 0 {
		t.Errorf("after the heavy load, a message waited for %v", longest)
	}
}
