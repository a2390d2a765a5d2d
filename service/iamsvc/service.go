// Package iamsvc serves IAM roles and policies, and the operations of STS that assume roles.
//
// Package auth verifies sessions and evaluates policies; this service gives it the roles. internal/store
// keeps them, internal/iam serves the IAM API, and internal/sts hands roles to callers and to the
// resources of other services. docs/services/iam/overview.md is the manual.
package iamsvc

import (
	"context"

	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/iamsvc/internal/iam"
	"github.com/runnel-io/runnel/service/iamsvc/internal/store"
	"github.com/runnel-io/runnel/service/iamsvc/internal/sts"
)

// Service implements service.Service.
type Service struct {
	env    *service.Env
	store  *store.Store
	issuer *sts.Issuer
}

// Config has the settings of the service.
type Config = appconfig.Roles

// New returns the service. It sets env.Roles, and makes env.Guard accept sessions of roles.
func New(env *service.Env, cfg Config) *Service {
	s := &Service{env: env, store: store.New(env)}
	s.issuer = sts.New(env, cfg, s.store)
	env.Roles = s.issuer
	env.Guard.UseRoles(s.store.Cache)
	return s
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(iam.API(s.env, s.store))
	r.AWS(s.issuer.API())
	s.env.Unkept.AddLister(s.store.ListMalformed)
	return s.issuer.CheckKeyFiles()
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	if s.env.Strict {
		s.store.Cache.Poll(ctx)
	}
	return nil
}
