package ingest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// predecessor is a group that has recently taken records for the keys of an open shard: it held a parent of the
// shard, or the shard before a move. It takes no more of those records, so any replica that has applied the last
// one has all their marks.
type predecessor struct {
	group   uint32
	last    stream.Position // of those records
	untilMs int64           // when their marks leave the window
}

// clockSlackMs allows for the difference between the clocks of a node and of another group.
const clockSlackMs = 10_000

// predecessorsOf returns the predecessors of the open shards that have any, by shard index.
func predecessorsOf(s *metadata.Stream, nowMs int64) map[uint32][]predecessor {
	known := map[uint32][]predecessor{}
	var of func(sh *metadata.Shard) []predecessor
	of = func(sh *metadata.Shard) (all []predecessor) {
		if all, ok := known[sh.ID.Index]; ok {
			return all
		}
		add := func(group uint32, last stream.Position, ms int64) {
			if p := (predecessor{group, last, ms + attempts.WindowMs + clockSlackMs}); last > 0 && p.untilMs > nowMs {
				all = withPredecessor(all, p)
			}
		}
		if sh.Phase == metadata.Closed && sh.End > sh.History.Last() && !planted.On(planted.RetrySkipsParents) {
			add(sh.Group, sh.End, sh.ClosedMs)
		}
		for _, span := range sh.History.Earlier() {
			if !planted.On(planted.RetrySkipsSpans) {
				add(span.Group, span.Last, span.LastMs)
			}
		}
		for _, index := range []int64{sh.Parent, sh.Adjacent} {
			if parent, ok := s.Shard(uint32(index)); ok && index >= 0 && parent.ClosedMs+attempts.WindowMs+clockSlackMs > nowMs {
				for _, p := range of(parent) {
					all = withPredecessor(all, p)
				}
			}
		}
		known[sh.ID.Index] = all
		return all
	}
	var open map[uint32][]predecessor
	for _, sh := range s.OpenShards() {
		if all := of(sh); len(all) > 0 {
			if open == nil {
				open = map[uint32][]predecessor{}
			}
			open[sh.ID.Index] = all
		}
	}
	return open
}

// withPredecessor adds p to a list that has one element for each group.
func withPredecessor(all []predecessor, p predecessor) []predecessor {
	at := slices.IndexFunc(all, func(q predecessor) bool { return q.group == p.group })
	if at < 0 {
		return append(all, p)
	}
	all[at].last, all[at].untilMs = max(all[at].last, p.last), max(all[at].untilMs, p.untilMs)
	return all
}

// lineages caches predecessorsOf for the latest state of each stream that SDKs write to.
type lineages struct {
	mu      sync.RWMutex
	streams map[stream.StreamID]lineage
}

type lineage struct {
	state   <-chan struct{} // identifies the stream's state without keeping it in memory
	byShard map[uint32][]predecessor
	untilMs int64 // the latest of byShard
}

// maxLineages bounds the cache, from which deleted streams are not removed.
const maxLineages = 1 << 14

// of returns the predecessors of a stream's open shards, or nil if all have left the window.
func (c *lineages) of(s *metadata.Stream, nowMs int64) map[uint32][]predecessor {
	c.mu.RLock()
	l := c.streams[s.ID]
	c.mu.RUnlock()
	if l.state == s.Superseded() && (l.byShard == nil || l.untilMs > nowMs) {
		return l.byShard
	}
	l = lineage{state: s.Superseded(), byShard: predecessorsOf(s, nowMs)}
	for _, all := range l.byShard {
		for _, p := range all {
			l.untilMs = max(l.untilMs, p.untilMs)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil || len(c.streams) >= maxLineages {
		c.streams = map[stream.StreamID]lineage{}
	}
	c.streams[s.ID] = l
	return l.byShard
}

// predecessors returns the other groups in which an attempt may have stored the records that now go to g.
func (p *put) predecessors(s *metadata.Stream, g *shardgroup.Group) (all []predecessor) {
	nowMs := p.svc.cluster.NowMs()
	byShard := p.svc.lineages.of(s, nowMs)
	for i := 0; byShard != nil && i < len(p.batches); i++ {
		if p.batches[i].group != g {
			continue
		}
		for _, earlier := range byShard[p.batches[i].id.Index] {
			if earlier.group != g.ID && earlier.untilMs > nowMs {
				all = withPredecessor(all, earlier)
			}
		}
	}
	return all
}

type marksCall struct {
	Group uint32          `json:"Group"`
	Last  stream.Position `json:"Last"` // the replica must have applied this position
	ID    invocation.ID   `json:"ID"`
}

var callMarks = cluster.Call[marksCall, []attempts.Mark]{Name: "group.marks", Idempotent: true}

func (svc *Service) handleMarks(_ context.Context, c marksCall) ([]attempts.Mark, error) {
	if g := svc.groups.Get(c.Group); g == nil || g.Machine.VisiblePosition() <= c.Last {
		return nil, cluster.ErrNoLeader
	}
	return svc.groups.Attempts.Find(c.Group, c.ID), nil
}

// A predecessor that is down must not stop the puts of other groups. A first attempt has hardly ever been overtaken
// by its retry, so it waits briefly. A retry waits for about as long as an election takes.
const (
	firstAttemptLookup = 250 * time.Millisecond
	retryLookup        = 4 * time.Second
)

// findEarlier returns a predecessor's marks of a call. If they cannot be read in time, it returns none, so that the
// records are stored.
func (svc *Service) findEarlier(ctx context.Context, from predecessor, id invocation.ID, attempt uint16) []attempts.Mark {
	call := marksCall{Group: from.group, Last: from.last, ID: id}
	marks, err := svc.handleMarks(ctx, call)
	if err == nil {
		return marks
	}
	timeout := retryLookup
	if attempt == 1 {
		timeout = firstAttemptLookup
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if marks, err = cluster.AtLeader(ctx, svc.cluster, from.group, callMarks, call); err != nil {
		svc.retries.unchecked.Add(1)
		return nil
	}
	return marks
}
