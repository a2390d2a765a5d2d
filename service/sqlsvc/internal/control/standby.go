package control

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// AdmitStandby returns an error unless the caller could have created an application that a mirror has received.
// Its roles must be bound.
func (m *Manager) AdmitStandby(ctx context.Context, may Authorize, a *app.Application) error {
	_, err := tagRules.Apply(nil, a.Tags, nil)
	if err := cmp.Or(CheckName(a.Name), err, m.Validate(a.Realm, &a.Definition)); err != nil {
		return err
	}
	if err := checkLogging(may, a); err != nil {
		return err
	}
	return m.AuthorizeAll(ctx, m.delegate(may, a), &a.Definition)
}

// CheckFunction returns an error unless this node can run a function for an application.
func (m *Manager) CheckFunction(a *app.Application, f app.Resource) error {
	return m.checkFunction(a.Realm, f)
}
