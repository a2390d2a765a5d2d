package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
)

// AccessKey is a credential for signing requests.
type AccessKey = metadata.AccessKey

// Key returns an access key from this node's metadata.
func (b *Broker) Key(id string) (AccessKey, bool) {
	k, ok := b.meta.AccessKey(id)
	if !ok {
		return AccessKey{}, false
	}
	return *k, true
}

// Keys returns all access keys, ordered by ID.
func (b *Broker) Keys(ctx context.Context) ([]AccessKey, error) {
	if err := b.control.ChargeRead(ctx, control.OpListKeys, ""); err != nil {
		return nil, err
	}
	keys := b.meta.AccessKeys()
	out := make([]AccessKey, len(keys))
	for i, k := range keys {
		out[i] = *k
	}
	return out, nil
}

// AddKey adds an access key.
func (b *Broker) AddKey(ctx context.Context, k AccessKey) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.AddKey{Key: k})
	return err
}

// ChangeKey changes an access key, or removes it.
func (b *Broker) ChangeKey(ctx context.Context, c metadata.ChangeKey) error {
	_, err := b.control.ProposeSetting(ctx, &c)
	return err
}
