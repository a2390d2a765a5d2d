package metadata

import (
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// DeliveryStatus is where a delivery stream is in its life.
type DeliveryStatus uint8

// Statuses of a delivery stream.
const (
	DeliveryCreating DeliveryStatus = iota + 1 // the stream that it takes its records from may not be there yet
	DeliveryActive
	DeliveryDeleting
)

func (s DeliveryStatus) String() string {
	switch s {
	case DeliveryCreating:
		return "CREATING"
	case DeliveryActive:
		return "ACTIVE"
	case DeliveryDeleting:
		return "DELETING"
	}
	return fmt.Sprintf("status %d", uint8(s))
}

// Delivery is a delivery stream. What it does is nobody's business here: the definition is
// checked by whoever asks for it, and kept as it is. A Delivery is immutable.
type Delivery struct {
	ID     uint64 // of this incarnation, among those of streams
	Name   string // full, as those of streams; one of the same name may be there
	Status DeliveryStatus
	// Source is the full name of the stream that its records come from. An own source is
	// made and deleted with the delivery stream, and takes what is put into that.
	Source    string
	OwnSource bool
	// ToTable tells of a channel that it leads to a table, not to a bucket.
	ToTable bool
	// KeyID is of the key that records are encrypted with from the beginning on, in an own source;
	// "" for none. What is so later is a setting of that stream.
	KeyID string

	Version    uint32 // of the definition, from 1
	Definition []byte
	Previous   []byte // the one before, empty for none: records may be on their way by it
	// Older are those before Previous by which records may be on their way, the newest first and
	// without a gap.
	Older []Replaced

	CreatedMs int64
	ActiveMs  int64 // since when; records of a source that is not its own count from then on
	UpdatedMs int64 // 0: never
	Tags      []Tag // by key
}

// MaxDefinitionBytes is how long the definition of a delivery stream may be.
const MaxDefinitionBytes = 64 << 10

// maxDeliveryName is how long the plain name of a delivery stream may be that is no channel.
const maxDeliveryName = 64

// Deliveries are all delivery streams at one metadata index.
type Deliveries struct {
	all        []*Delivery // by name
	superseded chan struct{}
}

// All are the delivery streams by full name. The caller must not modify it.
func (d *Deliveries) All() []*Delivery { return d.all }

// Superseded is closed when there are newer ones.
func (d *Deliveries) Superseded() <-chan struct{} { return d.superseded }

// Find finds a delivery stream by its full name.
func (d *Deliveries) Find(name string) (*Delivery, bool) {
	i, ok := slices.BinarySearchFunc(d.all, name, func(d *Delivery, name string) int { return strings.Compare(d.Name, name) })
	if !ok {
		return nil, false
	}
	return d.all[i], true
}

// Deliveries are the published ones.
func (m *Machine) Deliveries() *Deliveries { return m.view.deliveries.Load() }

func (m *Machine) createDelivery(c *CreateDelivery) *stream.Error {
	d := c.Delivery
	_, plain := m.cfg.Account.Realm().Split(d.Name)
	switch {
	case stream.CheckFullName(d.Name) != nil || stream.CheckFullName(d.Source) != nil || len(plain) > maxDeliveryName && !stream.IsChannel(d.Name):
		return stream.Errorf(stream.CodeValidation, "invalid delivery stream name %.300q or source stream name %.300q", d.Name, d.Source)
	case len(d.Definition) > MaxDefinitionBytes:
		return stream.Errorf(stream.CodeInvalidArgument, "a delivery stream configuration is limited to %d bytes", MaxDefinitionBytes)
	case m.deliveries[d.Name] != nil:
		return m.cfg.Account.deliveryExists(d.Name)
	case c.Limit > 0 && m.likeDelivery(d.Name) >= int(c.Limit):
		return m.cfg.Account.tooManyDeliveries(d.Name, c.Limit)
	}
	if err := m.checkChannel(&d); err != nil {
		return err
	}
	if d.Tags = withTags(nil, d.Tags...); len(d.Tags) > MaxTags {
		return m.cfg.Account.tooManyDeliveryTags(d.Name, MaxTags)
	}
	d.ID = uint64(m.sys.nextStream)
	m.sys.nextStream++
	d.Status, d.Version, d.CreatedMs = DeliveryCreating, 1, m.sys.timeMs
	m.setDelivery(&d)
	return nil
}

func (m *Machine) updateDelivery(c *UpdateDelivery) *stream.Error {
	old, err := m.delivery(c.Name)
	switch {
	case err != nil:
		return err
	case old.Status != DeliveryActive:
		return m.cfg.Account.deliveryNotActive(old.Name, old.Status)
	case old.Version != c.Version:
		return m.cfg.Account.otherVersion(old.Name, old.Version, c.Version)
	case len(c.Definition) > MaxDefinitionBytes:
		return stream.Errorf(stream.CodeInvalidArgument, "a delivery stream configuration is limited to %d bytes", MaxDefinitionBytes)
	}
	d := *old
	d.Older = nil
	if !c.Forgetful {
		d.Older = m.older(old)
	}
	d.Version, d.Previous, d.Definition, d.UpdatedMs = old.Version+1, old.Definition, c.Definition, m.sys.timeMs
	m.setDelivery(&d)
	return nil
}

// moveDelivery moves a delivery stream along its life. Who repeats a step does no harm.
func (m *Machine) moveDelivery(c *MoveDelivery) *stream.Error {
	old, err := m.delivery(c.Name)
	switch {
	case c.ID != 0 && (old == nil || old.ID != c.ID):
		return nil // it was done before
	case err != nil:
		return err
	}
	d := *old
	switch {
	case c.To == DeliveryActive && old.Status == DeliveryCreating:
		d.Status, d.ActiveMs = DeliveryActive, m.sys.timeMs
	case c.To == DeliveryDeleting: // one that is CREATING, too: it may wait for room for ever
		d.Status = DeliveryDeleting
	case c.To == 0 && old.Status == DeliveryDeleting:
		delete(m.deliveries, old.Name)
		m.batch.Delete(key.MetaDelivery(old.Name))
		m.deliveriesChanged = true
		return nil
	default:
		return nil
	}
	m.setDelivery(&d)
	return nil
}

func (m *Machine) tagDelivery(c *TagDelivery) *stream.Error {
	old, err := m.delivery(c.Name)
	if err != nil {
		return err
	}
	d := *old
	if d.Tags = withTags(withoutTags(old.Tags, c.Remove), c.Set...); len(d.Tags) > MaxTags {
		return m.cfg.Account.tooManyDeliveryTags(d.Name, MaxTags)
	}
	m.setDelivery(&d)
	return nil
}

func (m *Machine) delivery(name string) (*Delivery, *stream.Error) {
	d := m.deliveries[name]
	if d == nil {
		return nil, m.cfg.Account.NoDelivery(name)
	}
	return d, nil
}

func (m *Machine) setDelivery(d *Delivery) {
	m.deliveries[d.Name] = d
	m.deliveriesChanged = true
	m.batch.Set(key.MetaDelivery(d.Name), encode(d.fields))
}

func (m *Machine) publishDeliveries() {
	if !m.deliveriesChanged {
		return
	}
	m.deliveriesChanged = false
	next := &Deliveries{all: make([]*Delivery, 0, len(m.deliveries)), superseded: make(chan struct{})}
	for _, d := range m.deliveries { // sorted below
		next.all = append(next.all, d)
	}
	slices.SortFunc(next.all, func(a, b *Delivery) int { return strings.Compare(a.Name, b.Name) })
	close(m.view.deliveries.Swap(next).superseded)
}

func (m *Machine) restoreDeliveries(r storage.Reader) error {
	m.deliveriesChanged = true
	lo, hi := key.MetaDeliveryBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		name, err := key.ParseMetaDelivery(k)
		if err != nil {
			return err
		}
		m.deliveries[name], err = decodeDelivery(name, v)
		return err
	})
}

func decodeDelivery(name string, b []byte) (*Delivery, error) {
	d := &Delivery{Name: name}
	return d, decode(b, fmt.Sprintf("metadata row of delivery stream %q", name), func(f *codec) {
		d.fields(f)
		f.Require(d.Status >= DeliveryCreating && d.Status <= DeliveryDeleting)
	})
}

// fields omits the name, which is in the key of the row.
func (d *Delivery) fields(f *codec) {
	f.Uint64(&d.ID)
	f.Byte((*byte)(&d.Status))
	f.String(&d.Source)
	marks := d.marks()
	f.Byte(&marks)
	f.Require(marks&^(markOwnSource|markToTable|markKey|markOlder) == 0)
	if f.Decoding {
		d.OwnSource, d.ToTable = marks&markOwnSource != 0, marks&markToTable != 0
	}
	f.Uint32(&d.Version)
	f.Blob(&d.Definition)
	f.Blob(&d.Previous)
	f.Time(&d.CreatedMs)
	f.Time(&d.ActiveMs)
	f.Time(&d.UpdatedMs)
	f.tags(&d.Tags)
	if marks&markKey != 0 {
		f.String(&d.KeyID)
	}
	if marks&markOlder != 0 {
		list(f, &d.Older, 2, func(r *Replaced) {
			f.Blob(&r.Definition)
			f.Time(&r.UntilMs)
		})
	}
}

// Marks of a delivery stream, as bits.
const (
	markOwnSource = 1 << iota
	markToTable
	markKey   // its id comes behind the tags
	markOlder // they come last
)

func (d *Delivery) marks() (b byte) {
	if d.OwnSource {
		b |= markOwnSource
	}
	if d.ToTable {
		b |= markToTable
	}
	if d.KeyID != "" {
		b |= markKey
	}
	if len(d.Older) > 0 {
		b |= markOlder
	}
	return b
}
