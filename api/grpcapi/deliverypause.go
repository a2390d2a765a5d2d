package grpcapi

import (
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// Pauses pauses and resumes delivery streams by ID. All changes are idempotent.
type Pauses interface {
	// Reason returns why a delivery stream is paused, or "" if it is not.
	Reason(id uint64) string
	Pause(ctx context.Context, id uint64) error
	Resume(ctx context.Context, id uint64) error
	// ResumeAll resumes the delivery streams and channels of all accounts and regions, and returns
	// how many were paused.
	ResumeAll(ctx context.Context) (int, error)
}

func (s *deliveryService) pauseReason(id uint64) string {
	if s.cfg.Pauses == nil {
		return ""
	}
	return s.cfg.Pauses.Reason(id)
}

func (s *deliveryService) PauseDelivery(ctx context.Context, req *runnelv1.PauseDeliveryRequest) (*runnelv1.PauseDeliveryResponse, error) {
	if s.cfg.Pauses == nil {
		return s.UnimplementedDeliveryControlServiceServer.PauseDelivery(ctx, req)
	}
	d, err := s.broker.DescribeDelivery(ctx, req.GetName())
	if err == nil {
		err = s.cfg.Pauses.Pause(ctx, d.ID)
	}
	return &runnelv1.PauseDeliveryResponse{}, wire.Status(err)
}

func (s *deliveryService) ResumeDelivery(ctx context.Context, req *runnelv1.ResumeDeliveryRequest) (*runnelv1.ResumeDeliveryResponse, error) {
	if s.cfg.Pauses == nil {
		return s.UnimplementedDeliveryControlServiceServer.ResumeDelivery(ctx, req)
	}
	d, err := s.broker.DescribeDelivery(ctx, req.GetName())
	if err == nil {
		err = s.cfg.Pauses.Resume(ctx, d.ID)
	}
	return &runnelv1.ResumeDeliveryResponse{}, wire.Status(err)
}

func (s *deliveryService) ResumeAllDeliveries(ctx context.Context, req *runnelv1.ResumeAllDeliveriesRequest) (*runnelv1.ResumeAllDeliveriesResponse, error) {
	if s.cfg.Pauses == nil {
		return s.UnimplementedDeliveryControlServiceServer.ResumeAllDeliveries(ctx, req)
	}
	resumed, err := s.cfg.Pauses.ResumeAll(ctx)
	return &runnelv1.ResumeAllDeliveriesResponse{Resumed: clamp(resumed)}, wire.Status(err)
}
