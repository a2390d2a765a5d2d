// Package rpc serves runnel.v1.QueryService, which the command line and the web console use.
package rpc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/warehouse"
	"github.com/runnel-io/runnel/service/querysvc/internal/charts"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
	"github.com/runnel-io/runnel/stream"
)

const usualListBytes = 64 << 10

// Server is runnel.v1.QueryService.
type Server struct {
	runnelv1.UnimplementedQueryServiceServer
	Queries    *execution.Manager
	Warehouses *warehouse.Runner
	Charts     *charts.Store
	Home       stream.Realm
	Stopping   <-chan struct{} // closed when the node begins to shut down
}

type request interface{ GetRegion() string }

// Rules returns the access rules of the methods.
func (s *Server) Rules() grpcapi.Rules {
	unary := func(action string) grpcapi.Rule {
		return grpcapi.Allow(s.resource, action).WithCaller(func(c *auth.Caller, req any) { c.Region = s.region(req) })
	}
	return grpcapi.Rules{
		runnelv1.QueryService_RunQuery_FullMethodName:    grpcapi.AllowStream(s.resource, "").WithActions(runActions).InRegion(s.region),
		runnelv1.QueryService_PutChart_FullMethodName:    unary("runnel:PutChart"),
		runnelv1.QueryService_ListCharts_FullMethodName:  unary("runnel:ListCharts").Bounded(usualListBytes),
		runnelv1.QueryService_DeleteChart_FullMethodName: unary("runnel:DeleteChart"),
	}
}

func (s *Server) resource(ctx context.Context, req request) (string, error) {
	realm, err := s.realm(ctx, req)
	if err != nil {
		return "", err
	}
	switch req := req.(type) {
	case *runnelv1.RunQueryRequest:
		if name := req.GetWarehouse(); name != "" {
			return s.Warehouses.ARN(realm.Account, name), checkName("warehouse", name)
		}
		name := cmp.Or(req.GetWorkgroup(), workgroup.Primary)
		return workgroup.ARN(realm, name), checkName("workgroup", name)
	case *runnelv1.PutChartRequest:
		return charts.ARN(realm, req.GetChart().GetName()), charts.CheckName(req.GetChart().GetName())
	case *runnelv1.DeleteChartRequest:
		return charts.ARN(realm, req.GetName()), charts.CheckName(req.GetName())
	}
	return "*", nil
}

func (s *Server) region(req any) string {
	if inWarehouse(req) { // naming another region must not get around a condition on it
		return s.Home.Region
	}
	return cmp.Or(req.(request).GetRegion(), s.Home.Region)
}

// realm returns the caller's account and the request's region.
func (s *Server) realm(ctx context.Context, req request) (stream.Realm, error) {
	caller, _ := grpcapi.Caller(ctx)
	realm := stream.Realm{Account: cmp.Or(caller.Account, s.Home.Account), Region: s.region(req)}
	if probe := realm.Account + "/" + realm.Region + "/name"; stream.CheckFullName(probe) != nil || stream.Hidden(probe) {
		return realm, invalid("invalid region %.100q: use a name such as eu-west-1", realm.Region)
	}
	return realm, nil
}

// checkName checks the optional name of a workgroup, warehouse or stream. All follow the same rule.
func checkName(kind, name string) error {
	if name != "" && stream.CheckName(name) != nil {
		return invalid("invalid %s name %.200q: use 1 to 128 letters, digits, dots, hyphens and underscores", kind, name)
	}
	return nil
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}
