// Package store keeps log groups, their log streams and their subscription filters in the key-value store,
// and the events of each group in a hidden stream with one shard. It checks no permissions.
//
// Storing events writes no row. Events are appended in the order of their arrival, and a node that searches
// a group builds an index of it in memory. docs/internals/formats/logs.md describes the rows and records.
package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Partition holds all rows of the service.
const Partition kv.Partition = "logs"

const (
	maxGroups = 1000 // of an account; every node measures each once a second
	msPerDay  = 24 * 60 * 60 * 1000
)

// Group is a log group.
type Group struct {
	ID            string            `json:"id"` // differs from the ID of a deleted group with the same name
	Realm         stream.Realm      `json:"realm"`
	Name          string            `json:"name"`
	CreatedMs     int64             `json:"createdMs"`
	RetentionDays int64             `json:"retentionDays,omitempty"`
	Class         string            `json:"class,omitempty"`
	Protected     bool              `json:"protected,omitempty"`
	Tags          map[string]string `json:"tags,omitempty"`
	Key           Key               `json:"key,omitzero"`
	// Implicit is set if the output of a resource created the group, until a user creates it too.
	Implicit bool `json:"implicit,omitempty"`

	Streams      int      `json:"streams,omitempty"`
	LastStreamID uint64   `json:"lastStreamId,omitempty"`
	Filters      []string `json:"filters,omitempty"` // sorted names
}

// HorizonMs returns the timestamp before which events have expired.
func (g *Group) HorizonMs(nowMs int64) int64 {
	if g.RetentionDays == 0 {
		return 0
	}
	return nowMs - g.RetentionDays*msPerDay
}

// StreamARN returns the ARN of a log stream. Policies see a request for the whole group with an empty name.
func StreamARN(of stream.Realm, group, name string) string {
	return logsink.GroupARN(of, group) + ":log-stream:" + name
}

// Store is safe for concurrent use.
type Store struct {
	// Groups and Filters may be read and updated. Only the methods of Store may create or delete them.
	Groups  resource.Collection[Group]
	Filters resource.Collection[Filter]

	env        *service.Env
	streams    resource.Collection[Stream]
	maxStreams int // of a group
	reads      *memory.Share
	throttle   *throttle
	indexes    indexCache
	defaultKey atomic.Pointer[envelope.Ref]
}

// New returns the store of a node, and writes nothing.
func New(env *service.Env) *Store {
	return &Store{
		env: env, maxStreams: 10_000, throttle: newThrottle(), reads: env.Memory.Share(memory.LogReads), Filters: resource.New(env, filters),
		streams: resource.New(env, resource.Definition[Stream]{Partition: Partition, Kind: streamKind, NotFound: missing("log stream")}),
		Groups: resource.New(env, resource.Definition[Group]{
			Partition: Partition, Kind: "group", Noun: "Log group", NotFound: missing("log group"),
			Quota: resource.Quota{Limit: maxGroups, AllRegions: true}, Tags: func(g *Group) *map[string]string { return &g.Tags },
		}),
	}
}

// missing has AWS's words, because log agents look for them.
func missing(noun string) resource.ErrorFunc {
	return func(stream.Realm, string) error {
		return stream.Errorf(stream.CodeNotFound, "The specified %s does not exist.", noun)
	}
}

var errNoGroup = missing("log group")(stream.Realm{}, "")

// Group returns a log group, or an error with stream.CodeNotFound.
func (s *Store) Group(ctx context.Context, of stream.Realm, name string) (*Group, error) {
	return s.Groups.Get(ctx, of, name)
}

// CreateGroup stores a new group with the settings of g, and returns it. If g is implicit, it returns the
// group that has the name already.
//
// A user's group takes over a recent implicit one, with its events. Functions start much sooner than on AWS, and
// usually need no right to create their group, so they would win races that they lose there.
func (s *Store) CreateGroup(ctx context.Context, g Group) (*Group, error) {
	if err := formatgate.Require(ctx, s.env.Broker.Cluster(), "a log group"); err != nil {
		return nil, err
	}
	g.ID, g.CreatedMs = uuid.NewString(), s.env.Now().UnixMilli()
	return s.Groups.Change(ctx, g.Realm, g.Name, func(old *Group, _ *kv.Txn) (*Group, error) {
		switch {
		case old == nil:
			return &g, nil
		case g.Implicit:
			return nil, resource.ErrUnchanged
		case !old.Implicit, !s.isRecent(old.CreatedMs),
			len(old.Tags) > 0 || old.Protected || old.Key.ID != "" || old.RetentionDays > 0 || len(old.Filters) > 0: // a user has configured it
			return nil, stream.Errorf(stream.CodeInUse, "The specified log group already exists")
		}
		// Tags alone guard the takeover, so that a stack can give the group back by removing its own.
		old.Implicit, old.Class, old.Protected, old.Tags, old.Key = len(g.Tags) > 0, g.Class, g.Protected, g.Tags, g.Key
		return old, nil
	})
}

// isRecent reports whether an implicit group or log stream may stem from the deployment that is under way.
// An older one is not taken over, because that deployment's rollback would delete its history.
func (s *Store) isRecent(createdMs int64) bool {
	return s.env.Now().Sub(time.UnixMilli(createdMs)) < time.Hour
}

// DeleteGroup deletes a group with its log streams, filters and events.
func (s *Store) DeleteGroup(ctx context.Context, of stream.Realm, name string) error {
	var deleted *Group
	_, err := s.Groups.Change(ctx, of, name, func(g *Group, txn *kv.Txn) (*Group, error) {
		if deleted = g; g == nil {
			return nil, errNoGroup
		}
		if g.Protected {
			return nil, stream.Errorf(stream.CodeValidation, "Log group %s has deletion protection. Disable it first.", name)
		}
		if g.Streams > 0 {
			txn.DeleteRanges = append(txn.DeleteRanges, kv.Prefix(kvdoc.Key(streamKind, of, g.ID, "")))
		}
		for _, filter := range g.Filters {
			key := filterKey(name, filter)
			txn.Delete = append(txn.Delete, positionKey(of, key))
			if _, err := s.Filters.In(txn).Change(ctx, of, key, func(*Filter, *kv.Txn) (*Filter, error) { return nil, nil }); err != nil {
				return nil, err
			}
		}
		return nil, nil
	})
	if err == nil {
		_ = s.reconcile(ctx, deleted.hiddenName(), nil) // Sweep tries again
	}
	return err
}

// ListGroups returns the groups whose names begin with prefix, by name.
func (s *Store) ListGroups(ctx context.Context, of stream.Realm, prefix string) ([]*Group, error) {
	return listAll[Group](ctx, s.env.KV, kvdoc.Key("group", of, prefix))
}

func listAll[T any](ctx context.Context, rows *kv.Store, prefix []byte) (all []*T, err error) {
	err = scan(ctx, rows, prefix, func(_ []byte, v *T) { all = append(all, v) })
	return all, err
}

func scan[T any](ctx context.Context, rows *kv.Store, prefix []byte, visit func(key []byte, v *T)) error {
	for q := (&kv.Query{Range: kv.Prefix(prefix)}); q != nil; {
		page, err := rows.Scan(ctx, Partition, *q)
		if err != nil {
			return err
		}
		for _, item := range page.Items {
			v, err := kvdoc.Decode[T](item)
			if err != nil {
				return err
			}
			visit(item.Key, v)
		}
		q = page.Next
	}
	return nil
}
