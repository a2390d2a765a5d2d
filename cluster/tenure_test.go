package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeGroup is a group whose leader a test names.
type fakeGroup struct {
	mu     sync.Mutex
	leader string
	change chan struct{}
}

func (t *fakeGroup) LeaderID() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leader
}

func (t *fakeGroup) Changed() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.change
}

func (t *fakeGroup) elect(node string) {
	t.mu.Lock()
	t.leader = node
	close(t.change)
	t.change = make(chan struct{})
	t.mu.Unlock()
	synctest.Wait()
}

// TestTenure: what was forwarded to a leader is not waited for when it has long been
// none, and is when it only was not heard of for a moment.
func TestTenure(t *testing.T) {
	for _, c := range []struct {
		name  string
		then  func(*fakeGroup)
		after time.Duration // when the context ends, 0: never
	}{
		{"it goes on", func(*fakeGroup) {}, 0},
		{"another leads", func(g *fakeGroup) { g.elect("b") }, deposedTimeout},
		{"nobody leads", func(g *fakeGroup) { g.elect("") }, leaderlessTimeout},
		{"candidates come and go", func(g *fakeGroup) {
			for range 9 {
				g.elect("")
				time.Sleep(leaderlessTimeout / 2)
			}
		}, leaderlessTimeout},
		{"it is back in time", func(g *fakeGroup) {
			g.elect("")
			time.Sleep(leaderlessTimeout / 2)
			g.elect("a")
		}, 0},
		{"another leads after a while", func(g *fakeGroup) {
			g.elect("")
			time.Sleep(leaderlessTimeout / 2)
			g.elect("b")
		}, leaderlessTimeout/2 + deposedTimeout},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &fakeGroup{leader: "a", change: make(chan struct{})}
				var r tenureTracker
				go r.follow(t.Context(), g)
				synctest.Wait()
				begun := time.Now()
				ctx, cancel := r.while(t.Context(), "a")
				defer cancel()
				var took time.Duration
				context.AfterFunc(ctx, func() { took = time.Since(begun) })
				c.then(g)
				time.Sleep(time.Minute)
				synctest.Wait()
				if took != c.after {
					t.Errorf("the context ended after %v, want %v", took, c.after)
				}
			})
		})
	}
}

// TestTenureOfAnotherNode: who seems to lead by other news than the replica's is waited
// for, but not for long.
func TestTenureOfAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &fakeGroup{leader: "a", change: make(chan struct{})}
		var r tenureTracker
		go r.follow(t.Context(), g)
		synctest.Wait()
		begun := time.Now()
		ctx, cancel := r.while(t.Context(), "b")
		defer cancel()
		<-ctx.Done()
		if took := time.Since(begun); took != leaderlessTimeout {
			t.Errorf("the context ended after %v", took)
		}
	})
}

func TestForwardedCallsOutliveTheReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r tenureTracker
		replica, closeReplica := context.WithCancel(t.Context())
		go r.follow(replica, &fakeGroup{leader: "a", change: make(chan struct{})})
		synctest.Wait()
		ctx, cancel := r.while(t.Context(), "a")
		defer cancel()
		begun := time.Now()
		closeReplica()
		<-ctx.Done()
		if took := time.Since(begun); took != leaderlessTimeout {
			t.Errorf("the call was canceled after %v, want %v", took, leaderlessTimeout)
		}
	})
}
