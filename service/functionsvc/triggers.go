package functionsvc

import (
	"context"

	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/poller"
)

// Triggers returns the service that runs event source mappings. It must be listed after s and after
// the delivery and bucket services, so that it stops while functions and buckets still work.
func (s *Service) Triggers() service.Service { return &triggers{functions: s} }

type triggers struct {
	functions *Service
	poller    *poller.Poller
}

func (t *triggers) Register(r *service.Registry) error {
	t.poller = poller.New(t.functions.env, t.functions.mappings, t.functions.invoker)
	return t.poller.RegisterMetrics(r.Metrics())
}

func (t *triggers) Run(ctx context.Context) error {
	t.poller.Run(ctx)
	return nil
}
