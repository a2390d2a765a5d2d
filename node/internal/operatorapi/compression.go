package operatorapi

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

// compressionServer relies on runnelv1.Compression and compression.Setting having the same numbers.
type compressionServer struct {
	runnelv1.UnimplementedCompressionServiceServer
	broker *broker.Broker
	home   stream.Realm
}

// RegisterCompression serves CompressionService. home is the realm of plain names.
func RegisterCompression(r *service.Registry, b *broker.Broker, home stream.Realm) {
	get := grpcapi.Allow(byStream[*runnelv1.GetCompressionRequest](home), "kinesis:DescribeStream")
	// Kinesis has no such action. With its prefix, policies that allow or deny all stream settings cover this one.
	set := grpcapi.Allow(byStream[*runnelv1.SetCompressionRequest](home), "kinesis:UpdateStreamCompression")
	runnelv1.RegisterCompressionServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.CompressionService_GetCompression_FullMethodName: get.Unaudited(), // the console polls it
		runnelv1.CompressionService_SetCompression_FullMethodName: set,
	}), &compressionServer{broker: b, home: home})
}

func byStream[R interface{ GetStream() string }](home stream.Realm) func(context.Context, R) (string, error) {
	return func(_ context.Context, req R) (string, error) {
		return home.ARN(req.GetStream()), stream.CheckFullName(req.GetStream())
	}
}

func (s *compressionServer) GetCompression(ctx context.Context, req *runnelv1.GetCompressionRequest) (*runnelv1.GetCompressionResponse, error) {
	if err := stream.CheckFullName(req.GetStream()); err != nil {
		return nil, wire.Status(err)
	}
	info, err := s.broker.Compression(ctx, req.GetStream())
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.GetCompressionResponse{
		Setting: runnelv1.Compression(info.Setting), Effective: runnelv1.Compression(info.Effective),
		Encrypted: info.Encrypted, NeedsFinalize: info.NeedsFinalize, Stale: info.Stale,
	}, nil
}

func (s *compressionServer) SetCompression(ctx context.Context, req *runnelv1.SetCompressionRequest) (*runnelv1.SetCompressionResponse, error) {
	name, setting := req.GetStream(), compression.Setting(req.GetSetting())
	if err := stream.CheckFullName(name); err != nil {
		return nil, wire.Status(err)
	}
	// Compression weakens encryption, so the audit log must show what was chosen.
	grpcapi.AuditAs(ctx, fmt.Sprintf("%s compression=%s", s.home.ARN(name), setting))
	return &runnelv1.SetCompressionResponse{}, wire.Status(s.broker.SetCompression(ctx, name, setting))
}
