// Package keyname carries what is needed to look up the name of an encryption key. The names in the key
// ring hold for the whole cluster, but KMS keys and aliases belong to an account and region. The released
// interface keyring.KMS has no parameter for those, so they travel in the context.
package keyname

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

// Scope describes the resource that needs a data key.
type Scope struct {
	// Realm is where an ID or alias is looked up. Without it, only ARNs and the ring's own names resolve.
	Realm stream.Realm
	// Previous is the wrapped data key that is being replaced, if any. If the name has been deleted,
	// the ring key that wrapped Previous is used.
	Previous []byte
}

type scopeKey struct{}

// With returns a context for generating a data key in a scope.
func With(ctx context.Context, s Scope) context.Context { return context.WithValue(ctx, scopeKey{}, s) }

// ForStream is With for the full name of a stream or delivery stream.
func ForStream(ctx context.Context, home stream.Realm, name string, previous []byte) context.Context {
	realm, _ := home.Split(home.Shown(logstore.Shown(home, name)))
	return With(ctx, Scope{realm, previous})
}

// ScopeOf returns the scope of ctx, or the zero Scope.
func ScopeOf(ctx context.Context) Scope {
	s, _ := ctx.Value(scopeKey{}).(Scope)
	return s
}
