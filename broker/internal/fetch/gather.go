package fetch

import (
	"context"
	"sync"
	"time"
)

// Asking the leader costs a forwarded poll about a third of its CPU time, and polls that start together share
// that cost. A reader that rests between its polls loses nothing by a short wait, because it then gets newer
// records. One that polls without a rest never waits.
const (
	maxGather   = 30 * time.Millisecond
	restPerWait = 16 // a poll may wait for this fraction of its reader's rest
	minGather   = 4 * time.Millisecond
)

// gathering makes polls start together. It is safe for concurrent use.
type gathering struct {
	mu    sync.Mutex
	last  time.Time     // when the previous poll came
	due   time.Time     // when start is closed
	start chan struct{} // nil if no poll waits
}

// join returns a channel that is closed when the poll should start, or nil if it should start now.
func (g *gathering) join(rested time.Duration) <-chan struct{} {
	allowed := min(rested/restPerWait, maxGather)
	if allowed < minGather {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	frequent := now.Sub(g.last) < allowed
	switch g.last = now; {
	case g.start != nil && g.due.Sub(now) <= allowed:
		return g.start
	case g.start != nil || !frequent:
		return nil
	}
	g.start, g.due = make(chan struct{}), now.Add(allowed)
	time.AfterFunc(allowed, g.release)
	return g.start
}

func (g *gathering) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.start)
	g.start = nil
}

// GatherPoll implements broker.Broker.GatherPoll, which documents it.
func (svc *Service) GatherPoll(ctx context.Context, token string) {
	nowMs := svc.cluster.NowMs()
	it, err := svc.openToken(token, nowMs)
	if err != nil {
		return // the read reports it
	}
	if start := svc.gathering.join(time.Duration(nowMs-it.IssuedMs) * time.Millisecond); start != nil {
		select {
		case <-start:
		case <-ctx.Done():
		}
	}
}
