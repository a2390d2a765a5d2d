package cluster

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/host/leaderwait"
)

const (
	// defaultLeaderTimeout outlasts an election. Followers notice a silent leader within three heartbeat
	// timeouts (3.6 s), a hung disk silences it only after 1.2 s, and a split vote costs another 2.4 s.
	// It is below the 10 s after which the gRPC API gives up on a put.
	defaultLeaderTimeout = 8 * time.Second
	// transferWait is how long every call may wait for a leader. It covers a leadership transfer.
	transferWait = 2 * time.Second
	// maxElectionWaiters bounds the calls on one node that wait for longer than that.
	maxElectionWaiters = 4096
	// deadlineMargin is the time that a waiting call leaves for its error to reach the caller, who would
	// otherwise see a timeout and not know that the call had no effect. A call with a close deadline
	// leaves a tenth of its time instead.
	deadlineMargin = 250 * time.Millisecond

	// RetryInterval is the pause between attempts to reach a leader.
	RetryInterval = 15 * time.Millisecond
	// electionRetryInterval replaces it after transferWait, when many calls may be waiting.
	electionRetryInterval = 50 * time.Millisecond
)

// Retry paces the attempts of an operation that failed for lack of a leader. Every operation may wait
// for a leadership transfer. It waits longer, up to LeaderTimeout, unless too many others do, its
// context is leaderwait.Brief, or the node is about to stop. It always ends before the context's deadline.
type Retry struct{ state *retryState }

type retryState struct {
	ctx      context.Context
	c        *Cluster
	begun    time.Time
	atLeast  time.Duration // granted without conditions
	interval time.Duration // the pause until then
	counted  bool          // in Cluster.electionWaiters
}

// NewRetry starts the timeout of a Retry. The caller must call Stop.
func (c *Cluster) NewRetry(ctx context.Context) Retry { return c.newRetry(ctx, transferWait) }

func (c *Cluster) newRetry(ctx context.Context, atLeast time.Duration) Retry {
	return Retry{&retryState{ctx: ctx, c: c, begun: time.Now(), atLeast: atLeast, interval: RetryInterval}}
}

// Wait pauses briefly and reports whether to try again.
func (p Retry) Wait() bool { return p.WaitIf(func() bool { return true }) }

// WaitIf is Wait with a further condition for waiting longer than a leadership transfer takes. Callers
// use it to fail sooner during an Outage.
func (p Retry) WaitIf(worthwhile func() bool) bool {
	r, pause := p.state, p.state.interval
	switch waited := time.Since(r.begun); {
	case waited >= r.c.cfg.LeaderTimeout || r.nearDeadline():
		return false
	case waited >= r.atLeast:
		if !r.mayAwaitElection() || !worthwhile() {
			return false
		}
		pause = electionRetryInterval
	}
	wait := time.NewTimer(pause)
	defer wait.Stop()
	select {
	case <-wait.C:
		return true
	case <-r.ctx.Done():
		return false
	case <-r.c.ctx.Done():
		return false
	}
}

func (r *retryState) nearDeadline() bool {
	deadline, ok := r.ctx.Deadline()
	return ok && time.Until(deadline) < min(deadlineMargin, deadline.Sub(r.begun)/10+r.interval)
}

func (r *retryState) mayAwaitElection() bool {
	if leaderwait.IsBrief(r.ctx) {
		return false
	}
	if at := r.c.steppedDown.Load(); at != nil && time.Since(*at) < r.c.cfg.LeaderTimeout {
		return false
	}
	if r.counted {
		return true
	}
	r.counted = true
	return r.c.electionWaiters.Add(1) <= maxElectionWaiters
}

// Stop ends a Retry. It may be called more than once.
func (p Retry) Stop() {
	if r := p.state; r != nil && r.counted {
		r.counted = false
		r.c.electionWaiters.Add(-1)
	}
}
