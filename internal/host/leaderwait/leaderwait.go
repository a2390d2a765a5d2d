// Package leaderwait lets a caller limit how long the calls below it wait for a Raft leader.
package leaderwait

import "context"

type briefKey struct{}

// Brief returns a context whose calls wait for a leadership transfer but not for an election, and then
// fail with a retryable error. Unlike a deadline, it does not interrupt a write that a leader has accepted.
// It is for callers that hold up others, or whose client gives up sooner than an election ends.
func Brief(ctx context.Context) context.Context { return context.WithValue(ctx, briefKey{}, true) }

// IsBrief reports whether ctx descends from a call to Brief.
func IsBrief(ctx context.Context) bool { return ctx.Value(briefKey{}) != nil }
