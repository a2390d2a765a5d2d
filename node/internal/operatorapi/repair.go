package operatorapi

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

type repairServer struct {
	runnelv1.UnimplementedRepairServiceServer
	broker *broker.Broker
	home   stream.Realm
}

// RegisterRepair serves RepairService and the metrics. home is the realm of plain names.
func RegisterRepair(r *service.Registry, b *broker.Broker, home stream.Realm) {
	r.Metrics().MustRegister(repairMetrics(b.Repair().Stats))
	runnelv1.RegisterRepairServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.RepairService_VerifyCluster_FullMethodName: grpcapi.ForOperators("runnel:VerifyCluster").Unaudited(), // polled for hours
		runnelv1.RepairService_ListDamage_FullMethodName:    grpcapi.ForOperators("runnel:ListDamage"),
		runnelv1.RepairService_AcceptLoss_FullMethodName:    grpcapi.ForOperators("runnel:AcceptLoss"),
	}), &repairServer{broker: b, home: home})
}

func (s *repairServer) VerifyCluster(ctx context.Context, req *runnelv1.VerifyClusterRequest) (*runnelv1.VerifyClusterResponse, error) {
	reports, err := s.broker.Repair().Verify(ctx, req.GetId())
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.VerifyClusterResponse{Reports: lists.Map(reports, repairReportMessage)}, nil
}

func (s *repairServer) ListDamage(ctx context.Context, req *runnelv1.ListDamageRequest) (*runnelv1.ListDamageResponse, error) {
	name := req.GetStream()
	if name != "" {
		if err := s.checkStream(ctx, name); err != nil {
			return nil, wire.Status(err)
		}
	}
	reports := lists.Map(s.broker.Repair().Known(ctx), repairReportMessage)
	if name != "" {
		for _, r := range reports {
			keepLossesOf(name, r)
		}
	}
	return &runnelv1.ListDamageResponse{Reports: reports}, nil
}

func (s *repairServer) checkStream(ctx context.Context, name string) error {
	if err := stream.CheckFullName(name); err != nil {
		return err
	}
	if err := s.broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	if _, ok := s.broker.Cluster().Metadata().Stream(name); !ok {
		return stream.Errorf(stream.CodeNotFound, "stream %s not found", name)
	}
	return nil
}

// keepLossesOf also keeps findings with unlisted ranges, which may belong to any stream.
func keepLossesOf(name string, r *runnelv1.DamageReport) {
	for _, f := range r.GetFindings() {
		f.Lost = slices.DeleteFunc(f.Lost, func(l *runnelv1.LostRange) bool { return l.GetStream() != name })
	}
	r.Findings = slices.DeleteFunc(r.Findings, func(f *runnelv1.DamageFinding) bool { return len(f.GetLost()) == 0 && f.GetMoreLost() == 0 })
}

func (s *repairServer) AcceptLoss(ctx context.Context, req *runnelv1.AcceptLossRequest) (*runnelv1.AcceptLossResponse, error) {
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return nil, wire.Status(err)
	}
	grpcapi.AuditAs(ctx, s.home.ARN(req.GetStream()))
	accepted, err := s.broker.Repair().AcceptLoss(ctx, req.GetStream())
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.AcceptLossResponse{Accepted: lists.Map(accepted, rangeMessage)}, nil
}

func repairReportMessage(r damage.NodeReport) *runnelv1.DamageReport {
	return &runnelv1.DamageReport{
		Node: r.Node, Error: validText(r.Error), Done: r.Done, Findings: lists.Map(r.Findings, repairFindingMessage),
		CheckedBytes: r.CheckedBytes, TotalBytes: r.TotalBytes, CheckedObjects: r.CheckedObjects, Repaired: r.Repaired,
	}
}

func repairFindingMessage(f damage.Finding) *runnelv1.DamageFinding {
	return &runnelv1.DamageFinding{
		Subject: f.Subject, Problem: validText(f.Problem), Lost: lists.Map(f.Lost, rangeMessage), MoreLost: int64(f.MoreLost),
	}
}

func rangeMessage(g damage.Gap) *runnelv1.LostRange {
	return &runnelv1.LostRange{Stream: g.Stream, Shard: g.Shard, First: g.First, Last: g.Last, Records: g.Records}
}

// validText is for errors that may quote damaged bytes, which a protobuf string cannot hold.
func validText(s string) string { return strings.ToValidUTF8(s, "?") }
