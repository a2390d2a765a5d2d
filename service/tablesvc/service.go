// Package tablesvc serves tables through the DynamoDB API, and sends their changes to streams.
package tablesvc

import (
	"context"

	"github.com/runnel-io/runnel/service"
)

// Service is the table service of one node.
type Service struct{ env *service.Env }

// New returns the table service.
func New(env *service.Env) *Service { return &Service{env: env} }

// Register implements service.Service.
func (s *Service) Register(*service.Registry) error { return nil }

// Run implements service.Service.
func (s *Service) Run(context.Context) error { return nil }
