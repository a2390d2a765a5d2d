package iam

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/iamsvc/internal/store"
)

// call is a request about an entity that exists.
type call[T any] struct {
	*awsapi.Request
	entity *T
	txn    *kv.Txn // nil in a read; otherwise entity is stored afterwards, or deleted if the action has set it to nil
}

// An action implements an operation on one entity. It is repeated if another write comes first.
type action[T any] func(context.Context, *call[T]) (shape.Reply, error)

// target describes how the requests of an operation name an entity of the caller's account.
type target[T any] struct {
	table store.Table[T]
	name  func(*awsapi.Request) string
	// admit rejects a request that may not use the entity stored under its name. It must reject nil.
	admit func(*awsapi.Request, *T) error
}

// A mode makes the handler of an action. It is either read or write.
type mode[T any] func(target[T], action[T]) handler

func read[T any](t target[T], do action[T]) handler {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		entity, err := t.table.Get(ctx, r.Caller.Account, t.name(r))
		if err == nil {
			err = t.admit(r, entity)
		}
		if err != nil {
			return nil, err
		}
		return do(ctx, &call[T]{Request: r, entity: entity})
	}
}

func write[T any](t target[T], do action[T]) handler {
	return func(ctx context.Context, r *awsapi.Request) (reply shape.Reply, err error) {
		err = t.table.Change(ctx, r.Caller.Account, t.name(r), func(entity *T, txn *kv.Txn) (*T, error) {
			c := &call[T]{r, entity, txn}
			err := t.admit(r, entity)
			if err == nil {
				reply, err = do(ctx, c)
			}
			return c.entity, err
		})
		return reply, err
	}
}

// tagActions returns the actions that set, remove and list the tags of an entity.
func tagActions[T any](common func(*T) *store.Entity) (set, remove, list action[T]) {
	set = func(_ context.Context, c *call[T]) (shape.Reply, error) { return nil, tag(c.Request, common(c.entity)) }
	remove = func(_ context.Context, c *call[T]) (shape.Reply, error) {
		return nil, untag(c.Request, common(c.entity))
	}
	list = func(_ context.Context, c *call[T]) (shape.Reply, error) { return listTags(c.Request, common(c.entity)) }
	return set, remove, list
}
