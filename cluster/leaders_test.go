package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// A read that waits may do so for long before its leader goes: it finds the next one
// as a call does that has just come.
func TestTimeoutRestartsAfterLongWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bystander(t, answers{})
		b.leaders.set(1, "a")
		var asked []string
		err := b.WithLeader(t.Context(), 1, func(_ context.Context, node string) error {
			asked = append(asked, node)
			switch node {
			case "a":
				time.Sleep(time.Hour)
				time.AfterFunc(time.Second, func() { b.leaders.set(1, "b") })
				return ErrNoLeader
			default:
				return nil
			}
		})
		if err != nil || len(asked) != 2 {
			t.Errorf("%v after %q", err, asked)
		}
		begun := time.Now()
		err = b.WithLeader(t.Context(), 2, func(context.Context, string) error { return nil })
		if took := time.Since(begun); stream.CodeOf(err) != stream.CodeUnavailable || took > 2*defaultLeaderTimeout {
			t.Errorf("without a leader: %v after %v", err, took)
		}
	})
}

// A replica that is frozen does not keep others from telling who leads.
func TestFrozenReplicaIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bystander(t, answers{"b": "b", "c": "b"})
		begun := time.Now()
		if got := b.askReplicas(t.Context(), 1, []string{"a", "b", "c"}); got != "b" || time.Since(begun) != 0 {
			t.Errorf("%q after %v", got, time.Since(begun))
		}
	})
}

// The reign of a leader elsewhere has ended when others name the same other node
// twice: they may lag behind, or be cut off.
func TestRemoteTenure(t *testing.T) {
	for _, c := range []struct {
		name  string
		named []string
		ends  bool
	}{
		{"nobody answers", []string{"", "", ""}, false},
		{"it leads", []string{"a", "a", "a"}, false},
		{"another was named once", []string{"b", "a", "b", "", "b", "c"}, false},
		{"another leads", []string{"a", "b", "b"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := bystander(t, answers{})
				first := newTenure(t.Context(), "a")
				defer first.end()
				g := &remoteGroup{tenure: first}
				next := ""
				for _, named := range c.named {
					next = b.remote.observe(b, g, "a", named)
				}
				synctest.Wait()
				if ended := first.ctx.Err() != nil; ended != c.ends || ended != (next == "b") {
					t.Errorf("it has ended: %v, and then %q leads", ended, next)
				}
			})
		})
	}
}

// Replicas elsewhere are asked as long as something waits, and no longer.
func TestPollingOfRemoteTenuresEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bystander(t, answers{})
		watched := func() int {
			b.remote.mu.Lock()
			defer b.remote.mu.Unlock()
			return len(b.remote.groups)
		}
		ctx, cancel := b.remote.while(t.Context(), b, 1, "a")
		time.Sleep(time.Minute)
		if watched() != 1 || ctx.Err() != nil {
			t.Error("what waits is not watched")
		}
		cancel()
		cancel()
		time.Sleep(2 * remotePollInterval)
		if watched() != 0 {
			t.Error("it is watched though nothing waits")
		}
	})
}
