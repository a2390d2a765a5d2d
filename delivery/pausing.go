package delivery

import (
	"context"
	"time"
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
// workers and leaves the consumer group. A batch that is interrupted keeps its checkpointed
// range, so it is finished under the same name after the pause.
func (p *pipeline) checkPause(ctx context.Context) bool {
	s := p.stream.Load()
	before, reason := p.pausedFor(), p.engine.cfg.Paused(s.ID)
	if reason == before {
		return reason != ""
	}
	if before == "" {
		p.leave(ctx)
	}
	p.mu.Lock()
	p.paused = reason
	p.mu.Unlock()
	if reason == "" {
		p.engine.cfg.Logger.Info("delivery resumed", "stream", s.Name)
		return false
	}
	p.engine.cfg.Logger.Warn("delivery is paused", "stream", s.Name, "reason", reason)
	return true
}
