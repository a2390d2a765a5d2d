package standby

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

const groupKind = "consumer group"

// serviceGroup matches the groups of triggers and delivery streams, which travel with their owners.
var serviceGroup = regexp.MustCompile(`^(lambda\.[0-9a-f]{8}-[0-9a-f-]{27}|delivery\..+\.\d+)$`)

// groups is the mirrored.Kind of the consumer groups of applications. A group has no definition that could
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

// names returns all consumer groups of a stream.
func (g groups) names(ctx context.Context, s mirrored.Stream) (map[string]bool, error) {
	all, _, err := g.broker.ConsumerGroups(ctx, s.Name, "", 2*broker.MaxConsumerGroups) // concurrent creations can exceed the limit
	names := make(map[string]bool, len(all))
	for _, group := range all {
		names[group.Name] = true
	}
	return names, err
}

func (g groups) List(ctx context.Context, s mirrored.Stream) (all []mirrored.Resource, _ error) {
	names, err := g.names(ctx, s)
	if err != nil {
		return nil, err
	}
	claimed, err := g.claimed(ctx, s)
	if mirrored.StateOf(g.broker, s.ID) == mirror.Copying {
		maps.Copy(names, claimed) // so that an interrupted deletion is completed
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if !serviceGroup.MatchString(name) {
			all = append(all, mirrored.Resource{Name: name, ID: name, Group: name, Mirrored: claimed[name]})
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

// Export has nothing to add to a group's checkpoints.
func (groups) Export(context.Context, mirrored.Stream, *mirrored.Resource) error { return nil }

// AwaitStop does not wait, because applications may go on reading a stopped stream.
func (groups) AwaitStop(context.Context, mirrored.Stream, mirrored.Resource) error { return nil }

func (g groups) Import(ctx context.Context, c *mirrored.Copy, r mirrored.Resource) ([]Item, error) {
	if stream.CheckName(r.Name) != nil || serviceGroup.MatchString(r.Name) {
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
	return nil, c.SetCheckpoints(ctx, r.Name, r.Checkpoints, nil)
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
