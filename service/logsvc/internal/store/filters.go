package store

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const maxFilters = 5 // of a group

// Filter is a subscription filter.
type Filter struct {
	ID           string       `json:"id"` // changes with each update
	Realm        stream.Realm `json:"realm"`
	Group        string       `json:"group"`
	Name         string       `json:"name"`
	Pattern      string       `json:"pattern"`
	Destination  string       `json:"destination"`
	RoleARN      string       `json:"roleArn,omitempty"`
	Distribution string       `json:"distribution"`
	CreatedMs    int64        `json:"createdMs"`
	// Writer puts records: the role or, if that did not exist, the caller. It is zero for a function.
	Writer  principal.Principal `json:"writer,omitzero"`
	Cluster string              `json:"cluster"` // see package restorehold
}

// Key returns GROUP:NAME. Neither part can have a colon.
func (f *Filter) Key() string { return filterKey(f.Group, f.Name) }

func filterKey(group, name string) string { return group + ":" + name }

func positionKey(of stream.Realm, filter string) []byte { return kvdoc.Key("position", of, filter) }

var filters = resource.Definition[Filter]{Partition: Partition, Kind: "filter", Watched: true}

// Hold pauses the filters of a restored cluster.
var Hold = restorehold.Hold[Filter]{
	Type:    "subscription filter",
	Key:     func(f *Filter) (stream.Realm, string) { return f.Realm, f.Key() },
	Cluster: func(f *Filter) *string { return &f.Cluster },
}

// PausedByRestore is Hold.In.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return Hold.In(filters, read, cluster)
}

// CheckRoom returns an error if the group cannot have a filter with that name.
func (g *Group) CheckRoom(filter string) error {
	if len(g.Filters) >= maxFilters && !slices.Contains(g.Filters, filter) {
		return stream.Errorf(stream.CodeLimitExceeded, "Log group %s has %d subscription filters, which is the limit.", g.Name, maxFilters)
	}
	return nil
}

// PutFilter creates a filter that begins after the group's last event, or replaces one and keeps its position.
func (s *Store) PutFilter(ctx context.Context, g *Group, f Filter) error {
	end, err := s.end(ctx, g)
	if err != nil {
		return err
	}
	f.ID, f.Cluster, f.CreatedMs = uuid.NewString(), restorehold.Cluster(s.env), s.env.Now().UnixMilli()
	_, err = s.Filters.Change(ctx, f.Realm, f.Key(), func(old *Filter, txn *kv.Txn) (*Filter, error) {
		if old != nil {
			f.CreatedMs = old.CreatedMs
			return &f, nil
		}
		kvdoc.Put(txn, positionKey(f.Realm, f.Key()), end)
		_, err := s.Groups.In(txn).Update(ctx, g.Realm, g.Name, func(stored *Group) error {
			if stored.ID != g.ID {
				return errNoGroup
			}
			err := stored.CheckRoom(f.Name)
			stored.Filters = append(stored.Filters, f.Name)
			slices.Sort(stored.Filters)
			return err
		})
		return &f, err
	})
	return err
}

// DeleteFilter deletes a filter and its position.
func (s *Store) DeleteFilter(ctx context.Context, g *Group, name string) error {
	_, err := s.Filters.Change(ctx, g.Realm, filterKey(g.Name, name), func(f *Filter, txn *kv.Txn) (*Filter, error) {
		if f == nil {
			return nil, missing("subscription filter")(g.Realm, name)
		}
		txn.Delete = append(txn.Delete, positionKey(f.Realm, f.Key()))
		_, err := s.Groups.In(txn).Update(ctx, g.Realm, g.Name, func(stored *Group) error {
			stored.Filters = slices.DeleteFunc(stored.Filters, func(other string) bool { return other == name })
			return nil
		})
		return nil, err
	})
	return err
}

// ListFilters returns the filters of a group whose names begin with prefix, by name.
func (s *Store) ListFilters(ctx context.Context, of stream.Realm, group, prefix string) ([]*Filter, error) {
	return listAll[Filter](ctx, s.env.KV, kvdoc.Key(filters.Kind, of, filterKey(group, prefix)))
}
