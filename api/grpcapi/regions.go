package grpcapi

import (
	"cmp"
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/auth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// maxMatches limits the names in a response of GetRegions.
const maxMatches = 100

// RegisterRegions serves RegionService on s. find is Broker.FindName.
func RegisterRegions(s grpc.ServiceRegistrar, find func(name string, delivery bool) []string, guard *auth.Guard, home stream.Realm) {
	runnelv1.RegisterRegionServiceServer(s, &regionService{find: find, guard: guard, home: home})
}

// regionService is runnel.v1.RegionService.
type regionService struct {
	runnelv1.UnimplementedRegionServiceServer
	find  func(name string, delivery bool) []string
	guard *auth.Guard
	home  stream.Realm
}

func (s *regionService) GetRegions(ctx context.Context, req *runnelv1.GetRegionsRequest) (*runnelv1.GetRegionsResponse, error) {
	var caller auth.Caller
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		caller = c.caller
	}
	resp := &runnelv1.GetRegionsResponse{HomeAccount: s.home.Account, HomeRegion: s.home.Region, CallerAccount: cmp.Or(caller.Account, s.home.Account)}
	if req.GetName() == "" {
		return resp, nil
	}
	for _, full := range s.find(req.GetName(), req.GetDelivery()) {
		if len(resp.Matches) < maxMatches && s.visible(caller, full, req.GetDelivery()) {
			resp.Matches = append(resp.Matches, full)
		}
	}
	return resp, nil
}

// visible reports whether the caller could learn of a resource by listing its region or by
// describing it.
func (s *regionService) visible(caller auth.Caller, full string, delivery bool) bool {
	list, describe, arn := "kinesis:ListStreams", "kinesis:DescribeStream", s.home.ARN(full)
	if delivery {
		list, describe, arn = "firehose:ListDeliveryStreams", "firehose:DescribeDeliveryStream", s.home.DeliveryARN(full)
	}
	of, _ := s.home.Split(full)
	caller.Region = of.Region
	return s.guard.Authorize(&caller, describe, arn) == nil || of.Account == caller.Account && s.guard.Authorize(&caller, list, "*") == nil
}

// listRealmKey is the context key of the stream.Realm that a list call asked for.
type listRealmKey struct{}

// ListRealm returns the account and region that a list call covers, or the zero Realm for all of them.
func ListRealm(ctx context.Context) stream.Realm { return realmOf(ctx) }

// listRegion applies the header wire.ListRegion to a list call. It must run before the call is
// authorized, so that policy conditions see the requested region.
func (g *gate) listRegion(ctx context.Context, c *call, req any) (context.Context, error) {
	switch req.(type) {
	case *runnelv1.ListStreamsRequest, *runnelv1.ListDeliveriesRequest, *runnelv1.ListSchemasRequest, *runnelv1.ListTablesRequest, *runnelv1.ListApplicationsRequest,
		*runnelv1.ListTrafficRequest:
	default:
		return ctx, nil
	}
	regions := metadata.ValueFromIncomingContext(ctx, wire.ListRegion)
	if len(regions) == 0 {
		return ctx, nil
	}
	of := stream.Realm{Account: cmp.Or(c.caller.Account, g.cfg.Home.Account), Region: regions[0]}
	if probe := g.cfg.Home.Full(of, "name"); stream.CheckFullName(probe) != nil || stream.Hidden(probe) {
		return ctx, stream.Errorf(stream.CodeValidation, "invalid region %.100q: use a name such as eu-west-1", of.Region)
	}
	c.caller.Region = of.Region
	return context.WithValue(ctx, listRealmKey{}, of), nil
}
