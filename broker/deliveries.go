package broker

import (
	"context"
	"strconv"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/stream"
)

// Delivery is a delivery stream.
type Delivery = metadata.Delivery

// DeliverySpec describes a delivery stream to create.
type DeliverySpec struct {
	Name       string // full name; see stream.Realm
	Source     string // full name of the source stream, or "" for direct puts
	ToTable    bool   // of a channel
	Definition []byte
	Tags       []Tag
	KeyID      string // encryption key for direct puts, or ""
}

// maxDeliveries limits delivery streams, and separately channels, while quotas are on.
const maxDeliveries = 5000

// CreateDelivery creates a delivery stream. It returns when that is CREATING.
func (b *Broker) CreateDelivery(ctx context.Context, spec DeliverySpec) error {
	if _, exists := b.meta.Deliveries().Find(spec.Name); !exists {
		if err := b.checkRegionOf(spec.Name); err != nil {
			return err
		}
	}
	c := &metadata.CreateDelivery{Delivery: metadata.Delivery{
		Name: spec.Name, Source: spec.Source, OwnSource: spec.Source == "", ToTable: spec.ToTable, Definition: spec.Definition, Tags: spec.Tags,
		KeyID: spec.KeyID,
	}}
	if spec.KeyID != "" { // report a missing key now rather than on first use
		if _, err := b.keys.DataKeys.Generate(keyname.ForStream(ctx, b.account.Realm(), spec.Name, nil), 0, spec.KeyID); err != nil {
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

// UpdateDelivery replaces the definition if it has the given version, and otherwise fails with
// CodeFenced.
func (b *Broker) UpdateDelivery(ctx context.Context, name string, version int, definition []byte) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.UpdateDelivery{Name: name, Version: uint32(max(version, 0)), Definition: definition})
	return err
}

// DeleteDelivery returns when the delivery stream is DELETING. Undelivered records that were put
// directly are lost.
func (b *Broker) DeleteDelivery(ctx context.Context, name string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.MoveDelivery{Name: name, To: metadata.DeliveryDeleting})
	return err
}

// TagDelivery removes tags and then sets others.
func (b *Broker) TagDelivery(ctx context.Context, name string, set []Tag, remove []string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.TagDelivery{Name: name, Set: set, Remove: remove})
	return err
}

// DescribeDelivery returns a delivery stream.
func (b *Broker) DescribeDelivery(ctx context.Context, name string) (Delivery, error) {
	if err := b.control.ChargeRead(ctx, control.OpDescribeDelivery, name); err != nil {
		return Delivery{}, err
	}
	return b.LookupDelivery(name)
}

// LookupDelivery returns a delivery stream from this node's metadata. It is not rate-limited.
func (b *Broker) LookupDelivery(name string) (Delivery, error) {
	d, ok := b.meta.Deliveries().Find(name)
	if !ok {
		return Delivery{}, b.account.NoDelivery(name)
	}
	return *d, nil
}

// LatestDelivery is LookupDelivery after a metadata read barrier.
func (b *Broker) LatestDelivery(ctx context.Context, name string) (Delivery, error) {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return Delivery{}, err
	}
	return b.LookupDelivery(name)
}

// PutDelivery stores records for delivery, like Put. Their partition keys are ignored.
func (b *Broker) PutDelivery(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	d, err := b.LookupDelivery(name)
	if (err != nil || d.Status != metadata.DeliveryActive) && !b.cluster.Standalone() { // the local metadata may be stale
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

// EncryptsDelivery reports whether records put into a delivery stream are encrypted.
func (b *Broker) EncryptsDelivery(name string) bool {
	d, ok := b.meta.Deliveries().Find(name)
	return ok && d.OwnSource && b.Encrypts(d.Source)
}

// ListDeliveries lists the delivery streams of a realm, or of all for the zero Realm, starting after
// the given full name. Channels have a realm of their own; see stream.Realm.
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

// ActiveDeliveries returns the active delivery streams in this node's metadata, and a channel that is
// closed when they change.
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

// Incarnation returns the ID of the stream with that full name in this node's metadata, or 0.
func (b *Broker) Incarnation(name string) stream.StreamID {
	if s, ok := b.meta.Stream(name); ok {
		return s.ID
	}
	return 0
}
