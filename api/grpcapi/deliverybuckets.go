package grpcapi

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

func (s *deliveryService) AssignBucket(ctx context.Context, req *runnelv1.AssignBucketRequest) (*runnelv1.AssignBucketResponse, error) {
	if s.cfg.AssignBucket == nil {
		return s.UnimplementedDeliveryControlServiceServer.AssignBucket(ctx, req)
	}
	return &runnelv1.AssignBucketResponse{}, wire.Status(s.cfg.AssignBucket(ctx, req.GetBucket(), req.GetAccount()))
}
