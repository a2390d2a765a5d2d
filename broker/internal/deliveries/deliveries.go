// Package deliveries completes the creation and deletion of delivery streams on the metadata leader:
// it creates and deletes their internal streams and removes their consumer groups. The records are
// delivered by package delivery.
package deliveries

import (
	"context"
	"log/slog"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/coordinator"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Service is the reconciler of delivery streams.
type Service struct {
	cluster     *cluster.Cluster
	meta        *metadata.Machine
	log         *slog.Logger
	control     *control.Service
	coordinator *coordinator.Service
}

// New returns a Service, which does nothing until Run is called.
func New(c *cluster.Cluster, streams *control.Service, consumers *coordinator.Service) *Service {
	return &Service{cluster: c, meta: c.Metadata(), log: c.Logger(), control: streams, coordinator: consumers}
}

// Run creates and deletes the internal streams of delivery streams while this node leads the metadata.
// Each step follows from the metadata alone and is idempotent.
func (svc *Service) Run(ctx context.Context) {
	pause := firstDeliveryPause
	for ctx.Err() == nil {
		all := svc.meta.Deliveries()
		var again <-chan time.Time
		if svc.moveDeliveries(ctx, all) {
			again = time.After(pause)
		}
		select {
		case <-all.Superseded():
			pause = firstDeliveryPause
		case <-again:
			pause = min(2*pause, deliveryPause)
		case <-ctx.Done():
		}
	}
}

// The pause between two looks at delivery streams that are being created or deleted starts short,
// because a caller may be waiting, and doubles up to deliveryPause.
const (
	firstDeliveryPause = 4 * time.Millisecond
	deliveryPause      = 100 * time.Millisecond
)

// moveDeliveries takes the next step for each delivery stream, and reports whether any work remains.
func (svc *Service) moveDeliveries(ctx context.Context, all *metadata.Deliveries) (more bool) {
	leads := svc.cluster.LeadsMetadata()
	for _, d := range all.All() {
		if d.Status == metadata.DeliveryActive {
			continue
		}
		more = true
		if !leads {
			return true
		}
		if err := svc.moveDelivery(ctx, d); err != nil && ctx.Err() == nil {
			svc.log.Debug("a delivery stream state change is delayed", "delivery", d.Name, "status", d.Status, "error", err)
		}
	}
	return more
}

func (svc *Service) moveDelivery(ctx context.Context, d *metadata.Delivery) error {
	source, there := svc.meta.Stream(d.Source)
	next := &metadata.MoveDelivery{Name: d.Name, ID: d.ID}
	if d.Status == metadata.DeliveryCreating {
		next.To = metadata.DeliveryActive
	}
	switch {
	case !d.OwnSource && d.Status == metadata.DeliveryDeleting && there:
		if err := svc.forgetReader(ctx, d); err != nil {
			return err
		}
	case !d.OwnSource:
	case d.Status == metadata.DeliveryCreating && !there:
		return svc.control.CreateStreamLocal(ctx, control.StreamSpec{Name: d.Source, Shards: 1, RetentionHours: UndeliveredHours, OnDemand: true, ScatterKeys: true})
	case d.Status == metadata.DeliveryCreating && source.Status != metadata.Active:
		return nil
	case d.Status == metadata.DeliveryCreating && d.KeyID != "" && source.Settings().KeyID == "":
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		_, err := svc.control.ProposeSetting(ctx, &metadata.SetEncryption{Name: d.Source, On: true, KeyID: d.KeyID})
		return err
	case d.Status == metadata.DeliveryDeleting && there && source.Status != metadata.Deleting:
		return svc.control.DeleteStreamLocal(ctx, d.Source, true)
	case d.Status == metadata.DeliveryDeleting && there:
		return nil
	}
	_, err := svc.cluster.ProposeMetadata(ctx, next)
	return err
}

// UndeliveredHours is how long directly put records wait for their destination, disk space permitting.
// Delivered records are deleted at once.
const UndeliveredHours = 7 * 24

// forgetReader deletes a delivery stream's consumer group from its source. It fails until every node
// has left the group, because a node that has not seen the deletion would create it again.
func (svc *Service) forgetReader(ctx context.Context, d *metadata.Delivery) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := svc.coordinator.DeleteConsumerGroup(ctx, d.Source, stream.DeliveryGroup(d.Name, d.ID), false)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	return err
}

// stepTimeout bounds how long one delivery stream can delay the others.
const stepTimeout = 5 * time.Second
