package operatorapi

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/kept"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

type undoServer struct {
	runnelv1.UnimplementedUndoServiceServer
	broker *broker.Broker
	home   stream.Realm
	strict bool // the node checks policies
}

type streamRequest interface{ GetStream() string }

// RegisterUndo serves UndoService. home is the realm of plain names, and strict says whether policies are checked.
func RegisterUndo(r *service.Registry, b *broker.Broker, home stream.Realm, strict bool) {
	s := &undoServer{broker: b, home: home, strict: strict}
	listed := func(_ context.Context, req *runnelv1.ListKeptRequest) (string, error) {
		if req.GetStream() == "" {
			return "*", nil
		}
		return home.ARN(req.GetStream()), checkStreamName(req.GetStream())
	}
	listAction := func(req any) string {
		if req, _ := req.(*runnelv1.ListKeptRequest); req.GetStream() != "" {
			return describeStream
		}
		return "kinesis:ListStreams"
	}
	runnelv1.RegisterUndoServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.UndoService_ListKept_FullMethodName:             grpcapi.Allow(listed, "").WithAction(listAction).Unaudited(), // the console polls it
		runnelv1.UndoService_UndeleteStream_FullMethodName:       grpcapi.Allow(s.resource, "runnel:UndeleteStream"),
		runnelv1.UndoService_UndeleteStreamAs_FullMethodName:     grpcapi.ForOperators("runnel:UndeleteStreamAs"),
		runnelv1.UndoService_RestoreRetention_FullMethodName:     grpcapi.Allow(s.resource, "runnel:RestoreRetention"),
		runnelv1.UndoService_DeleteAndPurgeStream_FullMethodName: grpcapi.Allow(s.resource, "runnel:PurgeStream"),
		runnelv1.UndoService_PurgeKept_FullMethodName:            grpcapi.Allow(s.resource, "runnel:PurgeStream"),
		runnelv1.UndoService_ProtectStream_FullMethodName:        grpcapi.Allow(byStream[streamRequest](home), "kinesis:ProtectStream"),
		runnelv1.UndoService_UnprotectStream_FullMethodName:      grpcapi.Allow(s.resource, "runnel:UnprotectStream"),
		runnelv1.UndoService_GetUndoPeriod_FullMethodName:        grpcapi.ForOperators("runnel:GetClusterStatus"),
		runnelv1.UndoService_SetUndoPeriod_FullMethodName:        grpcapi.ForOperators("runnel:SetUndoPeriod"),
	}), s)
}

// resource returns the ARN on which the rights of undo are granted. It is not the stream's Kinesis ARN, because the
// default policy, which existing keys keep, allows every runnel: action on those, and so can a stream's own policy.
func (s *undoServer) resource(_ context.Context, req streamRequest) (string, error) {
	realm, name := s.home.Split(req.GetStream())
	return awsarn.New("runnel", realm, "stream/"+name), checkStreamName(req.GetStream())
}

func checkStreamName(name string) error {
	if stream.Hidden(name) {
		return stream.Errorf(stream.CodeValidation, "%.200q is not the name of a stream", name)
	}
	return stream.CheckFullName(name)
}

// onStream calls do with the stream of a request as the metadata spells it, and returns a gRPC status. It checks the
// name, because a rule's check counts only in strict mode, and an empty name would select all streams.
func (s *undoServer) onStream(req streamRequest, do func(name string) error) error {
	if err := checkStreamName(req.GetStream()); err != nil {
		return wire.Status(err)
	}
	return wire.Status(do(s.home.Full(s.home.Split(req.GetStream()))))
}

func keptMessage(d kept.Data) *runnelv1.KeptData {
	return &runnelv1.KeptData{
		Stream: d.Name, StreamId: uint64(d.Stream), Deleted: d.Deleted, CreatedMs: d.CreatedMs, SinceMs: d.SinceMs, UntilMs: d.UntilMs,
		OpenShards: uint32(d.OpenShards), RetentionHours: uint32(d.RetentionHours),
	}
}

func (s *undoServer) ListKept(ctx context.Context, req *runnelv1.ListKeptRequest) (*runnelv1.ListKeptResponse, error) {
	resp := &runnelv1.ListKeptResponse{}
	list := func(name string) error {
		all, err := s.broker.Undo().List(ctx, name)
		resp.PeriodMs = s.broker.Cluster().Metadata().Topology().UndoPeriodMs()
		for _, d := range all {
			if grpcapi.Authorize(ctx, describeStream, s.home.ARN(d.Name)) == nil {
				resp.Kept = append(resp.Kept, keptMessage(d))
			}
		}
		return err
	}
	if req.GetStream() == "" {
		return resp, wire.Status(list(""))
	}
	return resp, s.onStream(req, list)
}

func (s *undoServer) UndeleteStream(ctx context.Context, req *runnelv1.UndeleteStreamRequest) (*runnelv1.UndeleteStreamResponse, error) {
	resp := &runnelv1.UndeleteStreamResponse{}
	return resp, s.onStream(req, func(name string) error { return s.undelete(ctx, resp, name, req.GetStreamId(), name) })
}

func (s *undoServer) UndeleteStreamAs(ctx context.Context, req *runnelv1.UndeleteStreamAsRequest) (*runnelv1.UndeleteStreamAsResponse, error) {
	resp := &runnelv1.UndeleteStreamAsResponse{Result: &runnelv1.UndeleteStreamResponse{}}
	return resp, s.onStream(req, func(name string) error {
		if err := checkStreamName(req.GetNewName()); err != nil {
			return err
		}
		grpcapi.AuditAs(ctx, fmt.Sprintf("%s as=%s", s.home.ARN(name), req.GetNewName()))
		return s.undelete(ctx, resp.GetResult(), name, req.GetStreamId(), s.home.Full(s.home.Split(req.GetNewName())))
	})
}

func (s *undoServer) undelete(ctx context.Context, resp *runnelv1.UndeleteStreamResponse, name string, id uint64, newName string) error {
	was, err := s.broker.Undo().Undelete(ctx, name, stream.StreamID(id), newName)
	if err != nil {
		return err
	}
	if resp.Readers, err = s.formerReaders(ctx, was, newName); err != nil {
		resp.Incomplete = wire.FromError(err).GetMessage()
	}
	return nil
}

func (s *undoServer) RestoreRetention(ctx context.Context, req *runnelv1.RestoreRetentionRequest) (*runnelv1.RestoreRetentionResponse, error) {
	resp := &runnelv1.RestoreRetentionResponse{}
	return resp, s.onStream(req, func(name string) error {
		hours, err := s.broker.Undo().RestoreRetention(ctx, name)
		resp.RetentionHours = uint32(hours)
		return err
	})
}

func (s *undoServer) DeleteAndPurgeStream(ctx context.Context, req *runnelv1.DeleteAndPurgeStreamRequest) (*runnelv1.DeleteAndPurgeStreamResponse, error) {
	return &runnelv1.DeleteAndPurgeStreamResponse{}, s.onStream(req, func(name string) error {
		if err := grpcapi.Authorize(ctx, "kinesis:DeleteStream", s.home.ARN(name)); err != nil {
			return err
		}
		return s.broker.Undo().DeleteAtOnce(ctx, name)
	})
}

func (s *undoServer) PurgeKept(ctx context.Context, req *runnelv1.PurgeKeptRequest) (*runnelv1.PurgeKeptResponse, error) {
	resp := &runnelv1.PurgeKeptResponse{}
	return resp, s.onStream(req, func(name string) error {
		purged, err := s.broker.Undo().PurgeNamed(ctx, name, stream.StreamID(req.GetStreamId()))
		resp.Purged = lists.Map(purged, keptMessage)
		return err
	})
}

func (s *undoServer) ProtectStream(ctx context.Context, req *runnelv1.ProtectStreamRequest) (*runnelv1.ProtectStreamResponse, error) {
	return &runnelv1.ProtectStreamResponse{}, s.onStream(req, func(name string) error { return s.broker.Undo().Protect(ctx, name, true) })
}

func (s *undoServer) UnprotectStream(ctx context.Context, req *runnelv1.UnprotectStreamRequest) (*runnelv1.UnprotectStreamResponse, error) {
	return &runnelv1.UnprotectStreamResponse{}, s.onStream(req, func(name string) error { return s.broker.Undo().Protect(ctx, name, false) })
}

func (s *undoServer) GetUndoPeriod(ctx context.Context, _ *runnelv1.GetUndoPeriodRequest) (*runnelv1.GetUndoPeriodResponse, error) {
	period, err := s.broker.Undo().Period(ctx)
	return &runnelv1.GetUndoPeriodResponse{PeriodMs: period.Milliseconds()}, wire.Status(err)
}

func (s *undoServer) SetUndoPeriod(ctx context.Context, req *runnelv1.SetUndoPeriodRequest) (*runnelv1.SetUndoPeriodResponse, error) {
	ms := req.GetPeriodMs()
	if ms < 0 || ms > kept.MaxPeriod.Milliseconds() {
		return nil, wire.Status(stream.Errorf(stream.CodeValidation, "the undo period must be from 0 to 365 days, not %d ms", ms))
	}
	period := time.Duration(ms) * time.Millisecond
	grpcapi.AuditAs(ctx, fmt.Sprintf("%s undo-period=%v", awsarn.New("runnel", s.home, "cluster"), period))
	return &runnelv1.SetUndoPeriodResponse{}, wire.Status(s.broker.Undo().SetPeriod(ctx, period))
}
