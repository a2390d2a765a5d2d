package standby

import (
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/servicegroup"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

const groupKind = "consumer group"

// groups is the mirrored.Kind of the consumer groups of applications. A group has no place to
// say that a mirror has created it, so a claim in the key-value store does, until the promotion.
type groups struct {
	broker *broker.Broker
	claims kvdoc.Partition
}

type claim struct {
	Stream stream.StreamID `json:"streamId"` // the claim is void for another stream with the same name
}

func newGroups(env *service.Env) groups {
	return groups{env.Broker, kvdoc.Partition{Store: env.KV, Name: "mirrors/standby"}}
}

func claimKey(s mirrored.Stream, group string) []byte { return []byte("group/" + s.Name + ":" + group) }

// names returns all consumer groups of a stream, and their filters.
func (g groups) names(ctx context.Context, s mirrored.Stream) (names map[string]bool, filters map[string]string, _ error) {
	all, _, err := g.broker.ConsumerGroups(ctx, s.Name, "", 2*broker.MaxConsumerGroups) // concurrent creations can exceed the limit
	names, filters = make(map[string]bool, len(all)), make(map[string]string, len(all))
	for _, group := range all {
		names[group.Name], filters[group.Name] = true, group.Filter
	}
	return names, filters, err
}

func (g groups) List(ctx context.Context, s mirrored.Stream) (all []mirrored.Resource, _ error) {
	names, filters, err := g.names(ctx, s)
	if err != nil {
		return nil, err
	}
	claimed, err := g.claimed(ctx, s)
	if mirrored.StateOf(g.broker, s.ID) == mirror.Copying {
		maps.Copy(names, claimed) // so that an interrupted deletion is completed
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if !servicegroup.Is(name) { // those travel with their owners
			all = append(all, mirrored.Resource{Name: name, ID: name, Group: name, Mirrored: claimed[name], Definition: []byte(filters[name])})
		}
	}
	return all, err
}

func (g groups) claimed(ctx context.Context, s mirrored.Stream) (map[string]bool, error) {
	if !g.claims.Store.InUse() {
		return nil, nil
	}
	rows, _, err := g.claims.List(ctx, claimKey(s, ""), kvdoc.Page{})
	names := map[string]bool{}
	for _, row := range rows {
		c, err := kvdoc.Decode[claim](row)
		if err != nil {
			return nil, err
		}
		if c.Stream == s.ID {
			names[string(row.Key)] = true
		}
	}
	return names, err
}

// Export has nothing to add to a group's checkpoints, and to its filter, which List has made its definition.
func (groups) Export(context.Context, mirrored.Stream, *mirrored.Resource) error { return nil }

// AwaitStop does not wait, because applications may go on reading a stopped stream.
func (groups) AwaitStop(context.Context, mirrored.Stream, mirrored.Resource) error { return nil }

func (g groups) Import(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) ([]Item, error) {
	if stream.CheckName(r.Name) != nil || servicegroup.Is(r.Name) {
		return nil, mirrored.Refuse("its name is not valid")
	}
	err := g.claims.Update(ctx, func(txn *kv.Txn) error {
		switch old, err := kvdoc.Get[claim](ctx, g.claims, claimKey(c.Stream, r.Name), txn); {
		case err != nil || old != nil && old.Stream == c.ID:
			return err
		case c.Groups[r.Name]:
			return mirrored.ErrTaken
		}
		kvdoc.Put(txn, claimKey(c.Stream, r.Name), claim{c.ID})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return nil, c.SetGroup(ctx, r.Name, string(r.Definition), r.Checkpoints, nil)
}

// Adopt writes the claim.
func (g groups) Adopt(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	return g.claims.Update(ctx, func(txn *kv.Txn) error {
		kvdoc.Put(txn, claimKey(s, r.Name), claim{s.ID})
		return nil
	})
}

func (g groups) Delete(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	if err := g.broker.DeleteConsumerGroup(ctx, s.Name, r.Name, false); err != nil && stream.CodeOf(err) != stream.CodeNotFound {
		return err
	}
	return g.Activate(ctx, s, r)
}

// Activate deletes the claim.
func (g groups) Activate(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	_, err := g.claims.Store.Commit(ctx, g.claims.Name, kv.Txn{Delete: [][]byte{claimKey(s, r.Name)}})
	return err
}
