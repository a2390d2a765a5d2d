package operatorapi

import (
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

type streamRestoreServer struct {
	runnelv1.UnimplementedStreamRestoreServiceServer
	broker *broker.Broker
}

// RegisterStreamRestore serves StreamRestoreService. It is for operators, because it creates streams and policies in
// any account, and has the cluster decrypt a backup's records.
func RegisterStreamRestore(r *service.Registry, b *broker.Broker) {
	runnelv1.RegisterStreamRestoreServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.StreamRestoreService_BeginStreamRestore_FullMethodName:  grpcapi.ForOperators("runnel:BeginStreamRestore"),
		runnelv1.StreamRestoreService_WriteStreamRestore_FullMethodName:  grpcapi.ForOperators("runnel:WriteStreamRestore").Unaudited(), // like puts
		runnelv1.StreamRestoreService_FinishStreamRestore_FullMethodName: grpcapi.ForOperators("runnel:FinishStreamRestore"),
	}), &streamRestoreServer{broker: b})
}

func (s *streamRestoreServer) BeginStreamRestore(ctx context.Context, req *runnelv1.BeginStreamRestoreRequest) (*runnelv1.BeginStreamRestoreResponse, error) {
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return nil, wire.Status(err)
	}
	grpcapi.AuditAs(ctx, s.broker.StreamARN(req.GetStream()))
	begun, err := s.broker.StreamRestore().Begin(ctx, req.GetStream(), req.GetDefinition())
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.BeginStreamRestoreResponse{
		StreamId: uint64(begun.Stream.ID), Records: begun.Records, Finished: !begun.Stream.Restoring(), WarmMibps: begun.Stream.Settings().WarmMiBps,
	}, nil
}

func (s *streamRestoreServer) WriteStreamRestore(ctx context.Context, req *runnelv1.WriteStreamRestoreRequest) (*runnelv1.WriteStreamRestoreResponse, error) {
	err := s.broker.StreamRestore().Write(ctx, broker.RestoreWrite{
		Stream: stream.StreamID(req.GetStreamId()), Original: stream.StreamID(req.GetOriginalId()),
		Keys: req.GetDataKeys(), Parts: lists.Map(req.GetParts(), partOf),
	})
	return &runnelv1.WriteStreamRestoreResponse{}, wire.Status(err)
}

func partOf(p *runnelv1.RestorePart) broker.RestorePart {
	return broker.RestorePart{
		Shard: p.GetShard(), Offset: p.GetOffset(), Blocks: p.GetBlocks(), Checkpoints: lists.Map(p.GetCheckpoints(), checkpointOf), Close: p.GetClose(),
		CopiedBlocks: p.GetCopiedBlocks(),
	}
}

func checkpointOf(c *runnelv1.RestoreCheckpoint) broker.RestoreCheckpoint {
	return broker.RestoreCheckpoint{
		Group: c.GetGroup(), Processed: c.GetProcessed(), Finished: c.GetFinished(), Note: c.GetNote(), CopiedNext: stream.Position(c.GetCopiedNext()),
	}
}

func (s *streamRestoreServer) FinishStreamRestore(ctx context.Context, req *runnelv1.FinishStreamRestoreRequest) (*runnelv1.FinishStreamRestoreResponse, error) {
	capped, err := s.broker.StreamRestore().Finish(ctx, broker.RestoreFinish{
		Stream: stream.StreamID(req.GetStreamId()), Records: req.GetRecords(), Groups: req.GetConsumerGroups(),
		GroupFilters: req.GetGroupFilters(), ConsumerFilters: req.GetConsumerFilters(),
	})
	return &runnelv1.FinishStreamRestoreResponse{Capped: capped, Filtered: true}, wire.Status(err)
}
