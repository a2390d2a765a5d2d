// Package control implements the operations on SQL applications for the AWS and gRPC APIs: it
// validates definitions, checks the caller's rights to the resources that they name, and requests
// state transitions. The APIs check the right to the operation itself.
//
// Errors wrap a *stream.Error, or come from the caller's Authorize. A stale version has
// stream.CodeFenced.
package control

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

// Manager is safe for concurrent use. Applications are read directly from Apps.
type Manager struct {
	source.Env
	Apps *app.Store
	// ClusterID returns the value for app.Run.Cluster.
	ClusterID func() string
	// Memory limits the code that is being checked. It may be nil.
	Memory *memory.Plan
	// Bind is rolebind.Bind for this node. It may be nil.
	Bind func(context.Context, *auth.Caller, rolebind.Change) (rolebind.Bound, error)
	// Actor returns an application with its bound roles. It may be nil if Bind is.
	Actor func(*app.Application) rolebind.Actor

	discoveries atomic.Int32 // in progress
	compiling   sync.Mutex   // code can expand to a large plan, so one is built at a time
}

// Create stores a new application in state READY. As on AWS, the code is not checked yet.
func (m *Manager) Create(ctx context.Context, by *auth.Caller, may Authorize, k app.Key, d app.Definition, tags map[string]string) (*app.Application, error) {
	tags, err := tagRules.Apply(nil, tags, nil)
	if err := cmp.Or(CheckName(k.Name), err); err != nil {
		return nil, err
	}
	now := m.Now().UnixMilli()
	a := &app.Application{Summary: app.Summary{Key: k, Status: app.Ready, Version: 1, CreatedMs: now, UpdatedMs: now}, Definition: d, Tags: tags}
	if err := m.admit(ctx, by, may, a, nil); err != nil {
		return nil, err
	}
	m.awaitTransition(ctx, k)
	if err := m.Apps.Create(ctx, a); err != nil {
		return nil, err
	}
	return a, nil
}

// Update creates the next version of an application, if version is the current one or 0. edit may
// change the Definition and the Tags, which are not nil, and may be called several times. New parts
// get their IDs afterwards. A running application continues with the new version.
func (m *Manager) Update(ctx context.Context, by *auth.Caller, may Authorize, k app.Key, version int64, edit func(*app.Application) error) (*app.Application, error) {
	m.awaitTransition(ctx, k)
	return m.Apps.Update(ctx, k, func(a *app.Application) error {
		if a.Status != app.Ready && a.Status != app.Running {
			return wrongState(a, "updated")
		}
		if version != 0 && version != a.Version {
			return stream.Errorf(stream.CodeFenced, "Application %s is at version %d, not %d. Describe it and try again.", a.Name, a.Version, version)
		}
		// Windows outlive an update, so the new outputs can receive rows of the old inputs.
		if a.Run.Number > 0 {
			if err := m.authorizeOldInputs(ctx, by, may, *a); err != nil {
				return err
			}
		}
		if a.Tags == nil {
			a.Tags = map[string]string{}
		}
		wasNamed := a.NamedRoles()
		if err := edit(a); err != nil {
			return err
		}
		a.Version, a.UpdatedMs = a.Version+1, m.Now().UnixMilli()
		if err := m.admit(ctx, by, may, a, wasNamed); err != nil || a.Status == app.Ready {
			return err
		}
		request(a, app.Updating)
		return m.checkRunnable(a.Realm, &a.Definition)
	})
}

// admit validates and authorizes a new version, binds its roles, and assigns IDs to its new parts.
func (m *Manager) admit(ctx context.Context, by *auth.Caller, may Authorize, a *app.Application, wasNamed []string) error {
	if err := tagRules.CheckCount(a.Tags); err != nil {
		return err
	}
	if err := m.Validate(a.Realm, &a.Definition); err != nil {
		return err
	}
	if err := m.admitSchemas(ctx, &a.Definition); err != nil {
		return err
	}
	if err := checkLogging(may, a); err != nil {
		return err
	}
	assignIDs(a)
	if err := m.bindRoles(ctx, by, a, wasNamed); err != nil {
		return err
	}
	return m.AuthorizeAll(ctx, m.delegate(may, a), &a.Definition)
}

func checkLogging(may Authorize, a *app.Application) error {
	if group, name := a.LogNames(); group != "" {
		return deny.Check(may, logsink.GroupARN(a.Realm, group)+":log-stream:"+name, "logs:PutLogEvents")
	}
	return nil
}

// admitSchemas stores inferred schemas as declared ones while the cluster may have nodes that know
// only those, so that an application reads its records alike on every node.
func (m *Manager) admitSchemas(ctx context.Context, d *app.Definition) error {
	for _, s := range d.Schemas() {
		if !s.IsInferred() {
			continue
		}
		if err := m.Broker.Cluster().ReadBarrier(ctx); err != nil {
			return err
		}
		if m.Broker.Topology().Version < metadata.VersionRepair {
			*s = s.Declared()
		}
	}
	return nil
}

// SchemaNotes warns if storing d now would make declared schemas of its inferred ones.
func (m *Manager) SchemaNotes(d *app.Definition) []string {
	if m.Broker.Topology().Version >= metadata.VersionRepair || !slices.ContainsFunc(d.Schemas(), (*format.Schema).IsInferred) {
		return nil
	}
	return []string{`the cluster's upgrade is not finalized, so an application that is saved now converts by AWS's rules: ` +
		`"007" becomes 7, "yes" becomes FALSE, a CSV header is not skipped, and new members and fields are not reported; ` +
		`to avoid that, create it after "runnel cluster finalize"`}
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
