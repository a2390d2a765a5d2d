package memory

import "time"

const (
	// refusalGap ends a series of refusals. It is longer than the pause between a client's retries.
	refusalGap = 30 * time.Second
	// sustained is the length of a series that is more than a burst.
	sustained = time.Minute
)

// refusals is a share's latest series of requests that were rejected or timed out.
type refusals struct{ first, last time.Time }

func (r *refusals) add() {
	now := time.Now()
	if now.Sub(r.last) > refusalGap {
		r.first = now
	}
	r.last = now
}

// Refusing returns the names of the shares that keep refusing the producers or consumers of streams.
func (p *Plan) Refusing() (names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.shares {
		if r := s.refusals; s.use.ofStreams() && r.last.Sub(r.first) >= sustained && time.Since(r.last) <= refusalGap {
			names = append(names, s.name)
		}
	}
	return names
}
