package control

import (
	"context"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

// Authorize returns an error unless the caller may do an action with a resource, an ARN. It must
// evaluate policies with auth.Caller.AsOwner; Manager.OpenObject checks who really owns a bucket.
type Authorize func(action, arn string) error

// on authorizes with the canonical ARN, so that naming another partition evades no Deny statement.
func (may Authorize) on(action string, r app.Resource) error {
	of, name := r.Split()
	return may(action, app.NewResource(r.Kind, of, name).ARN)
}

// either needs an Allow for one of two equivalent actions, and no Deny for either.
func (may Authorize) either(action, alternative string, r app.Resource) error {
	of, name := r.Split()
	if err := deny.Check(may, app.NewResource(r.Kind, of, name).ARN, action, alternative); err != nil {
		return err
	}
	if err := may.on(action, r); err != nil && may.on(alternative, r) != nil {
		return err
	}
	return nil
}

func (may Authorize) invoke(function app.Resource) error {
	return may.on("lambda:InvokeFunction", function)
}

func (may Authorize) readObject(o app.Object) error {
	return may("s3:GetObject", awsarn.S3+o.Bucket()+"/"+o.Key)
}

func (may Authorize) write(to app.Resource) error {
	switch to.Kind {
	case app.Stream:
		return may.either("kinesis:PutRecords", "kinesis:PutRecord", to)
	case app.Delivery:
		return may.either("firehose:PutRecordBatch", "firehose:PutRecord", to)
	default:
		return may.invoke(to)
	}
}

// AuthorizeAll is AuthorizeInputs, and also requires the right to write to each output. An
// application without roles has the rights of the nodes, so its user must be allowed all that it does.
func (m *Manager) AuthorizeAll(ctx context.Context, may Authorize, d *app.Definition) error {
	if err := m.AuthorizeInputs(ctx, may, d); err != nil {
		return err
	}
	for _, o := range d.Outputs {
		if err := may.write(o.Destination); err != nil {
			return err
		}
	}
	return nil
}

// AuthorizeInputs returns an error unless the caller may read the source and the reference object,
// and invoke the pre-processor. It sets d.Input.Upstream.
func (m *Manager) AuthorizeInputs(ctx context.Context, may Authorize, d *app.Definition) (err error) {
	if in := d.Input; in != nil {
		if in.Upstream, err = m.authorizeSource(ctx, may, in.Source); err != nil {
			return err
		}
		if in.Processor != nil {
			if err := may.invoke(*in.Processor); err != nil {
				return err
			}
		}
	}
	if d.Reference != nil {
		return may.readObject(d.Reference.Object)
	}
	return nil
}

// authorizeSource returns the value for app.Input.Upstream. No action reads a delivery stream, so it
// requires the rights that redirecting its records to another destination would need.
func (m *Manager) authorizeSource(ctx context.Context, may Authorize, source app.Resource) (upstream string, err error) {
	if source.Kind == app.Stream {
		return "", may.on("kinesis:GetRecords", source)
	}
	if err := may.on("firehose:UpdateDestination", source); err != nil {
		return "", err
	}
	switch d, err := m.Broker.LatestDelivery(ctx, source.FullName(m.Home)); {
	case err != nil && stream.CodeOf(err) != stream.CodeNotFound:
		return "", err
	case err != nil || d.OwnSource:
		return "", nil
	default:
		return d.Source, may("kinesis:GetRecords", m.Home.ARN(d.Source))
	}
}

// bindRoles sets a.Roles. wasNamed are the roles of the previous version.
func (m *Manager) bindRoles(ctx context.Context, by *auth.Caller, a *app.Application, wasNamed []string) (err error) {
	if m.Bind != nil {
		a.Roles, err = m.Bind(ctx, by, rolebind.Change{
			Service: app.ServicePrincipal, SourceARN: a.ARN(), Named: a.NamedRoles(), WasNamed: wasNamed, WasBound: a.Roles,
		})
	}
	return err
}

// delegate returns may without the need for an Allow for what the application's bound roles do.
func (m *Manager) delegate(may Authorize, a *app.Application) Authorize {
	if len(a.Roles) == 0 {
		return may
	}
	rights := a.InputRights()
	for _, o := range a.Outputs {
		rights = append(rights, a.SendRight(o.Destination))
	}
	if a.Reference != nil {
		rights = append(rights, a.ReferenceRight())
	}
	return m.Actor(a).Delegate(may, rights)
}

// authorizeOldInputs requires the right to read the inputs of the version that an update replaces, or to
// pass its roles.
func (m *Manager) authorizeOldInputs(ctx context.Context, by *auth.Caller, may Authorize, old app.Application) error {
	if m.bindRoles(ctx, by, &old, old.NamedRoles()) == nil {
		may = m.delegate(may, &old)
	}
	return m.AuthorizeInputs(ctx, may, &old.Definition)
}
