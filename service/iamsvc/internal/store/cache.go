package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/stream"
)

const (
	pollInterval = 500 * time.Millisecond
	// unusedInterval replaces pollInterval until the first entity is stored.
	unusedInterval = 15 * time.Second
	// reloadTimeout is how long a writer waits for a node. An older copy may lack completed writes.
	reloadTimeout = 2 * time.Second
	// maxAge is how long a node that is cut off still accepts sessions. Access keys have the same limit.
	maxAge = time.Minute
)

const callReload broker.ServiceCall[cluster.Empty, cluster.Empty] = "identity.reload"

var errStale = stream.Errorf(stream.CodeUnavailable,
	"This node has no current copy of the IAM roles: it is starting, is cut off, or does not run the identity service. Try again, or try another node.")

// Cache is a node's copy of all roles and providers. It implements auth.Roles.
//
// The guard cannot wait for the network: it runs on the put path, and on the goroutine that reads a
// gRPC connection. Writers wait instead, until every node has reloaded. A node that misses such a call
// catches up by polling. While its copy is old, it reports an unknown role as a temporary failure
// rather than as deleted.
type Cache struct {
	store   *Store
	current atomic.Pointer[snapshot]
	loading chan struct{} // held during a reload, so that an older snapshot never replaces a newer one
	wake    wake.Signal
}

func newCache(s *Store) *Cache {
	c := &Cache{store: s, loading: make(chan struct{}, 1), wake: wake.New()}
	c.current.Store(&snapshot{})
	callReload.Handle(s.env.Broker, func(ctx context.Context, _ cluster.Empty) (cluster.Empty, error) {
		c.wake.Notify() // ends a wait of unusedInterval
		return cluster.Empty{}, c.reload(ctx)
	})
	return c
}

// Role implements auth.Roles.
func (c *Cache) Role(id string) (*auth.Role, error) {
	s := c.current.Load()
	return ifCurrent(c, s, s.roles[id])
}

// Provider implements auth.Roles.
func (c *Cache) Provider(id string) (*auth.Provider, error) {
	s := c.current.Load()
	return ifCurrent(c, s, s.providers[id])
}

// Keyring implements auth.Roles. A key stays in the ring for a day after it is replaced, which no session outlasts.
func (c *Cache) Keyring() stream.Keyring { return c.store.env.Broker.Cluster().Metadata().Keyring() }

// Issuer returns the provider that an operator has registered for an issuer's URL, or nil.
func (c *Cache) Issuer(url string) (*Provider, error) {
	s := c.current.Load()
	return ifCurrent(c, s, s.issuers[url])
}

// ifCurrent returns the result of a lookup in s, unless s is too old for it.
func ifCurrent[T any](c *Cache, s *snapshot, found *T) (*T, error) {
	if age := time.Since(s.checked); age > maxAge || found == nil && age > reloadTimeout {
		c.wake.Notify()
		return nil, errStale
	}
	return found, nil
}

// Poll keeps the cache current until ctx ends.
func (c *Cache) Poll(ctx context.Context) {
	env := c.store.env
	for asked := false; ctx.Err() == nil; {
		pause := unusedInterval
		if asked || env.KV.InUse() { // reading an unused store would need the metadata leader
			switch err := c.reload(ctx); {
			case err != nil && stream.CodeOf(err) == stream.CodeCorrupt:
				env.Logger.Error("cannot load the IAM roles; their sessions will be rejected", "error", err)
				retry.Sleep(ctx, unusedInterval)
			case err != nil:
				retry.Sleep(ctx, pollInterval) // rejected callers must not drive the retries
				continue
			case c.current.Load().revision != 0:
				pause = pollInterval
			}
		}
		select {
		case <-c.wake:
			asked = true
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// reload brings in every write that was complete when it was called. It reads one row if there is none.
func (c *Cache) reload(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*reloadTimeout)
	defer cancel()
	select {
	case c.loading <- struct{}{}:
		defer func() { <-c.loading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	next := *c.current.Load()
	next.checked = time.Now()
	marker, err := c.store.env.KV.Get(ctx, partition, []byte(changesKey))
	if err == nil && marker.Revision != next.revision {
		next.revision = marker.Revision
		err = next.load(ctx, c.store)
	}
	if err == nil {
		c.current.Store(&next)
	}
	return err
}

// reloadEverywhere ignores failures, because the write has been committed and nodes also poll.
func (c *Cache) reloadEverywhere(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	b := c.store.env.Broker
	fanout.Ask(ctx, append(fanout.Peers(b.Cluster()), ""), func(node string) (cluster.Empty, error) {
		return callReload.At(ctx, b, node, cluster.Empty{})
	})
}
