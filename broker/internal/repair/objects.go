package repair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/salvage"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// eachObject calls each for a group's objects that must exist. No iterator is open during a call, which
// may take long.
func (s *Service) eachObject(group uint32, each func(tierstate.Object) error) error {
	return s.eachObjectFrom(group, nil, func(_ []byte, o tierstate.Object) error { return each(o) })
}

// eachObjectFrom is eachObject for the rows from a key on. It also passes the key at which to continue.
func (s *Service) eachObjectFrom(group uint32, from []byte, each func(next []byte, o tierstate.Object) error) error {
	lo, hi := key.GroupStateBounds(group)
	lo = least(greatest(lo, from), hi)
	for more := true; more; {
		it, err := s.store.NewIter(lo, hi)
		if err != nil {
			return err
		}
		var objects []tierstate.Object
		var nextKeys [][]byte
		for more = it.First(); more && err == nil && len(objects) < tierstate.MaxObjects; more = it.Next() {
			o, ok, rowErr := tierstate.ParseRow(group, it.Key(), it.Value())
			if lo, err = after(it.Key()), rowErr; ok && (o.State == tierstate.Stored || o.State == tierstate.Evicted && !o.Lost()) {
				objects, nextKeys = append(objects, o), append(nextKeys, lo)
			}
		}
		err = errors.Join(err, it.Close())
		for i := 0; i < len(objects) && err == nil; i++ {
			err = each(nextKeys[i], objects[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// objectCall asks a node whether it can read a whole tiered object. It is a tier.Ref, so the node needs no replica.
type objectCall struct {
	Name       string `json:"Name"`
	Bytes      int64  `json:"Bytes"`
	IndexBytes uint32 `json:"IndexBytes"`
	Sum        uint32 `json:"Sum"`
}

var callObject = cluster.Call[objectCall, bool]{Name: "repair.object", Idempotent: true}

// objectTimeout bounds the download of an object.
const objectTimeout = 5 * time.Minute

func (s *Service) handleObject(ctx context.Context, c objectCall) (intact bool, err error) {
	if err = tier.Verify(ctx, s.cfg.Tier, tier.Ref(c)); stream.CodeOf(err) == stream.CodeCorrupt {
		return false, nil
	}
	return err == nil, err
}

// findObject returns nil if the group does not need the object any more.
func (s *Service) findObject(group uint32, name string) (found *tierstate.Object, err error) {
	err = s.eachObject(group, func(o tierstate.Object) error {
		if o.Name(group) == name {
			found = &o
		}
		return nil
	})
	return found, err
}

// repairObject checks an object that was found missing or corrupt. It gives up one whose records are
// intact on this node, so that it is uploaded again.
func (s *Service) repairObject(ctx context.Context, what ledger.Subject, out *outcome) error {
	ctx, cancel := context.WithTimeout(ctx, objectTimeout)
	defer cancel()
	g := s.cfg.Groups.Get(uint32(what.Number))
	o, err := s.findObject(uint32(what.Number), what.Name)
	if g == nil || o == nil || err != nil {
		return err
	}
	found, err := tier.Survey(ctx, s.cfg.Tier, o.Ref(g.ID))
	if stream.CodeOf(err) != stream.CodeCorrupt {
		return err
	}
	if err := s.confirmLost(ctx, g.ID, objectCall(o.Ref(g.ID))); err != nil {
		return err
	}
	if o.State == tierstate.Stored {
		if err := s.readLocally(g.ID, *o); err != nil {
			return err
		}
		return s.giveUp(ctx, g.ID, tierstate.Discard, *o)
	}
	if lost := contentsOf(g, *o); !out.accepts(g.ID, o.Stream, lost) {
		if out.lost.Add(g.ID, lost...); found.Intact > 0 && len(lost) > 0 {
			return fmt.Errorf("%w of %d of its %d records; accepting the loss also drops the other %d, so read them first",
				ledger.ErrLost, found.Records-found.Intact, found.Records, found.Intact)
		}
		return nil
	}
	if err = s.giveUp(ctx, g.ID, tierstate.Lose, *o); err == nil {
		out.passed.Add(g.ID, contentsOf(g, *o)...)
		out.stored()
		// A follower must not find the object again before it has applied the command.
		err = poll(ctx, func() bool {
			listed, err := s.findObject(g.ID, what.Name)
			return listed == nil || err != nil
		})
	}
	return err
}

// readLocally reads an object's records from the store, which repairs them while the intact parts of the
// object are still there.
func (s *Service) readLocally(group uint32, o tierstate.Object) error {
	snapshot := s.store.NewSnapshot()
	err := shardlog.Regroup(snapshot, group, shardlog.SegmentID(o.Segment), o.Stream, func(stream.ShardID, stream.Block, uint64) error { return nil })
	return errors.Join(err, snapshot.Close())
}

// confirmLost returns nil if no other node can read an object either. This node may only lack a mount.
func (s *Service) confirmLost(ctx context.Context, group uint32, c objectCall) error {
	for _, from := range s.sources(group) {
		if !from.needed && !s.responds(ctx, from.node) {
			continue
		}
		if intact, err := cluster.AtNode(ctx, s.cluster, from.node, callObject, c); err != nil {
			return fmt.Errorf("node %s cannot check the object now: %w", from.node, err)
		} else if intact {
			return fmt.Errorf("node %s can read the object; check this node's --tier-to", from.node)
		}
	}
	return nil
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
