package operatorapi

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/spans"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

var errStandalone = stream.Errorf(stream.CodeInvalidArgument, `this is a standalone node; start cluster nodes with "runnel server"`)

type balanceServer struct {
	runnelv1.UnimplementedBalanceServiceServer
	broker *broker.Broker
}

// RegisterBalance serves BalanceService and the metrics.
func RegisterBalance(r *service.Registry, b *broker.Broker) {
	r.Metrics().MustRegister(balanceMetrics(b)...)
	runnelv1.RegisterBalanceServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.BalanceService_GetBalance_FullMethodName:   grpcapi.ForOperators("runnel:GetClusterStatus").Unaudited(), // the console polls it
		runnelv1.BalanceService_SetBalancing_FullMethodName: grpcapi.ForOperators("runnel:ChangeCluster"),
		runnelv1.BalanceService_MoveShard_FullMethodName:    grpcapi.ForOperators("runnel:ChangeCluster"),
	}), &balanceServer{broker: b})
}

func (s *balanceServer) GetBalance(ctx context.Context, _ *runnelv1.GetBalanceRequest) (*runnelv1.GetBalanceResponse, error) {
	if s.broker.Cluster().Standalone() {
		return nil, wire.Status(errStandalone)
	}
	r, err := s.broker.Balancer().Report(ctx)
	if err != nil {
		return nil, wire.Status(err)
	}
	return balanceReportMessage(&r), nil
}

func balanceReportMessage(r *broker.BalanceReport) *runnelv1.GetBalanceResponse {
	resp := &runnelv1.GetBalanceResponse{State: string(r.State), Reason: r.Reason, Enabled: r.Enabled, PlannedMoves: uint32(r.PlannedMoves)}
	for _, n := range r.Nodes {
		resp.Nodes = append(resp.Nodes, &runnelv1.NodeLoad{
			Node: n.Node, Shards: uint32(n.Shards), FairShare: n.FairShare, ReplicaShare: n.ReplicaShare, StoredBytes: n.StoredBytes,
			Led: &runnelv1.PutRate{BytesPerSecond: n.Led.Bytes, RecordsPerSecond: n.Led.Records, Share: n.Led.Share},
		})
	}
	for _, h := range r.Hot {
		resp.HotShards = append(resp.HotShards, &runnelv1.HotShard{
			Stream: h.Stream, Shard: h.Shard, Node: h.Node,
			Rate: &runnelv1.PutRate{BytesPerSecond: h.Rate.Bytes, RecordsPerSecond: h.Rate.Records, Share: h.Rate.Share},
		})
	}
	for _, m := range r.Moves {
		resp.Moves = append(resp.Moves, &runnelv1.PlannedMove{
			Kind: m.Kind, Stream: m.Stream, Shard: m.Shard, Group: m.Group, ToGroup: m.ToGroup, FromNode: m.From, ToNode: m.To, CopyBytes: m.CopyBytes,
		})
	}
	return resp
}

func (s *balanceServer) SetBalancing(ctx context.Context, req *runnelv1.SetBalancingRequest) (*runnelv1.SetBalancingResponse, error) {
	if s.broker.Cluster().Standalone() {
		return nil, wire.Status(errStandalone)
	}
	grpcapi.AuditAs(ctx, fmt.Sprintf("cluster balancing=%t", req.GetEnabled()))
	return &runnelv1.SetBalancingResponse{}, wire.Status(s.broker.Balancer().SetEnabled(ctx, req.GetEnabled()))
}

func (s *balanceServer) MoveShard(ctx context.Context, req *runnelv1.MoveShardRequest) (*runnelv1.MoveShardResponse, error) {
	if s.broker.Cluster().Standalone() {
		return nil, wire.Status(errStandalone)
	}
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return nil, wire.Status(err)
	}
	shard, err := stream.ParseShardName(req.GetShard())
	if err != nil {
		return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument, "invalid shard ID %.100q: use one such as %s", req.GetShard(), stream.ShardName(3)))
	}
	grpcapi.AuditAs(ctx, fmt.Sprintf("%s shard=%d group=%d", s.broker.StreamARN(req.GetStream()), shard, req.GetGroup()))
	err = s.broker.Balancer().Move(ctx, req.GetStream(), spans.Move{Shard: shard, To: req.GetGroup()})
	return &runnelv1.MoveShardResponse{}, wire.Status(err)
}
