package operatorapi

import (
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/host/health"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
)

// resumeServer serves the remedy for health.PausedByRestore.
type resumeServer struct {
	runnelv1.UnimplementedResumeServiceServer

	board *health.Board
}

func registerResume(r *service.Registry, board *health.Board) {
	runnelv1.RegisterResumeServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.ResumeService_ResumeRestored_FullMethodName: grpcapi.ForOperators("runnel:ResumeRestored"),
	}), &resumeServer{board: board})
}

func (s *resumeServer) ResumeRestored(ctx context.Context, req *runnelv1.ResumeRestoredRequest) (*runnelv1.ResumeRestoredResponse, error) {
	all, err := s.board.Resume(ctx, req.GetDryRun())
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.ResumeRestoredResponse{}
	for _, p := range all {
		resp.Resources = append(resp.Resources, &runnelv1.PausedResource{Type: p.Type, Name: p.Name, Obstacle: p.Obstacle})
	}
	return resp, nil
}
