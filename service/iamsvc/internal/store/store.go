// Package store keeps roles, managed policies and identity providers in the key-value store, and a copy
// of them in the memory of each strict node. docs/internals/formats/roles.md describes the rows.
package store

import (
	"context"
	"path"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	partition  = "iam"
	changesKey = "changes" // a counter that every write raises
	// maxAccountBytes limits the rows of an account, because every strict node holds them in memory.
	maxAccountBytes = 4 << 20
)

// Store is safe for concurrent use.
type Store struct {
	Roles     Table[Role]
	Policies  Table[Policy]
	Providers Table[Provider]
	Cache     *Cache

	env *service.Env
}

// New returns the store, and writes nothing.
func New(env *service.Env) *Store {
	s := &Store{env: env}
	s.Roles, s.Policies, s.Providers = newTable[Role](s, "role"), newTable[Policy](s, "policy"), newTable[Provider](s, "provider")
	s.Cache = newCache(s)
	return s
}

// RoleByARN returns the role that has exactly this ARN, or nil.
func (s *Store) RoleByARN(ctx context.Context, arn string) (*Role, error) {
	realm, name, ok := awsarn.Parse(arn, "iam", "role/")
	if !ok {
		return nil, nil
	}
	role, err := s.Roles.Get(ctx, realm.Account, path.Base(name))
	if role == nil || role.ARN != arn {
		return nil, err
	}
	return role, nil
}

// RequireUnchanged makes txn fail if any entity is written from now on.
func (s *Store) RequireUnchanged(ctx context.Context, txn *kv.Txn) error {
	marker, err := s.env.KV.Get(ctx, partition, []byte(changesKey))
	txn.If = append(txn.If, kv.Condition{Key: []byte(changesKey), Revision: marker.Revision})
	return err
}

// charge adds a change of size to an account's counter. Concurrent writes can exceed the limit by their own size.
func (s *Store) charge(ctx context.Context, txn *kv.Txn, account string, delta int64) error {
	key := []byte("bytes/" + account)
	txn.Add = append(txn.Add, kv.Add{Key: key, Delta: delta}, kv.Add{Key: []byte(changesKey), Delta: 1})
	if delta <= 0 {
		return nil
	}
	used, err := s.env.KV.Get(ctx, partition, key)
	if err == nil && used.Counter()+delta > maxAccountBytes {
		err = stream.Errorf(stream.CodeLimitExceeded, "The roles and policies of account %s would exceed %d MiB. Delete some first.", account, maxAccountBytes>>20)
	}
	return err
}

// Table holds one kind of entity. Names are unique within an account, whatever their case.
type Table[T any] struct {
	store *Store
	rows  resource.Collection[T]
}

func newTable[T any](s *Store, kind string) Table[T] {
	return Table[T]{s, resource.New(s.env, resource.Definition[T]{
		Partition: partition, Kind: kind, Layout: resource.Layout[T]{Global: true, Unique: true},
	})}
}

func rowName(account, name string) string { return account + "/" + strings.ToLower(name) }

// In returns a view whose Get makes txn depend on what it reads.
func (t Table[T]) In(txn *kv.Txn) Table[T] { return Table[T]{t.store, t.rows.In(txn)} }

// Get returns an entity, or nil.
func (t Table[T]) Get(ctx context.Context, account, name string) (*T, error) {
	v, err := t.rows.Get(ctx, stream.Realm{}, rowName(account, name))
	if err != nil && stream.CodeOf(err) == stream.CodeNotFound {
		return nil, nil
	}
	return v, err
}

// List returns all entities of an account.
func (t Table[T]) List(ctx context.Context, account string) (all []*T, _ error) {
	for page := (resource.Page{}); ; {
		found, next, err := t.rows.List(ctx, stream.Realm{}, page, account)
		all, page.After = append(all, found...), next
		if next == "" || err != nil {
			return all, err
		}
	}
}

// Create stores a new entity. If the name is taken, the error has stream.CodeInUse.
func (t Table[T]) Create(ctx context.Context, account, name string, v *T) error {
	if err := formatgate.Require(ctx, t.store.env.Broker.Cluster(), "IAM"); err != nil {
		return err
	}
	return t.Change(ctx, account, name, func(old *T, _ *kv.Txn) (*T, error) {
		if old != nil {
			return nil, stream.Errorf(stream.CodeInUse, "An entity with name %s already exists.", name)
		}
		return v, nil
	})
}

// Change is resource.Collection.Change. When it returns, every node that can be reached enforces the change.
func (t Table[T]) Change(ctx context.Context, account, name string, change func(old *T, txn *kv.Txn) (*T, error)) error {
	_, err := t.rows.Change(ctx, stream.Realm{}, rowName(account, name), func(old *T, txn *kv.Txn) (*T, error) {
		before := sizeOf(old)
		v, err := change(old, txn)
		if err != nil {
			return nil, err
		}
		return v, t.store.charge(ctx, txn, account, sizeOf(v)-before)
	})
	if t.store.env.Strict && (err == nil || kv.OutcomeUnknown(err)) {
		t.store.Cache.reloadEverywhere(ctx)
	}
	return err
}

func sizeOf[T any](v *T) int64 {
	if v == nil {
		return 0
	}
	return int64(len(kvdoc.Encode(v)))
}
