package querysvc

import (
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/querysvc/internal/charts"
	"github.com/runnel-io/runnel/service/querysvc/internal/rpc"
)

func (s *Service) registerGRPC(r *service.Registry) {
	server := &rpc.Server{Queries: s.queries, Charts: charts.NewStore(s.env), Home: s.env.Home, Stopping: s.env.Stopping}
	runnelv1.RegisterQueryServiceServer(r.GRPC(server.Rules()), server)
}
