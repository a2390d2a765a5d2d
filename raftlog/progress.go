package raftlog

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/lib/planted"
)

// progress is how the followers answer this node while it leads.
type progress struct {
	mu    sync.Mutex
	peers map[string]peer

	requests atomic.Uint64 // numbers the AppendEntries requests, before they are sent
}

type peer struct {
	match    uint64 // the entry up to which its log was known to be the leader's
	answers  uint64 // to messages about entries
	again    uint64 // it may be handed the lead after so many answers
	accepted uint64 // the latest request that it has accepted
}

// answered notes that a follower has taken entries up to an index.
func (p *progress) answered(node string, match uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peers[node]
	s.match = match
	s.answers++
	p.set(node, s)
}

func (p *progress) set(node string, s peer) {
	if p.peers == nil {
		p.peers = map[string]peer{}
	}
	p.peers[node] = s
}

// answersAfterFailure is after how many answers the lead may be offered to a node
// that did not take it. The library leaves a request behind for the goroutine that
// sends to the node. If that is busy still when the next is made, and the lead is
// lost meanwhile, the group refuses entries whenever it leads again, for ever. With
// each message the request has an even chance to be taken.
const answersAfterFailure = 16

// heir tells to whom the lead may be offered: to node, or if that is "" to the one of
// the candidates that is the furthest.
func (p *progress) heir(node string, candidates []string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if node != "" {
		candidates = []string{node}
	}
	best := ""
	for _, c := range candidates {
		if s := p.peers[c]; (s.answers >= s.again || planted.On(planted.EagerTransfer)) && (best == "" || s.match > p.peers[best].match) {
			best = c
		}
	}
	if best == "" {
		return "", fmt.Errorf("no recent response from any of %q", candidates)
	}
	return best, nil
}

// declined notes that a node did not take the lead.
func (p *progress) declined(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peers[node]
	s.again = s.answers + answersAfterFailure
	p.set(node, s)
}

// awaitsAnswers reports whether a node must respond more often before it is offered leadership again.
func (p *progress) awaitsAnswers(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.peers[node].answers < p.peers[node].again
}

// least is the entry up to which all of these have the log, 0 if one has not told.
func (p *progress) least(nodes []string) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	least := uint64(math.MaxUint64)
	for _, n := range nodes {
		least = min(least, p.peers[n].match)
	}
	return least
}

// Followed is the entry up to which every other member has the log, as far as this node has
// heard while it led, and the latest that is applied here.
func (g *Group) Followed() (all, here uint64) {
	here = g.Applied()
	var others []string
	for _, m := range g.Members() {
		if m.Node != string(g.host.cfg.NodeID) {
			others = append(others, m.Node)
		}
	}
	if len(others) == 0 {
		return here, here
	}
	return min(here, g.transport.peers.least(others)), here
}
