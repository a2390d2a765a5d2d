package operatorapi

import (
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/node/internal/strictauth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
)

type strictAuthServer struct {
	runnelv1.UnimplementedStrictAuthServiceServer

	enforcer *strictauth.Enforcer
}

// RegisterStrictAuth serves StrictAuthService.
func RegisterStrictAuth(r *service.Registry, enforcer *strictauth.Enforcer) {
	runnelv1.RegisterStrictAuthServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.StrictAuthService_GetStrictAuth_FullMethodName: grpcapi.ForOperators("runnel:GetStrictAuth").Unaudited(),
		runnelv1.StrictAuthService_SetStrictAuth_FullMethodName: grpcapi.ForOperators("runnel:SetStrictAuth"),
	}), &strictAuthServer{enforcer: enforcer})
}

func (s *strictAuthServer) GetStrictAuth(ctx context.Context, _ *runnelv1.GetStrictAuthRequest) (*runnelv1.GetStrictAuthResponse, error) {
	required, err := s.enforcer.Required(ctx)
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.GetStrictAuthResponse{Required: required}, nil
}

func (s *strictAuthServer) SetStrictAuth(ctx context.Context, req *runnelv1.SetStrictAuthRequest) (*runnelv1.SetStrictAuthResponse, error) {
	if err := s.enforcer.Set(ctx, req.GetRequired()); err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.SetStrictAuthResponse{}, nil
}
