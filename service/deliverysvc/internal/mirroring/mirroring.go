// Package mirroring keeps the standbys of delivery streams and channels; see package mirrored.
package mirroring

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// Deliveries is what a Kind needs of the delivery service. Names are full names.
type Deliveries interface {
	// BindRoles replaces the source's roles in d by this cluster's. old is the previous version, or nil.
	BindRoles(ctx context.Context, c *mirrored.Copy, name string, d, old *definition.Definition) (missing []mirrored.Item, err error)
	// PlaceDeadLetters changes d as Admit would, so that it can be compared with the stored standby first.
	PlaceDeadLetters(d *definition.Definition)
	Admit(c *mirrored.Copy, name string, d *definition.Definition) error
	// Paused reports whether a user or a restore has paused a delivery stream.
	Paused(id uint64) (bool, error)
	Pause(ctx context.Context, id uint64) error
	Resume(ctx context.Context, id uint64) error
	AwaitPause(ctx context.Context, id uint64) error
}

// Kind implements mirrored.Kind, either for delivery streams or for channels.
type Kind struct {
	Env        *service.Env
	Deliveries Deliveries
	Channels   bool
}

// exported is the Definition of a mirrored.Resource.
type exported struct {
	Definition json.RawMessage   `json:"definition"`
	Origin     mirror.Delivery   `json:"origin"`
	Tags       map[string]string `json:"tags,omitempty"`
	// Versions maps the versions in intents to those in the names of objects.
	Versions map[int]int `json:"versions"`
}

func (k Kind) realm(s mirrored.Stream) stream.Realm {
	if k.Channels {
		return s.Realm.Channels()
	}
	return s.Realm
}

func hasStatus(d *broker.Delivery, status stream.Status) bool {
	return d.Status.String() == string(status)
}

// Origin returns the mark in the encoded definition of a delivery stream that a mirror has created, or nil.
func Origin(encoded []byte) *mirror.Delivery {
	var d struct {
		Mirror *mirror.Delivery `json:"mirror"`
	}
	_ = json.Unmarshal(encoded, &d) // a definition that cannot be read does not run
	return d.Mirror
}

// identity returns the Origin that a standby of d must have.
func identity(d *broker.Delivery) mirror.Delivery {
	if o := Origin(d.Definition); o != nil {
		return *o
	}
	return mirror.Delivery{ID: d.ID, Version: int(d.Version), StartMs: max(d.CreatedMs, d.ActiveMs)}
}

// versions maps the versions whose definitions are kept to those in the names of objects.
func versions(d *broker.Delivery) map[int]int {
	all := map[int]int{}
	for i, encoded := range append([][]byte{d.Definition}, d.Earlier()...) {
		version := int(d.Version) - i
		all[version] = version
		if o := Origin(encoded); o != nil {
			all[version] = o.Version
		}
	}
	return all
}

// List implements mirrored.Kind.
func (k Kind) List(_ context.Context, s mirrored.Stream) (all []mirrored.Resource, _ error) {
	for _, d := range k.Env.Broker.Cluster().Metadata().Deliveries().All() {
		if d.Source == s.Name && stream.IsChannel(d.Name) == k.Channels && !hasStatus(d, stream.StatusDeleting) {
			name, origin := k.realm(s).Full(k.Env.Home.Split(d.Name)), identity(d)
			all = append(all, mirrored.Resource{
				Name: name, ID: fmt.Sprint(name, " ", origin.ID), Key: d.Name, Group: stream.DeliveryGroup(d.Name, d.ID), Mirrored: origin.Copy == s.ID,
			})
		}
	}
	return all, nil
}

// Export implements mirrored.Kind.
func (k Kind) Export(_ context.Context, s mirrored.Stream, r *mirrored.Resource) error {
	if realm, _ := k.Env.Home.Split(r.Key); realm != k.realm(s) {
		return mirrored.ErrOtherRealm
	}
	d, err := k.Env.Broker.LookupDelivery(r.Key)
	if err != nil {
		return err
	}
	def, err := definition.Decode(d.Definition)
	if err != nil {
		return mirrored.Refuse("the source cannot read its definition")
	}
	if k.Env.Strict && def.Source.CreatedMs != 0 && def.Source.CreatedMs != k.createdMs(s) {
		return mirrored.Refuse("it may only read an earlier stream with this name; update it at the source")
	}
	paused, err := k.Deliveries.Paused(d.ID)
	if err != nil {
		return err
	}
	e := exported{Definition: d.Definition, Origin: identity(&d), Tags: tagsOf(&d), Versions: versions(&d)}
	e.Origin.Paused = e.Origin.Paused || paused
	r.Definition, err = json.Marshal(e)
	return err
}

func (k Kind) createdMs(s mirrored.Stream) int64 {
	if found, ok := k.Env.Broker.Cluster().Metadata().StreamByID(s.ID); ok {
		return found.CreatedMs
	}
	return -1
}

func tagsOf(d *broker.Delivery) map[string]string {
	all := map[string]string{}
	for _, t := range d.Tags {
		all[t.Key] = t.Value
	}
	return all
}

// AwaitStop implements mirrored.Kind.
func (k Kind) AwaitStop(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	d, err := k.Env.Broker.LookupDelivery(r.Key)
	if err != nil {
		return err
	}
	return k.Deliveries.AwaitPause(ctx, d.ID)
}

// Activate turns the pause of the original into one that a user can end.
func (k Kind) Activate(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	d, err := k.Env.Broker.LookupDelivery(r.Key)
	if err != nil || !identity(&d).Paused {
		return err
	}
	if err := k.Deliveries.Pause(ctx, d.ID); err != nil {
		return err
	}
	return k.markPaused(ctx, &d, false)
}

// Adopt implements mirrored.Adopter. It reverses Activate, so that a pause follows the new primary's.
func (k Kind) Adopt(ctx context.Context, s mirrored.Stream, r mirrored.Resource) error {
	d, err := k.Env.Broker.LatestDelivery(ctx, r.Key)
	if err != nil {
		return err
	}
	paused, err := k.Deliveries.Paused(d.ID)
	if err != nil {
		return err
	}
	origin := identity(&d)
	origin.Copy, origin.Paused = s.ID, origin.Paused || paused
	if err := k.mark(ctx, &d, origin); err != nil {
		return err
	}
	return k.Deliveries.Resume(ctx, d.ID)
}

func (k Kind) markPaused(ctx context.Context, d *broker.Delivery, paused bool) error {
	origin := identity(d)
	origin.Paused = paused
	return k.mark(ctx, d, origin)
}

func (k Kind) mark(ctx context.Context, d *broker.Delivery, origin mirror.Delivery) error {
	def, err := definition.Decode(d.Definition)
	if err != nil || def.Mirror != nil && *def.Mirror == origin {
		return err
	}
	def.Mirror = &origin
	encoded, err := def.Encode()
	if err != nil {
		return err
	}
	return paced(ctx, func() error { return k.Env.Broker.UpdateDelivery(ctx, d.Name, int(d.Version), encoded) })
}

// Delete implements mirrored.Kind.
func (k Kind) Delete(ctx context.Context, _ mirrored.Stream, r mirrored.Resource) error {
	return paced(ctx, func() error { return k.Env.Broker.DeleteDelivery(ctx, r.Key) })
}
