package client

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func (c *Client) deliveryControl(kind callKind) runnelv1.DeliveryControlServiceClient {
	return runnelv1.NewDeliveryControlServiceClient(unaryConn{c, kind})
}

// PauseDelivery stops a delivery stream from writing to its destination until ResumeDelivery is
// called. The delivery stream still accepts records, which wait until they expire. Every node
// has stopped when the call returns nil. If a node does not confirm that, the error has
// stream.CodeUnknownOutcome: the pause is stored, and the call can be repeated.
func (c *Client) PauseDelivery(ctx context.Context, name string) error {
	_, err := c.deliveryControl(mutating).PauseDelivery(ctx, &runnelv1.PauseDeliveryRequest{Name: name})
	return err
}

// ResumeDelivery resumes a delivery stream that PauseDelivery or a restore has paused. It does
// nothing if the delivery stream is running.
func (c *Client) ResumeDelivery(ctx context.Context, name string) error {
	_, err := c.deliveryControl(mutating).ResumeDelivery(ctx, &runnelv1.ResumeDeliveryRequest{Name: name})
	return err
}

// ResumeAllDeliveries resumes the delivery streams and channels of all accounts and regions, and
// returns how many were paused. It requires operator access.
func (c *Client) ResumeAllDeliveries(ctx context.Context) (resumed int, err error) {
	resp, err := c.deliveryControl(mutating).ResumeAllDeliveries(ctx, &runnelv1.ResumeAllDeliveriesRequest{})
	return int(resp.GetResumed()), err
}
