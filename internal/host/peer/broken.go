package peer

import (
	"cmp"
	"slices"
	"time"
)

// BrokenLink is a link to a node that is running, but that this node cannot call directly.
type BrokenLink struct {
	From, To string
	Addr     string // of To
	Via      string // the relay, or ""
	Cause    string
}

// String describes the link and what happens to its calls.
func (l BrokenLink) String() string {
	text := describeLink(l.From, l.To, l.Addr) + " (" + l.Cause + ")"
	if l.Via == "" {
		return text + ", and no other node can relay its calls"
	}
	return text + ", so its calls go through node " + l.Via
}

// Broken returns the links that have been broken for some seconds, sorted by target. A node that shows no
// sign of life is omitted: it may simply be down.
func (p *Peers) Broken() []BrokenLink {
	p.mu.Lock()
	defer p.mu.Unlock()
	var broken []BrokenLink
	for node, l := range p.links {
		if l.brokenAt.IsZero() || l.aliveFrom.IsZero() || l.aliveUntil.Sub(l.aliveFrom) < alarmAfter || time.Since(l.checkedAt) > time.Minute {
			continue // the last condition omits a node that is no longer a member
		}
		b := BrokenLink{From: p.cfg.Node, To: node, Addr: l.direct.addr, Cause: l.cause}
		if l.relayed != nil {
			b.Via = l.relayed.via
		}
		broken = append(broken, b)
	}
	slices.SortFunc(broken, func(a, b BrokenLink) int { return cmp.Compare(a.To, b.To) })
	return broken
}

// Calling reports whether a node has a stream open to this one, which a process that has exited has not.
func (p *Peers) Calling(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.links[node]
	return l != nil && l.streamsIn.Load() > 0
}
