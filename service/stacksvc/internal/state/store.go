// Package state stores stacks, with their resources, events, change sets and exports, in one partition
// of the key-value store. docs/internals/formats/stacks.md describes the rows.
package state

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/stream"
)

// Partition holds all rows, so that an export and its importers change in one transaction.
const Partition = "stacks"

// Limits for each account and region, and for each stack.
const (
	maxStacks        = 2000
	maxDeletedStacks = 100 // that can still be described
	maxEvents        = 5000
	maxStackBytes    = 256 << 10 // every event rewrites the main row
	maxReasonBytes   = 2000
)

// WorkDefinition declares the collection of unfinished operations. Their names are NAME/ID of the stacks.
var WorkDefinition = resource.Definition[Work]{Partition: Partition, Kind: "work", Noun: "Stack operation", Watched: true}

// Hold keeps a restored cluster from continuing operations.
var Hold = restorehold.Hold[Work]{
	Type:     "operation of stack",
	Key:      func(w *Work) (stream.Realm, string) { return w.Realm, w.Name + "/" + w.StackID },
	Cluster:  func(w *Work) *string { return &w.Cluster },
	Obstacle: obstacle,
}

// obstacle keeps an operation paused if all its calls would be denied, including the calls of its rollback.
func obstacle(env *service.Env, w *Work) string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	switch s, err := kvdoc.Get[Stack](ctx, kvdoc.Partition{Store: env.KV, Name: Partition}, stackKey(w.Realm, w.StackID), nil); {
	case err != nil:
		return err.Error()
	case s != nil && s.Busy() && principal.IsKeyError(env.Guard.Authorize(s.Operation.Principal.Caller(s.Realm), "cloudformation:DescribeStacks", s.ARN())):
		return "the access key or role that it acts as is gone; call " + s.TakenOverBy() + " with a new one"
	}
	return ""
}

// TakenOverBy returns the API call that gives a paused operation its caller's rights, and lets it end.
func (s *Stack) TakenOverBy() string {
	switch s.Status {
	case UpdateInProgress:
		return "CancelUpdateStack"
	case UpdateCleanup, UpdateRollbackInProgress, UpdateRollbackCleanup:
		return "ContinueUpdateRollback"
	}
	return "DeleteStack"
}

// Paused reports whether a restore has paused the operation of a root stack.
func (s *Store) Paused(ctx context.Context, stack *Stack) (bool, error) {
	w, err := s.Work.Get(ctx, stack.Realm, stack.Name+"/"+stack.ID)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return false, nil
	}
	return err == nil && stack.Busy() && w.Cluster != restorehold.Cluster(s.env), err
}

// Store is safe for concurrent use.
type Store struct {
	Work resource.Collection[Work]

	env   *service.Env
	docs  kvdoc.Partition
	names resource.Collection[string] // the IDs of the stacks that are not deleted
	key   atomic.Pointer[envelope.Ref]
}

// New returns the store of a node.
func New(env *service.Env) *Store {
	return &Store{
		Work: resource.New(env, WorkDefinition), env: env, docs: kvdoc.Partition{Store: env.KV, Name: Partition},
		names: resource.New(env, resource.Definition[string]{
			Partition: Partition, Kind: "name", Noun: "Stack", Quota: resource.Quota{Limit: maxStacks},
			Exists: func(_ stream.Realm, name string) error {
				return &awsapi.Error{Code: "AlreadyExistsException", Message: "Stack [" + name + "] already exists"}
			},
		}),
	}
}

// Invalid returns CloudFormation's error for a request that cannot be carried out.
func Invalid(format string, args ...any) error {
	return &awsapi.Error{Code: "ValidationError", Message: fmt.Sprintf(format, args...)}
}

func stackKey(of stream.Realm, id string) []byte { return kvdoc.Key("stack", of, id) }

func rowKey(stackID, kind, name string) []byte {
	return []byte("rows/" + stackID + "/" + kind + "/" + name)
}

// Get returns the stack with an ID, or nil.
func (s *Store) Get(ctx context.Context, of stream.Realm, id string) (*Stack, error) {
	return kvdoc.Get[Stack](ctx, s.docs, stackKey(of, id), nil)
}

// Find returns the stack with a name or ARN, or nil. Only an ARN finds a deleted stack.
func (s *Store) Find(ctx context.Context, of stream.Realm, name string) (*Stack, error) {
	if strings.HasPrefix(name, "arn:") {
		found, err := s.Get(ctx, of, name[strings.LastIndex(name, "/")+1:])
		if found == nil || found.ARN() != name {
			return nil, err
		}
		return found, nil
	}
	id, err := s.names.Get(ctx, of, name)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	found, err := s.Get(ctx, of, *id)
	if found != nil && found.Status == DeleteComplete { // since the name was read
		return nil, nil
	}
	return found, err
}

func list[T any](ctx context.Context, s *Store, prefix []byte, page kvdoc.Page) (found []*T, next string, _ error) {
	items, next, err := s.docs.List(ctx, prefix, page)
	for _, item := range items {
		v, err := kvdoc.Decode[T](item)
		if err != nil {
			return nil, "", err
		}
		found = append(found, v)
	}
	return found, next, err
}

// each visits the rows under a prefix.
func (s *Store) each(ctx context.Context, prefix []byte, visit func(kv.Item) error) error {
	for query := (&kv.Query{Range: kv.Prefix(prefix)}); query != nil; {
		page, err := s.env.KV.Scan(ctx, Partition, *query)
		for i := 0; err == nil && i < len(page.Items); i++ {
			err = visit(page.Items[i])
		}
		if err != nil {
			return err
		}
		query = page.Next
	}
	return nil
}

// List returns a page of a realm's stacks, deleted ones included.
func (s *Store) List(ctx context.Context, of stream.Realm, after string) ([]*Stack, string, error) {
	return list[Stack](ctx, s, stackKey(of, ""), kvdoc.Page{After: after, Limit: 1000})
}

// EachStack visits the stacks of all accounts and regions.
func (s *Store) EachStack(ctx context.Context, visit func(*Stack)) error {
	return s.each(ctx, []byte("stack/"), func(item kv.Item) error {
		found, err := kvdoc.Decode[Stack](item)
		if err == nil {
			visit(found)
		}
		return err
	})
}

// Events returns a page of a stack's events, newest first. Pages are long, because some tools read only
// the first and need the start of the operation in it.
func (s *Store) Events(ctx context.Context, stackID, after string) ([]*Event, string, error) {
	return list[Event](ctx, s, rowKey(stackID, "event", ""), kvdoc.Page{After: after, Limit: maxEvents / 2, Reverse: true})
}

// Instances returns a stack's resources in the order of their logical IDs.
func (s *Store) Instances(ctx context.Context, stackID string) (all []*Instance, err error) {
	err = s.each(ctx, rowKey(stackID, "resource", ""), func(item kv.Item) error {
		all = append(all, new(Instance))
		return s.decode(ctx, item, all[len(all)-1])
	})
	return all, err
}

// Definition returns the definition of a stack's or a change set's version.
func (s *Store) Definition(ctx context.Context, stackID string, v Version) (*plan.Definition, error) {
	item, err := s.env.KV.Get(ctx, Partition, rowKey(stackID, "definition", v.Definition))
	if err != nil {
		return nil, err
	}
	if item.Revision == 0 {
		return nil, Invalid("The stack has no template: it has not been created yet, has been deleted, or has just changed.")
	}
	d := new(plan.Definition)
	return d, s.decode(ctx, item, d)
}
