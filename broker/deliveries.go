package broker

import (
	"context"
	"strconv"
	"time"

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
		if _, err := b.dataKeys.Generate(ctx, 0, spec.KeyID); err != nil {
			return err
		}
	}
	if c.Delivery.OwnSource {
		c.Delivery.Source = b.account.Realm().BehindName(spec.Name, strconv.FormatInt(b.metaMs(), 36))
	}
	if b.cfg.Quotas {
		c.Limit = maxDeliveries
	}
	_, err := b.settle(ctx, c)
	return err
}

// UpdateDelivery replaces the definition of that version, or is refused with CodeFenced.
func (b *Broker) UpdateDelivery(ctx context.Context, name string, version int, definition []byte) error {
	_, err := b.settle(ctx, &metadata.UpdateDelivery{Name: name, Version: uint32(max(version, 0)), Definition: definition})
	return err
}

// DeleteDelivery returns when the delivery stream is DELETING. What it has not delivered is
// lost, if it was put into it.
func (b *Broker) DeleteDelivery(ctx context.Context, name string) error {
	_, err := b.settle(ctx, &metadata.MoveDelivery{Name: name, To: metadata.DeliveryDeleting})
	return err
}

// TagDelivery removes tags and then sets others.
func (b *Broker) TagDelivery(ctx context.Context, name string, set []Tag, remove []string) error {
	_, err := b.settle(ctx, &metadata.TagDelivery{Name: name, Set: set, Remove: remove})
	return err
}

// DescribeDelivery tells what a delivery stream is.
func (b *Broker) DescribeDelivery(ctx context.Context, name string) (Delivery, error) {
	if err := b.look(ctx, opDescribeDelivery, name); err != nil {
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
	if err := b.freshen(ctx); err != nil {
		return Delivery{}, err
	}
	return b.LookupDelivery(name)
}

// PutDelivery stores records that are to be delivered, as Put does. Their partition keys do
// not matter.
func (b *Broker) PutDelivery(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	d, err := b.LookupDelivery(name)
	if (err != nil || d.Status != metadata.DeliveryActive) && !b.alone() { // this node may not have heard
		if err := b.freshen(ctx); err != nil {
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
	if err := b.look(ctx, opListDeliveries, home.Full(realm, "")); err != nil {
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

// channels is how many a stream has, as far as this node knows; "" is for all streams.
func (b *Broker) channels(source string) (n int) {
	for _, d := range b.meta.Deliveries().All() {
		if stream.IsChannel(d.Name) && (source == "" || d.Source == source) {
			n++
		}
	}
	return n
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

// keepDeliveries makes the streams that delivery streams need, and removes them, while this
// node leads the metadata. What to do follows from the metadata alone, and may be repeated.
func (b *Broker) keepDeliveries(ctx context.Context) {
	pause := firstDeliveryPause
	for ctx.Err() == nil {
		all := b.meta.Deliveries()
		var again <-chan time.Time
		if b.moveDeliveries(ctx, all) {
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

// moveDeliveries takes the next step for each, and tells whether there are others to come.
func (b *Broker) moveDeliveries(ctx context.Context, all *metadata.Deliveries) (more bool) {
	leads, _ := b.metaGroup().Leadership()
	for _, d := range all.All() {
		if d.Status == metadata.DeliveryActive {
			continue
		}
		more = true
		if !leads {
			return true
		}
		if err := b.moveDelivery(ctx, d); err != nil && ctx.Err() == nil {
			b.log.Debug("a delivery stream state change is delayed", "delivery", d.Name, "status", d.Status, "error", err)
		}
	}
	return more
}

func (b *Broker) moveDelivery(ctx context.Context, d *Delivery) error {
	source, there := b.meta.Stream(d.Source)
	next := &metadata.MoveDelivery{Name: d.Name, ID: d.ID}
	if d.Status == metadata.DeliveryCreating {
		next.To = metadata.DeliveryActive
	}
	switch {
	case !d.OwnSource && d.Status == metadata.DeliveryDeleting && there:
		if err := b.forgetReader(ctx, d); err != nil {
			return err
		}
	case !d.OwnSource:
	case d.Status == metadata.DeliveryCreating && !there:
		return b.Local().CreateStream(ctx, StreamSpec{Name: d.Source, Shards: 1, RetentionHours: undeliveredHours, OnDemand: true, ScatterKeys: true})
	case d.Status == metadata.DeliveryCreating && source.Status != metadata.Active:
		return nil
	case d.Status == metadata.DeliveryCreating && d.KeyID != "" && source.Settings().KeyID == "":
		ctx, cancel := context.WithTimeout(ctx, deliveryPatience)
		defer cancel()
		return b.StartEncryption(ctx, d.Source, d.KeyID)
	case d.Status == metadata.DeliveryDeleting && there && source.Status != metadata.Deleting:
		return b.Local().DeleteStream(ctx, d.Source, true)
	case d.Status == metadata.DeliveryDeleting && there:
		return nil
	}
	_, err := b.propose(ctx, next)
	return err
}

// undeliveredHours is how long records that were put into a delivery stream wait for their
// destination, if there is room. Those that have arrived there go at once.
const undeliveredHours = 7 * 24

// forgetReader removes the consumer group of a delivery stream from the stream that it read. Not
// before every node has left: one that has not heard yet would make the group again.
func (b *Broker) forgetReader(ctx context.Context, d *Delivery) error {
	ctx, cancel := context.WithTimeout(ctx, deliveryPatience)
	defer cancel()
	err := b.DeleteConsumerGroup(ctx, d.Source, stream.DeliveryGroup(d.Name, d.ID), false)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	return err
}

// deliveryPatience bounds how long one delivery stream that goes holds up the others.
const deliveryPatience = 5 * time.Second
