// Package restorehold keeps a restored cluster from acting on the objects of the cluster that was backed up.
//
// A restore or a recovery gives the cluster a new ID. A resource with outside effects stores the ID when a
// user creates or changes it, and is paused while the stored ID is another:
//
//	rule.Cluster = restorehold.Cluster(env)
//	…
//	if rule.Cluster != restorehold.Cluster(env) { return nil } // in the job
//
// A Hold shows such resources to the operator, and lets "runnel cluster resume" resume them.
package restorehold

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Cluster returns the ID of the node's cluster.
func Cluster(env *service.Env) string {
	return fmt.Sprintf("%x", env.Broker.Cluster().Metadata().Cluster())
}

// Hold describes one type of resource that is restored paused.
type Hold[T any] struct {
	Type string // such as "subscription filter"
	// Key returns a resource's place in its collection.
	Key func(*T) (of stream.Realm, name string)
	// Cluster returns the field with the stored ID, or nil if the resource has nothing to pause.
	Cluster func(*T) *string
	// Obstacle, if set, returns why a resource cannot be resumed yet, or "".
	Obstacle func(*service.Env, *T) string
}

// Register reports the paused resources of a collection, which the service must watch, and resumes them on request.
func (h Hold[T]) Register(env *service.Env, c resource.Collection[T]) {
	board := env.Broker.Cluster().Health()
	board.Add(func() (conditions []health.Condition) {
		for _, v := range h.paused(c.Cached().All, Cluster(env)) {
			conditions = append(conditions, h.describe(v).Condition())
		}
		return conditions
	})
	board.AddResumer(func(ctx context.Context, dryRun bool) (all []health.Paused, err error) {
		if !env.KV.InUse() {
			return nil, nil
		}
		snapshot, err := c.Snapshot(ctx)
		if err != nil {
			return nil, err
		}
		for _, v := range h.paused(snapshot.All, Cluster(env)) {
			paused := h.describe(v)
			if h.Obstacle != nil {
				paused.Obstacle = h.Obstacle(env, v)
			}
			all = append(all, paused)
			if !dryRun && paused.Obstacle == "" {
				err = errors.Join(err, h.resume(ctx, c, v, Cluster(env)))
			}
		}
		return all, err
	})
}

// In returns the paused resources in a data directory, for the list that a restore prints; see
// node/recovery. read returns all items of a partition.
func (h Hold[T]) In(def resource.Definition[T], read func(kv.Partition) ([]kv.Item, error), cluster string) (all []health.Paused, _ error) {
	items, err := read(def.Partition)
	if err != nil {
		return nil, err
	}
	stored, err := def.Among(items)
	for _, v := range h.paused(stored, cluster) {
		all = append(all, h.describe(v))
	}
	return all, err
}

func (h Hold[T]) paused(all []*T, cluster string) (found []*T) {
	for _, v := range all {
		if stored := h.Cluster(v); stored != nil && *stored != cluster {
			found = append(found, v)
		}
	}
	return found
}

func (h Hold[T]) describe(v *T) health.Paused {
	of, name := h.Key(v)
	if of.Region != "" {
		name += " (" + of.Account + ", " + of.Region + ")"
	}
	return health.Paused{Type: h.Type, Name: name}
}

func (h Hold[T]) resume(ctx context.Context, c resource.Collection[T], v *T, cluster string) error {
	of, name := h.Key(v)
	_, err := c.Change(ctx, of, name, func(stored *T, _ *kv.Txn) (*T, error) {
		if stored == nil || h.Cluster(stored) == nil {
			return nil, resource.ErrUnchanged
		}
		*h.Cluster(stored) = cluster
		return stored, nil
	})
	return err
}
