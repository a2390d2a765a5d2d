package access

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/service"
)

// keyChangeWait is how long an unresponsive node can delay the response to a change of a key.
const keyChangeWait = 2 * time.Second

// KeyStore changes access keys and then waits for the nodes. Each node authenticates from its own
// metadata, and SDKs do not retry a request whose key is unknown.
type KeyStore struct{ Broker *broker.Broker }

// Keys returns all access keys.
func (c KeyStore) Keys(ctx context.Context) ([]metadata.AccessKey, error) { return c.Broker.Keys(ctx) }

// AddKey adds an access key.
func (c KeyStore) AddKey(ctx context.Context, k metadata.AccessKey) error {
	return c.await(ctx, c.Broker.AddKey(ctx, k))
}

// ChangeKey changes or removes an access key.
func (c KeyStore) ChangeKey(ctx context.Context, change metadata.ChangeKey) error {
	return c.await(ctx, c.Broker.ChangeKey(ctx, change))
}

func (c KeyStore) await(ctx context.Context, err error) error {
	if err != nil {
		return err
	}
	wait := keyChangeWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2) // the response has the only copy of a new secret that the caller gets
	}
	service.AwaitMetadata(ctx, c.Broker, wait)
	return nil
}
