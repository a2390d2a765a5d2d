package deliverysvc

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/auth"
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

// missingRoleID is that of no role. A part that is bound to it has no rights, where an unbound one would have the node's.
const missingRoleID = "missing"

// BindRoles passes each role as the creator of the mirror.
func (k standbys) BindRoles(ctx context.Context, c *mirrored.Copy, name string, d, old *definition.Definition) (missing []mirrored.Item, _ error) {
	env, n := k.s.env, k.s.needsOf(name, d)
	actor, atSource, before := k.s.actor(n), d.Roles, cmp.Or(old, &definition.Definition{}).Roles
	d.Roles = rolebind.Bound{}
	for _, arn := range slices.Compact(slices.Sorted(slices.Values(n.roles()))) {
		if role, ok := before[arn]; ok && role.Role.ID != missingRoleID && env.Guard.Good(role.Caller(c.Realm)) == nil {
			d.Roles[arn] = role
			continue
		}
		role, err := env.Roles.Bind(ctx, c.Owner.Caller(c.Realm), principal.Binding{RoleARN: arn, Service: actor.Service, SourceARN: actor.SourceARN})
		if _, wasBound := atSource[arn]; wasBound && role == nil && err == nil && env.Strict {
			err = mirrored.Refuse("create the role in this cluster")
		}
		switch {
		case mirrored.Refused(err) || principal.IsKeyError(err):
			d.Roles[arn] = principal.Principal{Role: auth.RoleSession{ID: missingRoleID, ARN: arn, Bound: true}}
			missing = append(missing, mirrored.Item{Kind: "role", Name: arn, Reason: n.name + " cannot deliver without it: " + err.Error()})
		case err != nil:
			return nil, err
		case role != nil:
			d.Roles[arn] = *role
		}
	}
	return missing, nil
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
