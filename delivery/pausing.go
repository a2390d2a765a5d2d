package delivery

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// pausedPoll is how often a paused pipeline checks whether it may resume. A change that
// Streams reports takes effect at once.
const pausedPoll = 5 * time.Second

// pausedFor returns the reason for which the pipeline last found itself paused, or "".
func (p *pipeline) pausedFor() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.paused
}

// checkPause reports whether the delivery stream is paused. When a pause begins, it stops the
// workers and leaves the consumer group. A batch that is interrupted keeps its
// checkpointed range, so it is finished under the same name after the pause.
func (p *pipeline) checkPause(ctx context.Context) bool {
	s := p.stream.Load()
	before, reason := p.refreshPause(s.ID)
	if reason == before {
		return reason != ""
	}
	if before == "" {
		p.stopWriting()
		_ = p.stopRetries(ctx) // first, because a node that has left counts as stopped; it fails only at shutdown
		p.leave(ctx)
		p.mu.Lock()
		p.paused = reason
		p.mu.Unlock()
	}
	if reason == "" {
		p.engine.cfg.Logger.Info("delivery resumed", "stream", s.Name)
		return false
	}
	p.engine.cfg.Logger.Warn("delivery is paused", "stream", s.Name, "reason", reason)
	return true
}

// stoppedPoll is how often AwaitPause checks the pipeline.
const stoppedPoll = 10 * time.Millisecond

// refreshPause returns the reason that the pipeline has stopped for, and the current one.
func (p *pipeline) refreshPause(id uint64) (before, reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, reason = p.paused, p.engine.cfg.Paused(id)
	if before != "" {
		p.paused = reason // under the same lock, or AwaitPause could rely on a pause that has ended
	}
	return before, reason
}

// AwaitPause returns once this node writes nothing more for the delivery stream with that ID, or
// Config.Paused no longer reports a pause. It fails only if ctx ends first.
func (e *Engine) AwaitPause(ctx context.Context, id uint64) error {
	e.mu.Lock()
	p := e.pipelines[id]
	e.mu.Unlock()
	if p == nil {
		return nil // a new pipeline checks for a pause first
	}
	for p.pausedFor() == "" && e.cfg.Paused(id) != "" {
		p.member.Hurry()
		if err := retry.Wait(ctx, stoppedPoll); err != nil {
			return err
		}
	}
	return p.stopRetries(ctx)
}

// beginRetry registers a retry of dead-lettered records, so that a pause can stop it. The retry must
// use the returned context, and call end when it has stopped writing.
func (p *pipeline) beginRetry(ctx context.Context) (_ context.Context, end func(), _ error) {
	s := p.stream.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	if reason := p.engine.cfg.Paused(s.ID); reason != "" {
		return nil, nil, errPaused(s, reason)
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	if p.retries == nil {
		p.retries = map[chan struct{}]context.CancelFunc{}
	}
	p.retries[ended] = cancel
	p.member.Hurry() // see needed
	return ctx, func() {
		cancel()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.retries, ended)
		close(ended)
	}, nil
}

// mayRetry returns an error unless the delivery stream is known not to be paused. A retry of dead-lettered records
// holds no lease, so it asks before each attempt.
func (e *Engine) mayRetry(ctx context.Context, s *Stream) error {
	if err := e.cfg.ReadBarrier(ctx); err != nil {
		return fmt.Errorf("check for a pause: %w", err)
	}
	if reason := e.cfg.Paused(s.ID); reason != "" {
		return errPaused(s, reason)
	}
	return nil
}

func errPaused(s *Stream, reason string) error {
	return stream.Errorf(stream.CodeInUse, "delivery stream %s is paused: %s", s.Name, reason)
}

// stopRetries cancels the retries in progress if the delivery stream is paused, and waits for them. They
// can be repeated after the pause.
func (p *pipeline) stopRetries(ctx context.Context) error {
	if p.engine.cfg.Paused(p.stream.Load().ID) == "" {
		return nil
	}
	p.mu.Lock()
	retries := maps.Clone(p.retries)
	p.mu.Unlock()
	for _, cancel := range retries {
		cancel()
	}
	for ended := range retries {
		select {
		case <-ended:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
