package client

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// AssignBucket makes an account, given by its 12-digit ID, the owner of a bucket. In strict mode,
// delivery streams of other accounts that name the bucket are paused. It requires operator access.
func (c *Client) AssignBucket(ctx context.Context, bucket, account string) error {
	_, err := c.deliveryControl(mutating).AssignBucket(ctx, &runnelv1.AssignBucketRequest{Bucket: bucket, Account: account})
	return err
}
