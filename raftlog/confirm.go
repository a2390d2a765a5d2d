package raftlog

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// eagerVerifications is how often ConfirmLeader verifies without a pause. The library also counts
// non-voters, so its verifications can keep succeeding at once while a voter is silent.
const eagerVerifications = 8

// ConfirmLeader is VerifyLeader that also holds across a pause of this process. The library counts
// any successful response towards a verification, even one to a request that was sent before it,
// and another leader may have been elected since that response was given. ConfirmLeader therefore
// verifies again until a quorum has accepted requests that were sent after the call.
func (g *Group) ConfirmLeader(ctx context.Context) error {
	leads, term := g.Leadership()
	if !leads {
		return ErrNotLeader
	}
	mark := g.transport.peers.requests.Load()
	for attempt := 1; ; attempt++ {
		if err := g.VerifyLeader(ctx); err != nil {
			return err
		}
		confirmed := g.transport.peers.quorumAfter(mark, g.host.cfg.NodeID, g.Members())
		if leads, now := g.Leadership(); !leads || now != term {
			return ErrNotLeader
		}
		if confirmed {
			return nil
		}
		if attempt >= eagerVerifications && !retry.Sleep(ctx, time.Millisecond) {
			return ctx.Err()
		}
	}
}

// accepted records that a follower has accepted the request with that number.
func (p *progress) accepted(node string, request uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peers[node]
	s.accepted = max(s.accepted, request)
	p.set(node, s)
}

// quorumAfter reports whether self and the followers that accepted a request after mark are a
// majority of the voters.
func (p *progress) quorumAfter(mark uint64, self string, members []Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	voters, confirmed := 0, 0
	for _, m := range members {
		if !m.Voter {
			continue
		}
		if voters++; m.Node == self || p.peers[m.Node].accepted > mark {
			confirmed++
		}
	}
	return confirmed > voters/2
}
