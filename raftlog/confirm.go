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
//
// For the metadata group, it also waits until this node has applied the read index; see ReadIndex.
func (g *Group) ConfirmLeader(ctx context.Context) error {
	index, err := g.ReadIndex(ctx)
	if err != nil || g.id != MetadataGroup {
		return err
	}
	for g.Applied() < index {
		if !retry.Sleep(ctx, time.Millisecond) {
			return ctx.Err()
		}
		if err := g.refusal(); err != nil {
			return err
		}
		if leads, _ := g.Leadership(); !leads {
			return ErrNotLeader
		}
	}
	return nil
}

// ReadIndex confirms leadership as ConfirmLeader does, and returns the index that a replica must apply
// before a linearizable read. It can be above Applied, because a follower can apply an entry, and show
// its effect to a client, before the leader does. ReadIndex does not wait for that entry, so a leader
// with a stalled store does not hold up reads on other nodes.
func (g *Group) ReadIndex(ctx context.Context) (uint64, error) {
	if err := g.confirm(ctx); err != nil {
		return 0, err
	}
	// The backlog lacks the entries from before a restart, but this term's barrier has applied them.
	unapplied := g.backlog.lastUnapplied() // before Applied, which covers an entry that is applied meanwhile
	return max(unapplied, g.Applied()), nil
}

func (g *Group) confirm(ctx context.Context) error {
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
