package deliverysvc

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/internal/roster"
	"github.com/runnel-io/runnel/stream"
)

// source returns the Source that the delivery engine reads streams through.
func (s *Service) source(c *client.Client, nodes *roster.Roster) delivery.Source {
	subscribe := func(ctx context.Context, name, shard string, from broker.From, terms broker.Terms) (subscription, error) {
		return s.broker.SubscribeOn(ctx, name, shard, from, terms)
	}
	reads := directReads{delivery.FromClient(c, s.broker), subscribe, newReadMemory(s.env.Memory.Share(memory.ServiceReads))}
	source := directHeartbeats{reads, s.broker, nodes}
	if !s.env.Strict {
		return source
	}
	return guardedSource{source, s.broker}
}

// guardedSource withholds the shards of a source stream that was deleted and created again. The right
// to read the old stream may have come from its resource policy, which says nothing about the new
// one. An update of the delivery stream checks the right again and so lets delivery continue.
type guardedSource struct {
	delivery.Source
	broker *broker.Broker
}

// Heartbeat implements delivery.Groups. The engine drops its leases when a stream is replaced, so
// only a response with a new lease needs the check.
func (g guardedSource) Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error) {
	leases, err := g.Source.Heartbeat(ctx, name, h)
	isNew := func(l client.Lease) bool { return !slices.Contains(h.Held, l.HeldLease) }
	if err != nil || stream.BehindDelivery(name) || !slices.ContainsFunc(leases.Leases, isNew) {
		return leases, err
	}
	if err := g.check(ctx, name, h.Group); err != nil {
		return client.Leases{}, err
	}
	return leases, nil
}

// check returns an error unless the delivery stream with that consumer group may read the stream.
func (g guardedSource) check(ctx context.Context, name, group string) error {
	source, err := g.broker.Latest(ctx, name)
	if err != nil {
		return err
	}
	active, _ := g.broker.ActiveDeliveries()
	at := slices.IndexFunc(active, func(d broker.Delivery) bool { return d.Source == name && stream.DeliveryGroup(d.Name, d.ID) == group })
	if at < 0 {
		return stream.Errorf(stream.CodeNotFound, "the delivery stream was deleted")
	}
	d, err := definition.Decode(active[at].Definition)
	if err != nil {
		return err
	}
	if authorized := d.Source.CreatedMs; authorized != 0 && authorized != source.CreatedMs {
		return stream.Errorf(stream.CodeAccessDenied,
			"source stream %s was deleted and created again; to deliver the new stream, update the delivery stream with a key that may read it", name)
	}
	return nil
}
