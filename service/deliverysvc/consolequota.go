package deliverysvc

import (
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
)

// This file keeps the console from using up an account's five DescribeDeliveryStream calls a
// second. Its pages describe every delivery stream, which would throttle them and the account's programs.

// exemptConsole returns a view of b that does not charge the console for describing a delivery stream.
func exemptConsole(b *broker.Broker) grpcapi.Deliveries { return consoleExempt{b, b} }

type consoleExempt struct {
	grpcapi.Deliveries
	broker *broker.Broker
}

func (e consoleExempt) DescribeDelivery(ctx context.Context, name string) (broker.Delivery, error) {
	if s := auth.SessionOf(ctx); s != nil && s.Service == "" {
		return e.broker.LatestDelivery(ctx, name)
	}
	return e.broker.DescribeDelivery(ctx, name)
}
