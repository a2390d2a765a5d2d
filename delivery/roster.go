package delivery

import "context"

// Roster chooses the nodes that join the consumer group of each delivery stream.
type Roster interface {
	// Run offers this node for work until ctx ends. It calls changed when results of Chosen may have changed.
	Run(ctx context.Context, changed func())
	// Chosen reports whether this node should be a member of a stream's consumer group. It must not block.
	Chosen(stream, group string) bool
}

func (e *Engine) reviewAll() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pipelines {
		p.review()
	}
}

// review wakes the pipeline if it has to join or leave its group. The caller holds the engine's lock.
func (p *pipeline) review() {
	s, cfg := p.stream.Load(), &p.engine.cfg
	chosen := cfg.Roster == nil || cfg.Roster.Chosen(s.From, s.group())
	if p.chosen.Swap(chosen) != chosen || cfg.Paused(s.ID) != p.pausedFor() {
		p.member.Hurry()
	}
}

// needed reports whether this node belongs in the consumer group. It does while it retries dead-lettered
// records, because a pause waits for an unreachable node only if that is a member.
func (p *pipeline) needed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.chosen.Load() || len(p.retries) > 0
}
