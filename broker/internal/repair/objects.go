package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/tier"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// eachObject calls each for a group's objects that must exist. No iterator is open during a call, which
// may take long.
func (s *Service) eachObject(group uint32, each func(tierstate.Object) error) error {
	lo, hi := key.GroupStateBounds(group)
	for more := true; more; {
		it, err := s.store.NewIter(lo, hi)
		if err != nil {
			return err
		}
		var objects []tierstate.Object
		for more = it.First(); more && err == nil && len(objects) < tierstate.MaxObjects; more = it.Next() {
			o, ok, rowErr := tierstate.ParseRow(group, it.Key(), it.Value())
			if lo, err = after(it.Key()), rowErr; ok && (o.State == tierstate.Stored || o.State == tierstate.Evicted && !o.Lost()) {
				objects = append(objects, o)
			}
		}
		err = errors.Join(err, it.Close())
		for i := 0; i < len(objects) && err == nil; i++ {
			err = each(objects[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repairObject checks an object that was found missing or corrupt. It gives up one whose records are
// still local, so that it is uploaded again.
func (s *Service) repairObject(ctx context.Context, what subject, out *outcome) error {
	g := s.cfg.Groups.Get(uint32(what.Number))
	if g == nil {
		return nil
	}
	return s.eachObject(g.ID, func(o tierstate.Object) error {
		if o.Name(g.ID) != what.Name {
			return nil
		}
		if err := tier.Verify(ctx, s.cfg.Tier, o.Ref(g.ID)); err == nil || stream.CodeOf(err) != stream.CodeCorrupt {
			return err
		}
		if o.State == tierstate.Stored {
			return s.giveUp(ctx, g.ID, tierstate.Discard, o)
		}
		if !out.accepts(o.Stream) {
			out.lost.add(g.ID, contentsOf(g, o)...)
			return nil
		}
		err := s.giveUp(ctx, g.ID, tierstate.Lose, o)
		if err == nil {
			out.accept.accepted.add(g.ID, contentsOf(g, o)...)
		}
		return err
	})
}

func (s *Service) giveUp(ctx context.Context, group uint32, op tierstate.Op, o tierstate.Object) error {
	a, err := s.cfg.Groups.Do(ctx, group, shardlog.Tier{Command: tierstate.Command{Op: op, Objects: []tierstate.Object{o}}}, false)
	if err == nil && a.Refused > 0 {
		return fmt.Errorf("the state of object %s has changed", o.Name(group))
	}
	if err == nil && op == tierstate.Discard {
		s.repairs.Add(1)
	}
	return err
}

// contentsOf returns bounds for the records that each shard has in an object.
func contentsOf(g *shardgroup.Group, o tierstate.Object) (blocks []salvage.Block) {
	for _, shard := range g.Machine.Shards() {
		at := replay.Location{First: max(o.First, shard.FirstPosition), Last: min(o.Last, shard.LastPosition)}
		if shard.ID.Stream == o.Stream && shard.Phase != shardlog.Deleting && o.Shards.MayHave(shard.ID.Index) && at.First <= at.Last {
			blocks = append(blocks, salvage.Block{Location: at, Shard: shard.ID})
		}
	}
	return blocks
}
