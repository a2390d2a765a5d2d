package standby

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// define returns the standby that follows old, which may be nil, except for its ID and generation.
func (k *Kind) define(ctx context.Context, c *mirrored.Copy, r mirrored.Resource, old *app.Application) (a *app.Application, e *exported, missing []mirrored.Item, err error) {
	e = &exported{}
	if err := r.Decode(e); err != nil {
		return nil, nil, nil, err
	}
	if e.Version != wireVersion {
		return nil, nil, nil, mirrored.Refuse("its definition has format %d; upgrade this cluster", e.Version)
	}
	a = &app.Application{Summary: e.Summary, Definition: e.Definition, Run: e.Run, Tags: e.Tags}
	a.Key, a.Mirror, a.Run.Cluster = app.Key{Realm: c.Realm, Name: r.Name}, app.Mirror{Origin: r.ID, Copy: c.ID}, k.manager.ClusterID()
	if a.Status == app.Stopping {
		a.Status = app.Ready
	}
	relocate(c, &a.Definition)
	if r.ID == "" || a.Input == nil || a.Input.Source.Kind != app.Stream || a.Input.Source.FullName(k.env.Home) != c.Name ||
		a.Status != app.Ready && (!a.Status.Active() || a.Run.Number < 1) {
		return nil, nil, nil, mirrored.Refuse("its source or status is not valid")
	}
	if old == nil {
		old = &app.Application{}
	}
	if missing, err = k.bindRoles(ctx, c, a, e.BoundRoles, old.Roles); err != nil {
		return nil, nil, nil, err
	}
	if !sameJSON([]any{a.Definition, a.Tags, a.Roles}, []any{old.Definition, old.Tags, old.Roles}) {
		err = k.manager.AdmitStandby(ctx, func(action, arn string) error { return k.env.Guard.Authorize(c.Owner.Caller(c.Realm), action, arn) }, a)
	}
	if principal.IsKeyError(err) {
		err = mirrored.Refuse("the access key that created the mirror is no longer valid")
	}
	return a, e, append(missing, k.missingDestinations(a)...), err
}

func sameJSON(a, b any) bool {
	one, err := json.Marshal(a)
	other, _ := json.Marshal(b)
	return err == nil && bytes.Equal(one, other)
}

// relocate moves the resources and roles of a definition to the account and region of the copy. It leaves the
// code and the bucket alone.
func relocate(c *mirrored.Copy, d *app.Definition) {
	move := func(r *app.Resource) {
		if of, name := r.Split(); of == c.From && of != c.Realm {
			r.ARN = app.NewResource(r.Kind, c.Realm, name).ARN
		}
		r.Role = c.Relocate(r.Role)
	}
	if d.Role = c.Relocate(d.Role); d.Input != nil {
		if move(&d.Input.Source); d.Input.Processor != nil {
			move(d.Input.Processor)
		}
	}
	for i := range d.Outputs {
		move(&d.Outputs[i].Destination)
	}
	if d.Reference != nil {
		d.Reference.Object.Role = c.Relocate(d.Reference.Object.Role)
	}
	if l := d.Logging; l != nil {
		l.LogStreamARN, l.Role = c.Relocate(l.LogStreamARN, "logs"), c.Relocate(l.Role)
	}
}

// bindRoles passes each role as the creator of the mirror. atSource has the ARNs that are bound at the source.
func (k *Kind) bindRoles(ctx context.Context, c *mirrored.Copy, a *app.Application, atSource []string, before rolebind.Bound) (missing []mirrored.Item, err error) {
	s := rolebind.Standby{Service: app.ServicePrincipal, SourceARN: a.ARN(), Named: a.NamedRoles(), WasBound: before, Effect: waitsFor(a)}
	for _, arn := range atSource {
		s.BoundAtSource = append(s.BoundAtSource, c.Relocate(arn))
	}
	a.Roles, missing, err = rolebind.BindStandby(ctx, k.env, c, s)
	return missing, err
}

func waitsFor(a *app.Application) string {
	return "SQL application " + a.Name + " keeps its position, but cannot run without it"
}

// missingDestinations returns the functions and delivery streams that a standby would wait for.
func (k *Kind) missingDestinations(a *app.Application) (missing []mirrored.Item) {
	for _, f := range a.Functions() {
		if k.manager.CheckFunction(a, f) != nil {
			missing = append(missing, mirrored.Item{Kind: "function", Name: f.Function().Name, Reason: waitsFor(a)})
		}
	}
	for _, o := range a.Outputs {
		if to := o.Destination; to.Kind == app.Delivery {
			if _, err := k.env.Broker.LookupDelivery(to.FullName(k.env.Home)); err != nil {
				_, name := to.Split()
				missing = append(missing, mirrored.Item{Kind: "direct-put delivery stream", Name: name, Reason: waitsFor(a)})
			}
		}
	}
	return missing
}
