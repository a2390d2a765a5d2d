package coordinator

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/reread"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/domain/leaderwait"
	"github.com/runnel-io/runnel/stream"
)

// GroupCheckpoint is the progress of a lease's holder.
type GroupCheckpoint struct {
	HeldLease
	Next     stream.Position // all earlier records are processed
	Finished bool
	Note     []byte
}

// Checkpoint implements broker.Broker.Checkpoint, which documents it.
func (svc *Service) Checkpoint(ctx context.Context, name, group, member string, at []GroupCheckpoint) (errs []error, err error) {
	s, err := svc.groups.StreamNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	errs = make([]error, len(at))
	parts := make(map[uint32]*savePart)
	for i, c := range at {
		sh, err := svc.shardNamed(ctx, &s, c.Shard)
		if err != nil {
			errs[i] = err
			continue
		}
		part := parts[sh.Group]
		if part == nil {
			part = &savePart{command: shardlog.SaveCheckpoints{Of: shardlog.ConsumerGroup{Stream: s.ID, Name: group}, Member: member}}
			parts[sh.Group] = part
		}
		part.which = append(part.which, i)
		part.command.Saves = append(part.command.Saves, shardlog.Save{
			ExpectedLease: shardlog.ExpectedLease{Shard: sh.ID.Index, Epoch: c.Epoch}, Next: c.Next, Finished: c.Finished, Note: c.Note,
		})
	}
	ctx, cancel := withHalfDeadline(ctx)
	defer cancel()
	var all sync.WaitGroup
	for group, part := range parts {
		all.Go(func() { part.save(ctx, svc, group, errs) })
	}
	all.Wait()
	return errs, nil
}

// withHalfDeadline returns a context with half of the remaining time, so that the caller still
// receives a partial result.
func withHalfDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(end)/2)
}

// savePart holds the checkpoints for the shards of one data group.
type savePart struct {
	command shardlog.SaveCheckpoints
	which   []int
}

func (p *savePart) save(ctx context.Context, svc *Service, group uint32, errs []error) {
	a, err := svc.groups.Do(ctx, group, p.command, false)
	for n, i := range p.which {
		switch {
		case err != nil:
			errs[i] = asRetryable(err)
		case a.Checkpoints[n].Refused != nil:
			errs[i] = a.Checkpoints[n].Refused
		}
	}
}

// shardNamed finds a shard of a stream, which may have been opened a moment ago.
func (svc *Service) shardNamed(ctx context.Context, s **metadata.Stream, name string) (*metadata.Shard, error) {
	index, err := stream.ParseShardName(name)
	if err != nil {
		return nil, svc.account.NoShard(name, (*s).Name)
	}
	sh, ok := (*s).Shard(index)
	if !ok && !svc.cluster.Standalone() {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		if now, there := svc.meta.StreamByID((*s).ID); there {
			*s = now
			sh, ok = now.Shard(index)
		}
	}
	if !ok {
		return nil, svc.account.NoShard(name, (*s).Name)
	}
	return sh, nil
}

// atShards calls f for the shards of each data group, in parallel. A failure does not cancel the
// others, or one leaderless group would block all shards.
func atShards(ctx context.Context, s *metadata.Stream, indexes []uint32, f func(ctx context.Context, group uint32, indexes []uint32) error) error {
	parts := make(map[uint32][]uint32)
	for _, index := range indexes {
		if sh, ok := s.Shard(index); ok {
			parts[sh.Group] = append(parts[sh.Group], index)
		}
	}
	var all errgroup.Group
	for group, mine := range parts {
		all.Go(func() error {
			for part := range slices.Chunk(mine, shardgroup.ShardsPerEntry) {
				if err := f(ctx, group, part); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// progressCall asks a data group's leader for a consumer group's progress in some shards.
type progressCall struct {
	Group  uint32                 `json:"Group"`
	Of     shardlog.ConsumerGroup `json:"Of"`
	Shards []uint32               `json:"Shards"`
	Lag    bool                   `json:"Lag"`
}

type progress struct {
	shardlog.Checkpoint
	LagRecords uint64 `json:"LagRecords"`
	LagMs      int64  `json:"LagMs"`
	Closed     bool   `json:"Closed"` // according to the shard's data group
}

// progress returns a consumer group's progress in the given shards, in no particular order.
func (svc *Service) progress(ctx context.Context, s *metadata.Stream, of shardlog.ConsumerGroup, shards []uint32, lag bool) ([]progress, error) {
	var mu sync.Mutex
	var all []progress
	err := atShards(ctx, s, shards, func(ctx context.Context, group uint32, mine []uint32) error {
		c := progressCall{Group: group, Of: of, Shards: mine, Lag: lag}
		told, err := cluster.AtLeader(ctx, svc.cluster, group, callProgress, c)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, told...)
		}
		return err
	})
	return all, err
}

func (svc *Service) handleProgress(ctx context.Context, c progressCall) ([]progress, error) {
	bounded, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	out := make([]progress, len(c.Shards))
	for i, index := range c.Shards {
		p, err := reread.State(ctx, g.AwaitRepair, "read a checkpoint", func() (shardlog.Checkpoint, error) {
			return g.Machine.Checkpoint(c.Of, index)
		})
		if err != nil {
			return nil, err
		}
		s, _ := g.Machine.Shard(stream.ShardID{Stream: c.Of.Stream, Index: index})
		out[i].Checkpoint, out[i].Closed = p, s.Phase == shardlog.Closed
		if !c.Lag || p.Finished {
			continue
		}
		out[i].LagRecords, out[i].LagMs, err = svc.lagOf(bounded, g, c.Of.Stream, p)
		if err != nil && bounded.Err() != nil { // the records are local, and a busy disk is worth waiting for
			out[i].LagRecords, out[i].LagMs, err = svc.lagOf(ctx, g, c.Of.Stream, p)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// lagOf returns an upper bound on the records after a checkpoint, and the age of the first.
func (svc *Service) lagOf(ctx context.Context, g *shardgroup.Group, of stream.StreamID, p shardlog.Checkpoint) (records uint64, ms int64, err error) {
	id := stream.ShardID{Stream: of, Index: p.Shard}
	s, ok := g.Machine.Shard(id)
	if !ok || s.Phase == shardlog.Deleting {
		return 0, 0, nil
	}
	floorMs := s.HorizonMs(g.Coalescer.ExpiryMs())
	lag, err := g.Machine.LagContext(ctx, id, p.Next, floorMs)
	if err != nil {
		if estimate, ok := svc.estimateEvictedLag(g.ID, s, p.Next, floorMs); ok {
			lag, err = estimate, nil
		}
	}
	if err != nil || lag.Records == 0 {
		return 0, 0, err
	}
	return lag.Records, max(0, g.Coalescer.NowMs()-lag.ArrivedMs), nil
}

// estimateEvictedLag uses only the rows of tiered objects, so that a consumer's lag is still reported
// while it cannot read them. ok is false unless records from next on have been evicted.
func (svc *Service) estimateEvictedLag(group uint32, s shardlog.ShardState, next stream.Position, floorMs int64) (lag shardlog.Lag, ok bool) {
	q := tierstate.Range{Shard: s.ID, From: max(next, s.FirstPosition), Last: s.LastPosition, FloorMs: floorMs}
	objects, err := tierstate.Find(svc.cluster.Store(), group, q)
	if err != nil || len(objects) == 0 || q.From > q.Last {
		return lag, false
	}
	lag = shardlog.Lag{Records: min(s.Records, uint64(q.Last-q.From+1)), ArrivedMs: s.LastArrivalMs}
	for _, o := range objects {
		lag.ArrivedMs = min(lag.ArrivedMs, o.LastArrivalMs)
	}
	return lag, true
}

// moveCall asks a data group's leader to set a consumer group's position in some shards.
type moveCall struct {
	Group  uint32                 `json:"Group"`
	Of     shardlog.ConsumerGroup `json:"Of"`
	Shards []uint32               `json:"Shards"`
	To     stream.From            `json:"To"`
	Fence  shardlog.Fence         `json:"Fence"`
}

// epochs holds, by data group, the highest lease epoch that a consumer group had at some point.
type epochs map[uint32]uint64

func (e epochs) fence(group uint32) shardlog.Fence { return shardlog.Fence(e[group] + 1) }

// firstRefusal returns the first rejection, ignoring shards that no longer exist.
func firstRefusal(answers []shardlog.CheckpointAnswer) error {
	for _, a := range answers {
		if a.Refused != nil && a.Refused.Code != stream.CodeNotFound {
			return a.Refused
		}
	}
	return nil
}

// move sets the position in shards that have not been leased since seen was read, and returns the new
// checkpoints in no particular order. Like progress, it waits for no election.
func (t *session) move(ctx context.Context, shards []uint32, to stream.From, seen epochs) ([]shardlog.Checkpoint, error) {
	var mu sync.Mutex
	var all []shardlog.Checkpoint
	err := atShards(ctx, t.s, shards, func(ctx context.Context, group uint32, mine []uint32) error {
		c := moveCall{Group: group, Of: t.of, Shards: mine, To: to, Fence: seen.fence(group)}
		answers, err := cluster.AtLeader(leaderwait.Brief(ctx), t.svc.cluster, group, callMoveGroups, c)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for _, a := range answers {
			if a.Refused == nil {
				all = append(all, a.Checkpoint)
			}
		}
		return firstRefusal(answers)
	})
	return all, err
}

func (svc *Service) handleMove(ctx context.Context, c moveCall) ([]shardlog.CheckpointAnswer, error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	command := shardlog.MoveCheckpoints{Of: c.Of, Fence: c.Fence}
	for _, index := range c.Shards {
		next, err := svc.placeOf(ctx, g, stream.ShardID{Stream: c.Of.Stream, Index: index}, c.To)
		if stream.CodeOf(err) == stream.CodeNotFound && err != nil {
			continue // it has expired
		}
		if err != nil {
			return nil, err
		}
		command.To = append(command.To, shardlog.Place{Shard: index, Next: next})
	}
	a, err := g.Coalescer.Do(ctx, command)
	return a.Checkpoints, asRetryable(err)
}

// placeOf resolves a starting position to the form that MoveCheckpoints takes.
func (svc *Service) placeOf(ctx context.Context, g *shardgroup.Group, id stream.ShardID, to stream.From) (stream.Position, error) {
	switch to.Kind {
	case stream.TrimHorizon:
		return 0, nil
	case stream.Latest:
		return stream.MaxPosition, nil
	}
	return svc.fetch.Position(ctx, g, id, to, "ResetGroup")
}
