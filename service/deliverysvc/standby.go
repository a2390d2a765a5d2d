package deliverysvc

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/paused"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/service/deliverysvc/internal/mirroring"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/internal/rolebind"
)

// standbys implements mirroring.Deliveries.
type standbys struct{ s *Service }

func (s *Service) registerStandbys() {
	s.env.Mirrored.Add("delivery stream", mirroring.Kind{Env: s.env, Deliveries: standbys{s}})
	s.env.Mirrored.Add("channel", mirroring.Kind{Env: s.env, Deliveries: standbys{s}, Channels: true})
}

// runsElsewhere reports whether a delivery stream is paused because the other side of a mirror runs it.
// That raises no alarm.
func (s *Service) runsElsewhere(id uint64) bool {
	_, elsewhere := s.holds.Reason(s.broker, id)
	return elsewhere
}

func (s *Service) statusForMetrics() []delivery.Status {
	return slices.DeleteFunc(s.engine.Status(), func(status delivery.Status) bool { return s.runsElsewhere(status.ID) })
}

// BindRoles passes each role as the creator of the mirror.
func (k standbys) BindRoles(ctx context.Context, c *mirrored.Copy, name string, d, old *definition.Definition) (missing []mirrored.Item, err error) {
	n := k.s.needsOf(name, d)
	actor := k.s.actor(n)
	d.Roles, missing, err = rolebind.BindStandby(ctx, k.s.env, c, rolebind.Standby{
		Service: actor.Service, SourceARN: actor.SourceARN, Named: n.roles(), Effect: n.name + " cannot deliver without it",
		BoundAtSource: slices.Collect(maps.Keys(d.Roles)), WasBound: cmp.Or(old, &definition.Definition{}).Roles,
	})
	return missing, err
}

func (k standbys) PlaceDeadLetters(d *definition.Definition) { k.s.placeDeadLetters(d) }

// Admit accepts what the creator of the mirror could have created.
func (k standbys) Admit(c *mirrored.Copy, name string, d *definition.Definition) error {
	authorize := func(action, resource string) error {
		return k.s.env.Guard.Authorize(c.Owner.Caller(c.Realm), action, resource)
	}
	if err := k.s.authorizeUse(name, d, k.s.delegate(name, d, authorize)); principal.IsKeyError(err) {
		return mirrored.Refuse("the access key that created the mirror is no longer valid")
	} else if err != nil {
		return err
	}
	return k.s.Admit(name, d)
}

func (k standbys) Paused(id uint64) (bool, error) {
	causes, err := pausesIn(k.s.broker.Cluster().Metadata())
	return causes[id] != paused.None, err
}

func (k standbys) Pause(ctx context.Context, id uint64) error {
	return pauses(k).change(ctx, func(set paused.Set) { set[id] = paused.ByRequest })
}

func (k standbys) Resume(ctx context.Context, id uint64) error { return pauses(k).Resume(ctx, id) }

func (k standbys) AwaitPause(ctx context.Context, id uint64) error { return k.s.confirmPause(ctx, id) }

// keepOrigin carries a mirror's mark over a user's update, unless the mirror's stream has been deleted.
func (s *Service) keepOrigin(source string, old, d *definition.Definition) {
	if d.Mirror = nil; old.Mirror != nil && old.Mirror.Copy == s.broker.Incarnation(source) {
		d.Mirror = new(*old.Mirror)
		d.Mirror.Version++
	}
}
