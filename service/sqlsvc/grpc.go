package sqlsvc

import (
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/preview"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/rpc"
)

func (s *Service) registerGRPC(r *service.Registry) {
	server := &rpc.Server{
		Manager: s.manager, Runner: s.runner, Stopping: s.env.Stopping,
		Previews: preview.NewPool(s.manager.Env, s.env.Memory.Share(memory.SQL)),
	}
	runnelv1.RegisterSqlServiceServer(r.GRPC(server.Rules()), server)
}
