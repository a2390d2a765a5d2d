package functionsvc

import (
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/functionsvc/internal/rpc"
)

func (s *Service) registerGRPC(r *service.Registry) {
	server := &rpc.Server{
		Store: s.store, Control: s.control, Invoker: s.invoker, Mappings: s.mappings, Logs: s.logs, Home: s.env.Home, Stopping: s.env.Stopping,
	}
	runnelv1.RegisterFunctionServiceServer(r.GRPC(server.Rules()), server)
}
