package service

import (
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/grpcapi"
)

// Registry collects what services serve. Its methods return no errors: Open reports all of them.
// It may be used only during Register.
type Registry struct {
	aws     []awsapi.Service
	grpc    []grpcService
	rules   grpcapi.Rules
	metrics prometheus.Registerer
	errs    []error

	owner    *supervised // the service that is registering, if it is supervised
	monitors grpcMonitors
}

type grpcService struct {
	desc *grpc.ServiceDesc
	impl any
}

// AWS serves an API on the AWS port. Each operation's Resource is its access rule.
func (r *Registry) AWS(s awsapi.Service) {
	if r.owner != nil {
		s = r.owner.superviseAWS(s)
	}
	r.aws = append(r.aws, s)
}

// HTTP serves routes on the AWS port that belong to no AWS API; see awsapi.HTTP. A route's access rule
// is Public or its Resource. Callers sign for the service "runnel", and the action is runnel:NAME.
func (r *Registry) HTTP(routes ...awsapi.Operation) {
	r.AWS(awsapi.Service{Protocol: awsapi.HTTP, SigningName: "runnel", Operations: routes})
}

// GRPC returns the registrar for a generated Register function. rules must cover every method of
// the services that are registered through it.
func (r *Registry) GRPC(rules grpcapi.Rules) grpc.ServiceRegistrar { return registrar{r, rules} }

type registrar struct {
	*Registry
	given grpcapi.Rules
}

func (r registrar) RegisterService(desc *grpc.ServiceDesc, impl any) {
	rules, err := r.given.For(desc)
	if slices.ContainsFunc(r.grpc, func(s grpcService) bool { return s.desc.ServiceName == desc.ServiceName }) {
		err = fmt.Errorf("gRPC service %s is registered twice", desc.ServiceName)
	}
	r.errs = append(r.errs, err)
	r.grpc = append(r.grpc, grpcService{desc, impl})
	maps.Copy(r.rules, rules)
	if r.owner != nil {
		r.monitors[desc.ServiceName] = r.owner.monitor
	}
}

// Metrics returns the registry behind /metrics.
func (r *Registry) Metrics() prometheus.Registerer {
	if r.owner != nil {
		return supervisedMetrics{r.metrics, r.owner.monitor}
	}
	return r.metrics
}
