package metadata

// CreateDelivery makes a delivery stream CREATING. Of the Delivery the name, the source, the
// definition and the tags count.
type CreateDelivery struct {
	Delivery Delivery
	Limit    uint32 // how many there may be; 0 = any number
}

// Bound implements Setting. How many there may be is the caller's to say.
func (c *CreateDelivery) Bound(int64, Limits) {}

func (c *CreateDelivery) subject() string { return c.Delivery.Name }

func (c *CreateDelivery) fields(f *codec) {
	f.String(&c.Delivery.Name)
	c.Delivery.fields(f)
	f.Uint32(&c.Limit)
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

// Bound implements Setting: it takes effect at once.
func (c *UpdateDelivery) Bound(int64, Limits) {}

func (c *UpdateDelivery) subject() string { return c.Name }

func (c *UpdateDelivery) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.Version)
	f.Blob(&c.Definition)
}

// MoveDelivery has a delivery stream ACTIVE or DELETING, or with 0 gone.
type MoveDelivery struct {
	Name string
	ID   uint64 // of the incarnation; 0 = whichever bears the name
	To   DeliveryStatus
}

// Bound implements Setting: it takes effect at once.
func (c *MoveDelivery) Bound(int64, Limits) {}

func (c *MoveDelivery) subject() string { return c.Name }

func (c *MoveDelivery) fields(f *codec) {
	f.String(&c.Name)
	f.Uint64(&c.ID)
	f.Byte((*byte)(&c.To))
}

// TagDelivery removes tags of a delivery stream and then sets others.
type TagDelivery struct {
	Name   string
	Set    []Tag
	Remove []string
}

// Bound implements Setting: it takes effect at once.
func (c *TagDelivery) Bound(int64, Limits) {}

func (c *TagDelivery) subject() string { return c.Name }

func (c *TagDelivery) fields(f *codec) {
	f.String(&c.Name)
	f.tags(&c.Set)
	f.Strings(&c.Remove)
}
