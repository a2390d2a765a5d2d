package client

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// TagDelivery adds or overwrites tags of a delivery stream. Other tags are unchanged.
func (c *Client) TagDelivery(ctx context.Context, name string, tags map[string]string) error {
	_, err := c.deliveries(mutating).TagDelivery(ctx, &runnelv1.TagDeliveryRequest{Name: name, Tags: tags})
	return err
}

// UntagDelivery removes the tags with the given keys from a delivery stream.
func (c *Client) UntagDelivery(ctx context.Context, name string, keys ...string) error {
	_, err := c.deliveries(mutating).UntagDelivery(ctx, &runnelv1.UntagDeliveryRequest{Name: name, Keys: keys})
	return err
}

// DeliveryTags returns the tags of a delivery stream.
func (c *Client) DeliveryTags(ctx context.Context, name string) (tags map[string]string, err error) {
	resp, err := c.deliveries(idempotent).ListDeliveryTags(ctx, &runnelv1.ListDeliveryTagsRequest{Name: name})
	return resp.GetTags(), err
}

// StartDeliveryEncryption enables encryption at rest for records that are put into a delivery
// stream after this call. key is a key ID; "" means alias/aws/kinesis.
func (c *Client) StartDeliveryEncryption(ctx context.Context, name, key string) error {
	_, err := c.deliveries(mutating).StartDeliveryEncryption(ctx, &runnelv1.StartDeliveryEncryptionRequest{Name: name, Key: key})
	return err
}

// StopDeliveryEncryption disables encryption at rest for records that are put after this call.
func (c *Client) StopDeliveryEncryption(ctx context.Context, name string) error {
	_, err := c.deliveries(mutating).StopDeliveryEncryption(ctx, &runnelv1.StopDeliveryEncryptionRequest{Name: name})
	return err
}
