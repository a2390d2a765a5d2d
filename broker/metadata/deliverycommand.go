package metadata

import "github.com/runnel-io/runnel/stream"

// CreateDelivery makes a delivery stream CREATING. Of the Delivery the name, the source, the
// definition and the tags count.
type CreateDelivery struct {
	Delivery Delivery
	Limit    uint32 // how many there may be; 0 = any number
}

// UpdateDelivery replaces the definition of an ACTIVE delivery stream, which must be of that
// version.
type UpdateDelivery struct {
	Name       string
	Version    uint32
	Definition []byte
	// Forgetful is what earlier builds wrote: no definition is kept but the one that is replaced.
	Forgetful bool
}

// MoveDelivery has a delivery stream ACTIVE or DELETING, or with 0 gone.
type MoveDelivery struct {
	Name string
	ID   uint64 // of the incarnation; 0 = whichever bears the name
	To   DeliveryStatus
}

// TagDelivery removes tags of a delivery stream and then sets others.
type TagDelivery struct {
	Name   string
	Set    []Tag
	Remove []string
}

// Bound implements Setting. How many there may be is the caller's to say.
func (c *CreateDelivery) Bound(int64, Limits) {}

// Bound implements Setting: it takes effect at once.
func (c *UpdateDelivery) Bound(int64, Limits) {}

// Bound implements Setting: it takes effect at once.
func (c *MoveDelivery) Bound(int64, Limits) {}

// Bound implements Setting: it takes effect at once.
func (c *TagDelivery) Bound(int64, Limits) {}

func (*CreateDelivery) kind() kind { return kindCreateDelivery }
func (*MoveDelivery) kind() kind   { return kindMoveDelivery }
func (*TagDelivery) kind() kind    { return kindTagDelivery }

func (c *UpdateDelivery) kind() kind {
	if c.Forgetful {
		return kindUpdateDeliveryForgetful
	}
	return kindUpdateDelivery
}

func blankDelivery(k kind) Command {
	switch k {
	case kindCreateDelivery:
		return &CreateDelivery{}
	case kindUpdateDeliveryForgetful:
		return &UpdateDelivery{Forgetful: true}
	case kindUpdateDelivery:
		return &UpdateDelivery{}
	case kindMoveDelivery:
		return &MoveDelivery{}
	case kindTagDelivery:
		return &TagDelivery{}
	case kindSetDocument:
		return &SetDocument{}
	}
	return nil
}

func (c *CreateDelivery) encode(w *writer) {
	w.string(c.Delivery.Name)
	w.delivery(&c.Delivery)
	w.uint32(c.Limit)
}

func (c *CreateDelivery) decode(r *reader) {
	name := r.string()
	c.Delivery, c.Limit = r.delivery(name), r.uint32()
}

func (c *UpdateDelivery) encode(w *writer) {
	w.string(c.Name)
	w.uint32(c.Version)
	w.string(string(c.Definition))
}

func (c *UpdateDelivery) decode(r *reader) {
	c.Name, c.Version, c.Definition = r.string(), r.uint32(), r.blob()
}

func (c *MoveDelivery) encode(w *writer) {
	w.string(c.Name)
	w.uint(c.ID)
	w.byte(byte(c.To))
}

func (c *MoveDelivery) decode(r *reader) {
	c.Name, c.ID, c.To = r.string(), r.uint(), DeliveryStatus(r.byte())
}

func (c *TagDelivery) encode(w *writer) {
	w.string(c.Name)
	w.tags(c.Set)
	w.strings(c.Remove)
}

func (c *TagDelivery) decode(r *reader) { c.Name, c.Set, c.Remove = r.string(), r.tags(), r.strings() }

func (m *Machine) applyDelivery(c Command) *stream.Error {
	switch c := c.(type) {
	case *CreateDelivery:
		return m.createDelivery(c)
	case *UpdateDelivery:
		return m.updateDelivery(c)
	case *MoveDelivery:
		return m.moveDelivery(c)
	case *TagDelivery:
		return m.tagDelivery(c)
	case *SetDocument:
		return m.setDocument(c)
	}
	return stream.Errorf(stream.CodeInternal, "unknown metadata command")
}
