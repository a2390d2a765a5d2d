package bucketclaim

import (
	"context"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// Served is the buckets that the S3 API serves from an object store. Delivery may use no others, because the
// node's credentials can also reach the cluster's own data there.
type Served interface {
	// Ensure creates a bucket for a realm unless it is served already. It never adopts an existing one.
	Ensure(ctx context.Context, realm stream.Realm, bucket string) error
	// Adopt changes the claim on an existing bucket so that it is served, as an operator has asked.
	Adopt(ctx context.Context, bucket string, c *Claim) error
	// CheckKMSKey returns an error unless the object store encrypts objects with that key.
	CheckKMSKey(ctx context.Context, key string) error
	// ForDelivery returns a bucket whose calls fail while it is not served.
	ForDelivery(bucket, kmsKey string) destination.Store
}
