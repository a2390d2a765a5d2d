package client

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// DeliverySpec describes a new delivery stream.
type DeliverySpec struct {
	Source      string // source stream, or "" for direct put
	Destination string // JSON, as for CreateDeliveryTo
	Key         string // key that encrypts directly put records until they are delivered; "" for none
	Tags        map[string]string
}

// CreateDeliveryWith is CreateDeliveryTo with tags and encryption, which apply from the start.
func (c *Client) CreateDeliveryWith(ctx context.Context, name string, spec DeliverySpec) error {
	_, err := c.deliveries(mutating).CreateDelivery(ctx, &runnelv1.CreateDeliveryRequest{
		Name: name, Source: spec.Source, Destination: spec.Destination, Key: spec.Key, Tags: spec.Tags,
	})
	return err
}
