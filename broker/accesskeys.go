package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
)

// AccessKey is what a caller signs requests with.
type AccessKey = metadata.AccessKey

// Key is an access key as this node knows it.
func (b *Broker) Key(id string) (AccessKey, bool) {
	k, ok := b.meta.AccessKey(id)
	if !ok {
		return AccessKey{}, false
	}
	return *k, true
}

// Keys are all access keys, by id.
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
