package client

import (
	"context"
	"slices"
	"sync"
)

// askedKeys is a context that notes the keys for which it has no value.
//
// gRPC, interceptors and credentials may take metadata, a token or a trace from the context of a call. A
// shared call has none of its subscriptions' contexts, so a subscription may use it only if its own context
// would have given the same answers.
type askedKeys struct {
	context.Context

	mu   sync.Mutex
	keys []any
}

// maxAskedKeys bounds the keys of an interceptor that asks for every message.
const maxAskedKeys = 256

// Value implements context.Context.
func (c *askedKeys) Value(key any) any {
	value := c.Context.Value(key)
	if value == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.keys) < maxAskedKeys {
			c.keys = append(c.keys, key)
		}
	}
	return value
}

// anyIn reports whether ctx has a value for one of the keys.
func (c *askedKeys) anyIn(ctx context.Context) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.keys, func(key any) bool { return ctx.Value(key) != nil })
}
