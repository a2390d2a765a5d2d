package broker

import (
	"context"
	"strconv"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Delivery is a delivery stream.
type Delivery = metadata.Delivery

// DeliverySpec is what a new delivery stream is to be.
type DeliverySpec struct {
	Name       string // full, see stream.Realm
	Source     string // full name of the stream that its records come from; "" = they are put into it
	ToTable    bool   // of a channel
	Definition []byte
	Tags       []Tag
	KeyID      string // that records which are put are encrypted with from the beginning on; "" for none
}

// maxDeliveries is how many delivery streams there may be while quotas are on, and how many
// channels.
const maxDeliveries = 5000

// CreateDelivery makes a delivery stream. It returns when that is CREATING.
func (b *Broker) CreateDelivery(ctx context.Context, spec DeliverySpec) error {
	c := &metadata.CreateDelivery{Delivery: metadata.Delivery{
		Name: spec.Name, Source: spec.Source, OwnSource: spec.Source == "", ToTable: spec.ToTable, Definition: spec.Definition, Tags: spec.Tags,
		KeyID: spec.KeyID,
	}}
	if spec.KeyID != "" { // a key that is not there is told now, and not when it is needed
		if _, err := b.keys.DataKeys.Generate(ctx, 0, spec.KeyID); err != nil {
			return err
		}
	}
	if c.Delivery.OwnSource {
		c.Delivery.Source = b.account.Realm().BehindName(spec.Name, strconv.FormatInt(b.cluster.MetadataTimeMs(), 36))
	}
	if b.cfg.Quotas {
		c.Limit = maxDeliveries
	}
	_, err := b.control.ProposeSetting(ctx, c)
	return err
}

// UpdateDelivery replaces the definition of that version, or is refused with CodeFenced.
func (b *Broker) UpdateDelivery(ctx context.Context, name string, version int, definition []byte) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.UpdateDelivery{Name: name, Version: uint32(max(version, 0)), Definition: definition})
	return err
}

// DeleteDelivery returns when the delivery stream is DELETING. What it has not delivered is
// lost, if it was put into it.
func (b *Broker) DeleteDelivery(ctx context.Context, name string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.MoveDelivery{Name: name, To: metadata.DeliveryDeleting})
	return err
}

// TagDelivery removes tags and then sets others.
func (b *Broker) TagDelivery(ctx context.Context, name string, set []Tag, remove []string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.TagDelivery{Name: name, Set: set, Remove: remove})
	return err
}

// DescribeDelivery tells what a delivery stream is.
func (b *Broker) DescribeDelivery(ctx context.Context, name string) (Delivery, error) {
	if err := b.control.ChargeRead(ctx, control.OpDescribeDelivery, name); err != nil {
		return Delivery{}, err
	}
	return b.LookupDelivery(name)
}

// LookupDelivery is DescribeDelivery as far as this node knows. It has no rate.
func (b *Broker) LookupDelivery(name string) (Delivery, error) {
	d, ok := b.meta.Deliveries().Find(name)
	if !ok {
		return Delivery{}, b.account.NoDelivery(name)
	}
	return *d, nil
}

// LatestDelivery is LookupDelivery once this node has heard what the leader of the metadata knows.
func (b *Broker) LatestDelivery(ctx context.Context, name string) (Delivery, error) {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return Delivery{}, err
	}
	return b.LookupDelivery(name)
}

// PutDelivery stores records that are to be delivered, as Put does. Their partition keys do
// not matter.
func (b *Broker) PutDelivery(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	d, err := b.LookupDelivery(name)
	if (err != nil || d.Status != metadata.DeliveryActive) && !b.cluster.Standalone() { // this node may not have heard
		if err := b.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		d, err = b.LookupDelivery(name)
	}
	switch {
	case err != nil:
		return nil, err
	case d.Status == metadata.DeliveryCreating:
		return nil, b.account.NoDelivery(name)
	case !d.OwnSource:
		return nil, stream.Errorf(stream.CodeInvalidArgument, "This operation is not permitted on KinesisStreamAsSource delivery stream type.")
	}
	return b.Put(ctx, d.Source, records)
}

// EncryptsDelivery tells whether records that are put into a delivery stream are encrypted.
func (b *Broker) EncryptsDelivery(name string) bool {
	d, ok := b.meta.Deliveries().Find(name)
	return ok && d.OwnSource && b.Encrypts(d.Source)
}

// ListDeliveries lists delivery streams of a realm, or of all for the zero Realm, whose full
// names come after the given one. Channels are in a realm of their own, see stream.Realm.
func (b *Broker) ListDeliveries(ctx context.Context, realm stream.Realm, after string) ([]Delivery, error) {
	home := b.account.Realm()
	if err := b.control.ChargeRead(ctx, control.OpListDeliveries, home.Full(realm, "")); err != nil {
		return nil, err
	}
	var out []Delivery
	for _, d := range b.meta.Deliveries().All() {
		if of, _ := home.Split(d.Name); d.Name > after && (realm == stream.Realm{} && !stream.IsChannel(d.Name) || of == realm) {
			out = append(out, *d)
		}
	}
	return out, nil
}

// ActiveDeliveries are the delivery streams that are to run, as far as this node knows, and
// a channel that is closed when that has changed.
func (b *Broker) ActiveDeliveries() (active []Delivery, changed <-chan struct{}) {
	all := b.meta.Deliveries()
	for _, d := range all.All() {
		if d.Status == metadata.DeliveryActive {
			active = append(active, *d)
		}
	}
	return active, all.Superseded()
}

// DeliveryIDs returns the IDs of all delivery streams and channels that this node knows.
func (b *Broker) DeliveryIDs() []uint64 {
	all := b.meta.Deliveries().All()
	ids := make([]uint64, len(all))
	for i, d := range all {
		ids[i] = d.ID
	}
	return ids
}

// Incarnation is the id of the stream that bears a full name, as far as this node knows; 0 for none.
func (b *Broker) Incarnation(name string) stream.StreamID {
	if s, ok := b.meta.Stream(name); ok {
		return s.ID
	}
	return 0
}
