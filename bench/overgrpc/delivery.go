package overgrpc

import (
	"context"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

// DeliveryPutter puts directly into a delivery stream, which takes no partition keys.
func (s *Service) DeliveryPutter(name string) load.Putter { return deliveryPutter{s.puts, name} }

type deliveryPutter struct {
	client *client.Client
	name   string
}

func (p deliveryPutter) Put(ctx context.Context, b *load.Batch) ([]client.PutResult, error) {
	payloads := make([][]byte, len(b.Records))
	for i := range b.Records {
		payloads[i] = b.Records[i].Data
	}
	return p.client.PutDelivery(ctx, p.name, payloads)
}
