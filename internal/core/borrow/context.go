package borrow

import "context"

type arenaKey struct{}

// With lets the broker's read of one shard return blocks in the arena's memory.
func With(ctx context.Context, a *Arena) context.Context {
	return context.WithValue(ctx, arenaKey{}, a)
}

// From returns the arena that With has added, or nil.
func From(ctx context.Context) *Arena {
	a, _ := ctx.Value(arenaKey{}).(*Arena)
	return a
}
