package keysvc

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// resolver is a key ring that also knows the stored names. Decrypt is the ring's own.
type resolver struct {
	keyring.KMS

	store func() *kv.Store
}

// WithNames returns a ring that also resolves KMS keys and aliases, or nil if ring is nil. It works on
// nodes that do not run the service. store is first called when a data key is generated, and only for a
// name that the ring lacks, so streams with the ring's own keys do not depend on the key-value store.
func WithNames(ring keyring.KMS, store func() *kv.Store) keyring.KMS {
	if ring == nil {
		return nil
	}
	return resolver{ring, store}
}

// GenerateDataKey implements keyring.KMS.
func (r resolver) GenerateDataKey(ctx context.Context, name, purpose string) (keyring.DataKey, error) {
	generated, ringErr := r.KMS.GenerateDataKey(ctx, name, purpose)
	if stream.CodeOf(ringErr) != stream.CodeKeyNotFound {
		return generated, ringErr
	}
	target, err := r.resolve(ctx, name)
	if isNotFound(err) {
		err = ringErr
	}
	if err != nil {
		return keyring.DataKey{}, err
	}
	return r.KMS.GenerateDataKey(ctx, target, purpose)
}

// resolve returns the name in the ring for a name that is not in it.
func (r resolver) resolve(ctx context.Context, name string) (string, error) {
	scope := keyname.ScopeOf(ctx)
	realm, name := split(scope.Realm, name)
	switch {
	case strings.HasPrefix(name, managedPrefix):
		return keyring.DefaultAlias, nil
	case realm == stream.Realm{}:
		return "", notFound(realm, name)
	}
	k, err := newDirectory(&service.Env{KV: r.store(), Keys: envelope.New(r.KMS)}).stored(ctx, realm, name)
	deleted := isNotFound(err) || err == nil && k.DeletionMs != 0
	if previous := keyring.WrappedBy(scope.Previous); deleted && previous != "" {
		return previous, nil
	}
	if err != nil {
		return "", err
	}
	return k.RingKey, k.checkUsable()
}
