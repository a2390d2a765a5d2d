package runner

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

// commitDelay is how long a change without output waits for others. Nobody has seen its effects,
// so after a crash its records are simply processed again.
const commitDelay = time.Second

// committer commits changes while the engine continues. Those that arrive during a commit are
// merged into the next one. When that is full, the engine waits, which is the back-pressure.
type committer struct {
	session *session
	lease   *checkpoint.Lease
	queued  map[string]wake.Signal      // wakes the sender of each function output
	backlog map[checkpoint.Target]int64 // an upper bound on the undelivered bytes

	added, advanced wake.Signal

	mu        sync.Mutex
	next      *pendingChange
	busy      bool // a commit is in progress
	committed source.Cursor
}

type pendingChange struct {
	checkpoint.Change
	output       load
	journalBytes int
	due          time.Time // zero means at once
}

func newCommitter(s *session, lease *checkpoint.Lease) *committer {
	lease.OnRetry = func(err error) { s.meter.report("checkpoint", err) }
	return &committer{
		session: s, lease: lease, queued: map[string]wake.Signal{}, backlog: map[checkpoint.Target]int64{},
		added: wake.New(), advanced: wake.New(), committed: lease.Progress().Cursor,
	}
}

// add waits until the next commit has room for a change with that much output.
func (c *committer) add(change checkpoint.Change, output load) error {
	limit := 2 * c.session.bufferBytes
	return c.await(func() bool {
		if c.next == nil {
			c.next = &pendingChange{due: time.Now().Add(commitDelay)}
		}
		p := c.next
		sum := load{p.output.records + output.records, p.output.bytes + output.bytes}
		if sum.records > checkpoint.MaxRecords || sum.bytes > checkpoint.MaxRecordBytes || p.output.bytes+p.journalBytes > limit {
			p.due = time.Time{}
			return false
		}
		p.Merge(change)
		if p.output, p.journalBytes = sum, p.journalBytes+len(change.Log); change.Snapshot {
			p.journalBytes = 0
		}
		if sum.records > 0 || p.journalBytes > limit/2 {
			p.due = time.Time{}
		}
		return true
	})
}

// flush waits until all changes are committed.
func (c *committer) flush() error {
	return c.await(func() bool {
		if c.next != nil {
			c.next.due = time.Time{}
		}
		return c.next == nil && !c.busy
	})
}

// await calls try under the lock until it succeeds. Only the engine's goroutine may call it.
func (c *committer) await(try func() bool) error {
	locked := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return try()
	}
	for ctx := c.session.ctx; ctx.Err() == nil; {
		done := locked()
		if c.added.Notify(); done {
			return nil
		}
		select {
		case <-c.advanced:
		case <-ctx.Done():
		}
	}
	return context.Cause(c.session.ctx)
}

func (c *committer) cursor() source.Cursor {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.committed
}

func (c *committer) run() error {
	for ctx := c.session.ctx; ctx.Err() == nil; {
		p, due := c.take()
		if p == nil {
			select {
			case <-c.added:
			case <-due:
			case <-ctx.Done():
			}
			continue
		}
		c.advanced.Notify()
		if err := c.commit(ctx, p.Change); err != nil {
			return err
		}
		c.mu.Lock()
		c.busy, c.committed = false, p.Progress.Cursor
		c.mu.Unlock()
		c.advanced.Notify()
	}
	return nil
}

// take returns the next change if it is due, and otherwise a channel that says when it will be.
func (c *committer) take() (p *pendingChange, due <-chan time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		return nil, nil
	}
	if wait := time.Until(c.next.due); wait > 0 {
		return nil, time.After(wait)
	}
	p, c.next, c.busy = c.next, nil, true
	return p, nil
}

func (c *committer) commit(ctx context.Context, change checkpoint.Change) error {
	// A commit can wait long after the engine has caught up. This change and the next stay in memory until it ends.
	c.session.holdBuffers()
	defer c.session.releaseBuffers()
	for _, o := range change.Output {
		if err := c.awaitRoom(ctx, o.Target); err != nil {
			return err
		}
	}
	if err := c.lease.Commit(ctx, change); stream.CodeOf(err) == stream.CodeValidation {
		return failure{fmt.Errorf("cannot store the checkpoint: %w", err)}
	} else if err != nil {
		return err
	}
	c.session.meter.committed()
	for _, o := range change.Output {
		var bytes int
		for _, r := range o.Records {
			bytes += r.Size() + recordOverhead
		}
		c.backlog[o.Target] += int64(bytes)
		c.queued[o.Target.Queue].Notify()
	}
	return nil
}

// awaitRoom waits until a target's backlog is below the limit.
func (c *committer) awaitRoom(ctx context.Context, t checkpoint.Target) error {
	const subject, reportAfter = "back-pressure", time.Second
	s, limit := c.session, c.session.runner.cfg.BacklogBytes
	if bytes, known := c.backlog[t]; known && bytes < limit {
		return nil
	}
	defer s.meter.report(subject, nil)
	for began := time.Now(); ; {
		bytes, _, err := checkpoint.Backlog(ctx, s.runner.cfg.KV, s.app.ID, t)
		if err == nil && bytes < limit {
			c.backlog[t] = bytes
			return nil
		}
		waited := time.Since(began)
		if err == nil && waited > reportAfter {
			s.meter.report(subject, fmt.Errorf("the input is paused, because %d bytes of output wait for a slow or failing destination", bytes))
		}
		if !retry.Sleep(ctx, min(settlePause+waited/4, time.Second)) {
			return ctx.Err()
		}
	}
}
