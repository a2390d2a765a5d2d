package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// GroupCheckpoint tells how far the holder of a lease has come.
type GroupCheckpoint struct {
	HeldLease
	Next     stream.Position // everything before it is done
	Finished bool
	Note     []byte
}

// Checkpoint stores how far a member has come in shards that are leased to it, each for
// itself: errs has as many elements. A lease that has ended is refused with CodeFenced.
func (b *Broker) Checkpoint(ctx context.Context, name, group, member string, at []GroupCheckpoint) (errs []error, err error) {
	s, err := b.streamNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	errs = make([]error, len(at))
	parts := make(map[uint32]*savePart)
	for i, c := range at {
		sh, err := b.shardNamed(ctx, &s, c.Shard)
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
	ctx, cancel := inTime(ctx)
	defer cancel()
	var all sync.WaitGroup
	for group, part := range parts {
		all.Go(func() { part.save(ctx, b, group, errs) })
	}
	all.Wait()
	return errs, nil
}

// inTime ends in half of the time that there is, so that who calls hears what could be done
// though some of it could not.
func inTime(ctx context.Context) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(end)/2)
}

// savePart are the checkpoints in shards of one data group.
type savePart struct {
	command shardlog.SaveCheckpoints
	which   []int
}

func (p *savePart) save(ctx context.Context, b *Broker, group uint32, errs []error) {
	a, err := b.do(ctx, group, p.command, false)
	for n, i := range p.which {
		switch {
		case err != nil:
			errs[i] = repeatably(err)
		case a.Checkpoints[n].Refused != nil:
			errs[i] = a.Checkpoints[n].Refused
		}
	}
}

// shardNamed finds a shard of a stream, which may have been opened a moment ago.
func (b *Broker) shardNamed(ctx context.Context, s **metadata.Stream, name string) (*metadata.Shard, error) {
	index, err := stream.ParseShardName(name)
	if err != nil {
		return nil, b.account.NoShard(name, (*s).Name)
	}
	sh, ok := (*s).Shard(index)
	if !ok && !b.alone() {
		if err := b.freshen(ctx); err != nil {
			return nil, err
		}
		if now, there := b.meta.StreamByID((*s).ID); there {
			*s = now
			sh, ok = now.Shard(index)
		}
	}
	if !ok {
		return nil, b.account.NoShard(name, (*s).Name)
	}
	return sh, nil
}

// atShards has something done for shards, a data group at a time, all at once. One that fails
// ends no other: a group without a leader would else hold up the shards of all.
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
			for part := range slices.Chunk(mine, shardsPerEntry) {
				if err := f(ctx, group, part); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// progressCall asks the leader of a data group how far a consumer group is in shards.
type progressCall struct {
	Group  uint32
	Of     shardlog.ConsumerGroup
	Shards []uint32
	Lag    bool
}

type progress struct {
	shardlog.Checkpoint
	LagRecords uint64
	LagMs      int64
	Closed     bool // the shard, as its data group knows it
}

// progress tells how far a consumer group has come in shards, in no order.
func (b *Broker) progress(ctx context.Context, s *metadata.Stream, of shardlog.ConsumerGroup, shards []uint32, lag bool) ([]progress, error) {
	var mu sync.Mutex
	var all []progress
	err := atShards(ctx, s, shards, func(ctx context.Context, group uint32, mine []uint32) error {
		c := progressCall{Group: group, Of: of, Shards: mine, Lag: lag}
		return b.atLeader(ctx, group, func(ctx context.Context, node string) error {
			told, err := atNode(ctx, b, node, callProgress, c, b.Local().progressHere)
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				all = append(all, told...)
			}
			return err
		})
	})
	return all, err
}

func (b Local) progressHere(_ context.Context, c progressCall) ([]progress, error) {
	g := b.group(c.Group)
	if g == nil || !g.coalescer.Serving() {
		return nil, errNoLeader
	}
	out := make([]progress, len(c.Shards))
	for i, index := range c.Shards {
		p, err := g.machine.Checkpoint(c.Of, index)
		if err != nil {
			return nil, stream.Wrap(stream.CodeInternal, err, "read a checkpoint")
		}
		s, _ := g.machine.Shard(stream.ShardID{Stream: c.Of.Stream, Index: index})
		out[i].Checkpoint, out[i].Closed = p, s.Phase == shardlog.Closed
		if !c.Lag || p.Finished {
			continue
		}
		if out[i].LagRecords, out[i].LagMs, err = g.lag(c.Of.Stream, p); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// lag is how many records are behind a checkpoint, at most, and how old the first is.
func (g *dataGroup) lag(of stream.StreamID, p shardlog.Checkpoint) (records uint64, ms int64, err error) {
	id := stream.ShardID{Stream: of, Index: p.Shard}
	s, ok := g.machine.Shard(id)
	if !ok || s.Phase == shardlog.Deleting {
		return 0, 0, nil
	}
	lag, err := g.machine.Lag(id, p.Next, s.HorizonMs(g.coalescer.ExpiryMs()))
	if err != nil || lag.Records == 0 {
		return 0, 0, err
	}
	return lag.Records, max(0, g.coalescer.NowMs()-lag.ArrivedMs), nil
}

// moveCall has the leader of a data group set where a consumer group goes on in shards.
type moveCall struct {
	Group  uint32
	Of     shardlog.ConsumerGroup
	Shards []uint32
	To     From
	Fence  shardlog.Fence
}

// epochs are the highest that a consumer group's checkpoints had at some time, by data group.
type epochs map[uint32]uint64

func (e epochs) fence(group uint32) shardlog.Fence { return shardlog.Fence(e[group] + 1) }

// firstRefusal leaves out shards that have gone.
func firstRefusal(answers []shardlog.CheckpointAnswer) error {
	for _, a := range answers {
		if a.Refused != nil && a.Refused.Code != stream.CodeNotFound {
			return a.Refused
		}
	}
	return nil
}

// move sets where a consumer group goes on in shards that were not leased since their epochs
// were seen, and tells the checkpoints that it has set, in no order.
func (t *coordination) move(ctx context.Context, shards []uint32, to From, seen epochs) ([]shardlog.Checkpoint, error) {
	var mu sync.Mutex
	var all []shardlog.Checkpoint
	err := atShards(ctx, t.s, shards, func(ctx context.Context, group uint32, mine []uint32) error {
		c := moveCall{Group: group, Of: t.of, Shards: mine, To: to, Fence: seen.fence(group)}
		var answers []shardlog.CheckpointAnswer
		err := t.b.atLeader(ctx, group, func(ctx context.Context, node string) (err error) {
			answers, err = atNode(ctx, t.b.Broker, node, callMoveGroups, c, t.b.moveHere)
			return err
		})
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

func (b Local) moveHere(ctx context.Context, c moveCall) ([]shardlog.CheckpointAnswer, error) {
	g := b.group(c.Group)
	if g == nil || !g.coalescer.Serving() {
		return nil, errNoLeader
	}
	command := shardlog.MoveCheckpoints{Of: c.Of, Fence: c.Fence}
	for _, index := range c.Shards {
		next, err := b.placeOf(ctx, g, stream.ShardID{Stream: c.Of.Stream, Index: index}, c.To)
		if stream.CodeOf(err) == stream.CodeNotFound && err != nil {
			continue // it has expired
		}
		if err != nil {
			return nil, err
		}
		command.To = append(command.To, shardlog.Place{Shard: index, Next: next})
	}
	a, err := g.coalescer.Do(ctx, command)
	return a.Checkpoints, repeatably(err)
}

// placeOf is the position of a place in a shard, as MoveCheckpoints takes it.
func (b Local) placeOf(ctx context.Context, g *dataGroup, id stream.ShardID, to From) (stream.Position, error) {
	switch to.Kind {
	case TrimHorizon:
		return 0, nil
	case Latest:
		return stream.MaxPosition, nil
	}
	r, err := b.readerOf(ctx, id)
	if err != nil {
		return 0, err
	}
	return b.position(ctx, r, g, locateCall{From: to, Caller: "ResetGroup"})
}
