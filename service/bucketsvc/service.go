// Package bucketsvc serves the S3 API over the directory that delivery writes to.
package bucketsvc

import (
	"context"

	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/deliverysvc"
)

// Service implements service.Service.
type Service struct{}

// New returns the service for the buckets of delivery.
func New(*service.Env, *deliverysvc.Service) *Service { return &Service{} }

// Register implements service.Service.
func (s *Service) Register(*service.Registry) error { return nil }

// Run implements service.Service.
func (s *Service) Run(context.Context) error { return nil }
