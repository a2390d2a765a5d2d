package ingest

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// This file keeps the retries of AWS SDKs from storing records twice; see docs/internals/design/streams.md#retries-of-aws-sdks.

// retryCounters count what this node has done as a leader.
type retryCounters struct{ avoided, unchecked atomic.Uint64 }

// RetryStats returns the state of the deduplication of SDK retries on this node.
func (svc *Service) RetryStats() invocation.Stats {
	bytes, forgottenMs := svc.groups.Attempts.Usage()
	s := invocation.Stats{Bytes: bytes, Avoided: svc.retries.avoided.Load(), Unchecked: svc.retries.unchecked.Load()}
	if svc.identifies() {
		s.Enabled, s.WindowMs = true, min(max(svc.cluster.NowMs()-forgottenMs, 0), attempts.WindowMs)
	}
	return s
}

// identifies reports whether this node looks at the headers of SDKs. Older nodes could not apply marks.
func (svc *Service) identifies() bool {
	return !svc.cfg.StoreRetries && svc.meta.Topology().Version >= metadata.VersionStrictAuth
}

// callOf returns the identity of a put's records, or nil if they are not from an SDK.
func (svc *Service) callOf(ctx context.Context, records []stream.PutRecord, forwarded bool) *invocation.Call {
	if forwarded {
		return invocation.CallFrom(ctx)
	}
	if a := invocation.AttemptFrom(ctx); a != nil && svc.identifies() {
		return newCall(a, records)
	}
	return nil
}

// groupClaim is a put's claim in a group that this node leads.
type groupClaim struct {
	group uint32
	claim *coalesce.Claim
}

// recall takes the records that are stored already out of the batches that this node leads, and claims the call in
// their groups for the rest. Groups are claimed in ascending order, so that two attempts cannot wait for each other.
func (p *put) recall(ctx context.Context, s *metadata.Stream) {
	groups := make([]*shardgroup.Group, 0, 8)
	for i := range p.batches {
		if g := p.batches[i].group; g != nil && !slices.Contains(groups, g) {
			groups = append(groups, g)
		}
	}
	slices.SortFunc(groups, func(a, b *shardgroup.Group) int { return int(a.ID) - int(b.ID) })
	for _, g := range groups {
		if p.recallIn(ctx, s, g) == nil {
			continue
		}
		for i := range p.batches {
			if b := &p.batches[i]; b.group == g {
				b.group, b.node = nil, "" // collect retries it as a batch without a leader
			}
		}
	}
}

func (p *put) recallIn(ctx context.Context, s *metadata.Stream, g *shardgroup.Group) error {
	id := attempts.InStream(p.call.ID, s.ID)
	claim, marks, isRetry, err := p.claim(ctx, s, g, id)
	if err == nil && !isRetry {
		claim.Release()
		own := slices.DeleteFunc(marks, func(m attempts.Mark) bool { return m.Nonce != p.call.Nonce })
		claim, marks, _, err = p.claim(ctx, s, g, attempts.Alone(id, p.call.Nonce))
		marks = append(marks, own...)
	}
	if err != nil {
		return err
	}
	p.claims = append(p.claims, groupClaim{g.ID, claim})
	if len(marks) == 0 {
		return nil
	}
	// The number must be on record before the response, or a request that repeats it would count as a retry too.
	noted := slices.ContainsFunc(marks, func(m attempts.Mark) bool { return m.Nonce == p.call.Nonce })
	if !noted && !planted.On(planted.RetryNotNoted) {
		if err := claim.Note(ctx); err != nil {
			return err
		}
	}
	stored := attempts.Locate(marks)
	for i := range p.batches {
		if b := &p.batches[i]; b.group == g {
			b.which = slices.DeleteFunc(b.which, func(r int32) bool { return p.takeStored(s, b, r, stored) })
		}
	}
	return nil
}

// claim claims an ID in a group. It returns the ID's marks there and in the groups that have recently taken the same
// keys, and whether they allow the request to be a retry.
func (p *put) claim(ctx context.Context, s *metadata.Stream, g *shardgroup.Group, id invocation.ID) (_ *coalesce.Claim, marks []attempts.Mark, isRetry bool, _ error) {
	isRetry = true
	for _, earlier := range p.predecessors(s, g) { // before the claim, because this may wait for another node
		found := p.svc.findEarlier(ctx, earlier, id, p.call.Attempt)
		marks, isRetry = append(marks, found...), isRetry && attempts.MayRetry(found, p.call)
	}
	claim, err := g.Coalescer.Claim(ctx, attempts.Head{ID: id, Nonce: p.call.Nonce, Attempt: p.call.Attempt})
	if err != nil {
		return nil, nil, false, err
	}
	found := p.svc.groups.Attempts.Find(g.ID, id)
	claim.Head.Others = attempts.Others(found, p.call.Attempt)
	return claim, append(marks, found...), isRetry && attempts.MayRetry(found, p.call), nil
}

// takeStored sets the result of a record and reports true, if the record is among the stored ones.
func (p *put) takeStored(s *metadata.Stream, b *shardBatch, r int32, stored map[uint16]attempts.Stored) bool {
	at, ok := stored[p.call.Indexes[r]]
	if !ok {
		return false
	}
	sh, ok := s.Shard(at.Shard)
	if !ok { // s is outdated, so the batch's shard is closed and the record will be routed again
		return false
	}
	p.results[r] = stream.PutResult{
		Shard: at.Shard, Repeated: at.Nonce != p.call.Nonce,
		Sequence: stream.Sequence{CreatedSec: sh.CreatedSec, ArrivedSec: at.ArrivedMs / 1000, Shard: at.Shard, Position: at.Position},
	}
	b.bytes -= len(p.records[r].Data) + len(p.records[r].PartitionKey)
	p.svc.retries.avoided.Add(1)
	return true
}

// assignClaims gives each claim to the send for its group, and releases the others. A put must hold no idle claim
// while it waits for another node, where another attempt may hold a claim and wait for this node.
func (p *put) assignClaims() {
	for _, c := range p.claims {
		if at := slices.IndexFunc(p.sends, func(g groupSend) bool { return g.id == c.group && g.group != nil }); at >= 0 {
			p.sends[at].claim = c.claim
		} else {
			c.claim.Release()
		}
	}
	clear(p.claims)
	p.claims = p.claims[:0]
}

// resends reports whether records that failed with err are sent again although they may have been stored. That is
// safe for an SDK's call whose records go to the same shards again, and spares its application a retry that nothing
// could recognize. It remembers the error.
func (p *put) resends(which []int32, err error) bool {
	if p.call == nil || p.local || p.scattered && !p.pinned || stream.CodeOf(err) != stream.CodeUnknownOutcome {
		return false
	}
	if p.unknown == nil {
		p.unknown = make([]error, len(p.records))
	}
	for _, i := range which {
		p.unknown[i] = err
	}
	return true
}

// keepUnknown keeps a failed resend from claiming that a record is not stored.
func (p *put) keepUnknown() {
	for i, err := range p.unknown {
		if err != nil && p.results[i].Err != nil {
			p.results[i].Err = err
		}
	}
}
