package flow

import (
	"context"
	"math"
	"sync"
)

// Credit is the number of bytes that a subscriber is still willing to receive.
type Credit struct {
	mu     sync.Mutex
	bytes  uint64
	raised chan struct{} // signals that the credit has grown
}

// NewCredit returns a credit of zero bytes.
func NewCredit() *Credit {
	return &Credit{raised: make(chan struct{}, 1)}
}

// Add raises the credit. It saturates instead of overflowing.
func (c *Credit) Add(bytes uint64) {
	c.mu.Lock()
	c.bytes += min(bytes, math.MaxUint64-c.bytes)
	c.mu.Unlock()
	select {
	case c.raised <- struct{}{}:
	default:
	}
}

// Use lowers the credit, but not below zero.
func (c *Credit) Use(bytes uint64) {
	c.mu.Lock()
	c.bytes -= min(bytes, c.bytes)
	c.mu.Unlock()
}

// Left returns the remaining credit.
func (c *Credit) Left() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// AtLeast waits until the credit reaches bytes and returns it. Only one goroutine may wait at a time.
func (c *Credit) AtLeast(ctx context.Context, bytes uint64) (uint64, error) {
	for {
		if have := c.Left(); have >= bytes {
			return have, nil
		}
		select {
		case <-c.raised:
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}
