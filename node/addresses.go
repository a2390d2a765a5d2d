package node

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// addressRegistrar registers a RegionService whose responses carry awsjson.AddressHeader. That is how
// commands find the AWS API of a standalone node, which has no topology.
type addressRegistrar struct {
	server grpc.ServiceRegistrar
	own    broker.Addresses
}

func (r addressRegistrar) RegisterService(desc *grpc.ServiceDesc, regions any) {
	r.server.RegisterService(desc, regionsWithAddresses{regions.(runnelv1.RegionServiceServer), r.own})
}

type regionsWithAddresses struct {
	runnelv1.RegionServiceServer
	own broker.Addresses
}

func (s regionsWithAddresses) GetRegions(ctx context.Context, req *runnelv1.GetRegionsRequest) (*runnelv1.GetRegionsResponse, error) {
	_ = grpc.SetHeader(ctx, metadata.MD{awsjson.AddressHeader: {s.own.GRPC, s.own.HTTP}}) // optional for every caller
	return s.RegionServiceServer.GetRegions(ctx, req)
}
