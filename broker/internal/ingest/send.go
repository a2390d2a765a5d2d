package ingest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// findLeaders sets the leader of each batch. It looks each group up only once, because that may need a
// peer call.
func (p *put) findLeaders(ctx context.Context) {
	firsts := make([]*shardBatch, 0, 16) // of each group
	for i := range p.batches {
		batch := &p.batches[i]
		if at := slices.IndexFunc(firsts, func(first *shardBatch) bool { return first.groupID == batch.groupID }); at >= 0 {
			batch.group, batch.node = firsts[at].group, firsts[at].node
			continue
		}
		firsts = append(firsts, batch)
		if !p.local {
			batch.node = p.svc.cluster.Leader(ctx, batch.groupID)
		}
		if p.local || batch.node == p.svc.cluster.NodeID() {
			batch.group = p.svc.groups.Get(batch.groupID)
		}
	}
}

// send sends the batches to their groups in parallel and collects the results.
func (p *put) send(ctx context.Context, s *metadata.Stream) {
	p.collect()
	p.assignClaims()
	switch len(p.sends) {
	case 0:
		return
	case 1:
		p.store(ctx, &p.sends[0], s)
	default:
		var others sync.WaitGroup
		for i := 1; i < len(p.sends); i++ {
			others.Go(func() { p.store(ctx, &p.sends[i], s) })
		}
		p.store(ctx, &p.sends[0], s)
		others.Wait()
	}
	for i := range p.sends {
		if p.sends[i].group != nil {
			p.take(s, &p.sends[i])
		} else {
			p.takeAnswers(&p.sends[i])
		}
	}
}

// collect combines the batches into one send for each group.
func (p *put) collect() {
	n := 0
	for i := range p.batches {
		n += len(p.batches[i].which)
	}
	if cap(p.backing) < n {
		p.backing = make([]stream.Record, 0, n)
	}
	clear(p.backing)
	p.backing, p.indexes = p.backing[:0], slices.Grow(p.indexes[:0], n)
	for i := range p.batches {
		batch := &p.batches[i]
		if len(batch.which) == 0 {
			continue
		}
		if batch.group == nil && (p.local || batch.node == "" || batch.node == p.svc.cluster.NodeID()) {
			p.fail(batch.which, p.noLeader())
			if !p.local {
				p.again = append(p.again, batch.which...)
			}
			continue
		}
		send := p.sendFor(batch)
		send.bytes += int64(batch.bytes) + recordCost*int64(len(batch.which))
		if batch.group == nil {
			for _, r := range batch.which {
				send.which = append(send.which, r)
				send.records = append(send.records, p.records[r])
				// The other node need not hash the key again. It must not if the records are scattered.
				if p.scattered || p.records[r].PartitionKey != "" {
					send.records[len(send.records)-1].ExplicitHashKey = &p.keys[r]
				}
			}
			continue
		}
		send.encodedBytes += int64(batch.bytes + stream.BlockOverhead + stream.BlockRecordOverhead*len(batch.which))
		from := len(p.backing)
		for _, r := range batch.which {
			p.backing = append(p.backing, stream.Record{PartitionKey: p.records[r].PartitionKey, Data: p.records[r].Data})
			if p.call != nil {
				p.indexes = append(p.indexes, p.call.Indexes[r])
			}
		}
		send.batches = append(send.batches, coalesce.Batch{
			Shard: batch.id, Records: p.backing[from:len(p.backing):len(p.backing)], Seal: p.seal, Once: p.once,
			Codec: p.codec, Precompressed: precompressed.Find(p.precompressed, int(batch.which[0]), len(batch.which)),
		})
		if p.call != nil {
			send.batches[len(send.batches)-1].Indexes = p.indexes[from:]
		}
		send.from = append(send.from, int32(i))
	}
}

func (p *put) sendFor(batch *shardBatch) *groupSend {
	for i := range p.sends {
		if p.sends[i].id == batch.groupID && p.sends[i].group == batch.group {
			return &p.sends[i]
		}
	}
	if len(p.sends) < cap(p.sends) {
		p.sends = p.sends[:len(p.sends)+1] // reuses the element's slices
	} else {
		p.sends = append(p.sends, groupSend{})
	}
	send := &p.sends[len(p.sends)-1]
	send.id = batch.groupID
	send.group, send.node, send.bytes, send.batches, send.from = batch.group, batch.node, 0, send.batches[:0], send.from[:0]
	send.which, send.records, send.encodedBytes = send.which[:0], send.records[:0], 0
	return send
}

// store waits for the semaphore and then stores one group's records.
func (p *put) store(ctx context.Context, g *groupSend, s *metadata.Stream) {
	defer g.claim.Release()
	if g.group != nil { // only the leader counts records against a cap
		admission, err := p.svc.cfg.Caps.Admit(ctx, s, g.encodedBytes)
		if err != nil && !g.alreadyStored(p.once) {
			g.err = p.svc.asLeader(g.group, err)
			return
		}
		defer admission.Done()
	} else {
		wait, err := memory.BeginWait(ctx, g.id, g.node)
		if err != nil {
			g.err = err
			return
		}
		defer func() { wait.End(g.forwardError()) }()
		if p.call != nil {
			g.call = p.call.Part(g.which)
			ctx = invocation.WithCall(ctx, g.call)
		}
	}
	held, err := p.semaphore.acquire(ctx, g.node, g.bytes)
	if err != nil {
		g.err = err
		return
	}
	defer p.semaphore.release(g.node, held)
	ctx, commit := tracing.Commit(ctx, s.Name, g.id)
	g.store(ctx, p.svc, s.Name, p.once)
	commit.End(g.err)
}

// alreadyStored reports whether the records are the retry of an idempotent batch that is stored. Its
// producer must learn that even at a storage cap.
func (g *groupSend) alreadyStored(once *stream.Once) bool {
	if once == nil {
		return false
	}
	_, stored, _ := g.group.Machine.FindOnce(g.batches[0].Shard, once, len(g.batches[0].Records))
	return stored
}

func (g *groupSend) store(ctx context.Context, svc *Service, name string, once *stream.Once) {
	if g.group != nil {
		if !svc.meta.Topology().Complete(g.id) { // as after a restore
			g.err = stream.Errorf(stream.CodeUnavailable, "data group %d does not have enough replicas yet", g.id)
			return
		}
		if g.claim != nil {
			g.results, g.err = g.claim.Append(ctx, g.batches)
		} else {
			g.results, g.err = g.group.Coalescer.Append(ctx, g.batches)
		}
		if g.err != nil && stream.CodeOf(g.err) == stream.CodeDiskFull {
			g.err = svc.asLeader(g.group, g.err)
		}
		return
	}
	ctx, cancel := svc.cluster.WhileLeader(ctx, g.id, g.node)
	defer cancel()
	g.answers, g.err = forward(ctx, svc.cfg.Peer(g.node), name, once, g.records)
	if g.err != nil && planted.On(planted.ForwardUnsure) {
		g.answers, g.err = make([]stream.PutResult, len(g.records)), nil
	}
	if g.err == nil && len(g.answers) != len(g.records) {
		g.err = stream.Errorf(stream.CodeInternal, "node %s returned %d results for %d records", g.node, len(g.answers), len(g.records))
	}
}

// refuse sets the records' error, and queues them for a retry if no leader was available.
func (p *put) refuse(which []int32, err error) {
	p.fail(which, err)
	if !p.local && stream.CodeOf(err) == stream.CodeUnavailable || p.resends(which, err) {
		p.again = append(p.again, which...)
	}
}

// takeAnswers records another node's results for forwarded records.
func (p *put) takeAnswers(g *groupSend) {
	defer func() { g.answers, g.err = nil, nil }()
	if g.leaderMayHaveChanged() {
		p.svc.cluster.ForgetLeader(g.id, g.node)
	}
	if g.err != nil {
		p.refuse(g.which, explainForward(g.node, g.err))
		return
	}
	for i, r := range g.which {
		if err := g.answers[i].Err; err != nil {
			p.refuse(g.which[i:i+1], explainForward(g.node, err))
			continue
		}
		p.results[r] = g.answers[i]
		p.results[r].Forwarded = true
		p.results[r].Repeated = p.results[r].Repeated || g.call != nil && g.call.Repeated[i]
	}
}

// leaderMayHaveChanged reports whether the node that received the records may have lost leadership.
func (g *groupSend) leaderMayHaveChanged() bool {
	lost := func(err error) bool {
		code := stream.CodeOf(err)
		return err != nil && (code == stream.CodeUnavailable || code == stream.CodeUnknownOutcome)
	}
	return lost(g.err) || slices.ContainsFunc(g.answers, func(r stream.PutResult) bool { return lost(r.Err) })
}

// take records a local group's results.
func (p *put) take(s *metadata.Stream, g *groupSend) {
	for i, at := range g.from {
		batch := &p.batches[at]
		if g.err != nil {
			p.refuse(batch.which, g.err)
			continue
		}
		done := 0
		for _, span := range g.results[i].Spans {
			which := batch.which[done : done+span.Count]
			done += span.Count
			p.takeSpan(s, batch, which, span)
		}
	}
	g.results, g.err = nil, nil
}

// forwardedMoveAttempts lets a forwarded put wait here for an ordinary move, so that it is not sent again
// and again. It must not wait for a stalled one, because it holds write memory on the node that sent it.
const forwardedMoveAttempts = 8

func (p *put) takeSpan(s *metadata.Stream, batch *shardBatch, which []int32, span coalesce.Span) {
	switch {
	case span.Err == nil:
		seq := stream.Sequence{CreatedSec: batch.createdSec, ArrivedSec: span.ArrivedMs / 1000, Shard: batch.id.Index}
		for n, i := range which {
			seq.Position = span.First + stream.Position(n)
			p.results[i] = stream.PutResult{Shard: batch.id.Index, Sequence: seq}
		}
	case p.once != nil && errors.As(span.Err, new(*shardlog.ClosedError)):
		p.fail(which, errShardClosed(batch.id))
	case p.once == nil && notInMap(span.Err):
		p.moved = append(p.moved, which...)
	case errors.Is(span.Err, shardlog.ErrNotSealed): // retried here even if forwarded, since only the key changes
		p.fail(which, span.Err)
		p.again = append(p.again, which...)
		p.unsealed = true
	case errors.Is(span.Err, shardlog.ErrMoved) && (p.semaphore != p.svc.forwarded || p.attempts < forwardedMoveAttempts):
		p.fail(which, span.Err)
		p.again = append(p.again, which...)
	case stream.CodeOf(span.Err) == stream.CodeNotFound:
		p.fail(which, p.svc.account.NoStream(s.Name)) // deleted meanwhile
	default:
		p.refuse(which, span.Err)
	}
}

// notInMap reports whether a shard rejected records because of a resharding: the parent is closed, or
// the child is not open yet.
func notInMap(err error) bool {
	var closed *shardlog.ClosedError
	return errors.As(err, &closed) || errors.Is(err, shardlog.ErrNotOpen)
}

// rerouting is a put that waits for the shard map to switch. It is nil until the wait begins.
type rerouting struct {
	svc    *Service
	ctx    context.Context
	cancel context.CancelFunc
	parked int64
}

func (svc *Service) beginRerouting(ctx context.Context) *rerouting {
	w := &rerouting{svc: svc}
	w.ctx, w.cancel = context.WithTimeout(ctx, svc.cfg.ReshardTimeout)
	return w
}

func (w *rerouting) end() {
	if w == nil {
		return
	}
	w.cancel()
	w.svc.parked.release(w.parked)
	w.parked = 0
}

// next waits for a state of the stream in which the moved records may find an open shard. That is a
// newer state, or the same one if the shard has opened since.
func (w *rerouting) next(s *metadata.Stream, p *put) (*metadata.Stream, error) {
	if err := w.park(p); err != nil {
		return nil, err
	}
	for {
		now, ok := w.svc.meta.StreamByID(s.ID)
		if !ok {
			return nil, w.svc.account.NoStream(s.Name)
		}
		if w.ctx.Err() == nil && w.reachable(now, p) && w.pause() {
			return now, nil
		}
		select {
		case <-now.Superseded():
		case <-w.ctx.Done():
			return nil, stream.Errorf(stream.CodeUnavailable, "the shard is being resharded")
		case <-w.svc.cluster.Context().Done():
			return nil, cluster.ErrStopping
		}
	}
}

// pause paces the retries in a cluster, where each may be a peer call.
func (w *rerouting) pause() bool {
	if w.svc.cluster.Standalone() {
		return true
	}
	select {
	case <-time.After(cluster.RetryInterval):
		return true
	case <-w.ctx.Done():
		return false
	}
}

// park charges the waiting records to a budget of their own, separate from that of other puts.
func (w *rerouting) park(p *put) error {
	if w.parked > 0 {
		return nil
	}
	var bytes int64
	for _, i := range p.moved {
		bytes += int64(len(p.records[i].Data)+len(p.records[i].PartitionKey)) + recordCost
	}
	if !w.svc.parked.take(bytes) {
		return stream.Errorf(stream.CodeUnavailable, "the shard is being resharded, and too many records are queued for it")
	}
	w.parked = bytes
	return nil
}

// reachable reports whether the shard of every moved record is open, as far as this node knows.
func (w *rerouting) reachable(s *metadata.Stream, p *put) bool {
	last := -1
	for _, i := range p.moved {
		place := s.Route(p.keys[i])
		if place < 0 {
			return false
		}
		if place == last {
			continue
		}
		last = place
		sh := s.OpenShards()[place]
		g := w.svc.groups.Get(sh.Group)
		if g == nil || !g.Coalescer.Serving() {
			continue // its leader will decide
		}
		if st, known := g.Machine.Shard(sh.ID); !known || st.Phase != shardlog.Open {
			return false
		}
	}
	return true
}
