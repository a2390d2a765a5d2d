package rpc

import (
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
)

var startKinds = map[control.StartType]runnelv1.From_Kind{
	"":                  runnelv1.From_KIND_UNSPECIFIED,
	control.Latest:      runnelv1.From_KIND_LATEST,
	control.TrimHorizon: runnelv1.From_KIND_TRIM_HORIZON,
	control.AtTimestamp: runnelv1.From_KIND_AT_TIMESTAMP,
}

func startType(from *runnelv1.From) (control.StartType, error) {
	for start, kind := range startKinds {
		if kind == from.GetKind() && from.GetSequence() == "" && from.GetPosition() == 0 {
			return start, nil
		}
	}
	return "", invalid("a queue must start at the latest record, the trim horizon or a timestamp")
}

func (s *Server) CreateQueue(ctx context.Context, req *runnelv1.CreateQueueRequest) (_ *runnelv1.CreateQueueResponse, err error) {
	spec := control.Spec{TimestampMs: req.GetFrom().GetTimestampMs(), Settings: settings(req.GetSettings()), Tags: req.GetTags()}
	if spec.Ref, err = s.target(req); err != nil {
		return nil, wire.Status(err)
	}
	_, spec.Stream, _ = s.parseStream(req.GetStream()) // target has checked it
	if spec.Start, err = startType(req.GetFrom()); err != nil {
		return nil, wire.Status(err)
	}
	q, err := s.Queues.Create(ctx, spec, func(action, arn string) error { return grpcapi.Authorize(ctx, action, arn) })
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.CreateQueueResponse{Queue: s.describe(q)}, nil
}

func (s *Server) DescribeQueue(ctx context.Context, req *runnelv1.DescribeQueueRequest) (*runnelv1.DescribeQueueResponse, error) {
	ref, err := s.target(req)
	if err != nil {
		return nil, wire.Status(err)
	}
	q, err := s.Queues.Describe(ctx, ref)
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.DescribeQueueResponse{Queue: s.describe(q)}, nil
}

func (s *Server) ListQueues(ctx context.Context, req *runnelv1.ListQueuesRequest) (*runnelv1.ListQueuesResponse, error) {
	realm, source, err := s.listScope(req)
	if err != nil {
		return nil, wire.Status(err)
	}
	if caller, ok := grpcapi.Caller(ctx); ok {
		realm.Account = caller.Account
	}
	queues, err := s.Queues.List(ctx, realm)
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.ListQueuesResponse{}
	for _, q := range queues {
		if source == "" || source == q.Stream {
			resp.Queues = append(resp.Queues, s.describe(q))
		}
	}
	return resp, nil
}

func (s *Server) UpdateQueue(ctx context.Context, req *runnelv1.UpdateQueueRequest) (*runnelv1.UpdateQueueResponse, error) {
	ref, err := s.target(req)
	if err != nil {
		return nil, wire.Status(err)
	}
	q, err := s.Queues.Update(ctx, ref, settings(req.GetSettings()))
	if err != nil {
		return nil, wire.Status(err)
	}
	return &runnelv1.UpdateQueueResponse{Queue: s.describe(q)}, nil
}

func (s *Server) DeleteQueue(ctx context.Context, req *runnelv1.DeleteQueueRequest) (*runnelv1.DeleteQueueResponse, error) {
	ref, err := s.target(req)
	if err == nil {
		err = s.Queues.Delete(ctx, ref)
	}
	return &runnelv1.DeleteQueueResponse{}, wire.Status(err)
}

func settings(m *runnelv1.QueueSettings) (s control.Settings) {
	if m != nil && m.VisibilityTimeoutSeconds != nil {
		s.VisibilitySeconds = new(int(m.GetVisibilityTimeoutSeconds()))
	}
	if m != nil && m.MaxReceiveCount != nil {
		s.MaxReceiveCount = new(int(m.GetMaxReceiveCount()))
	}
	return s
}

func (s *Server) describe(q *control.Queue) *runnelv1.Queue {
	return &runnelv1.Queue{
		Name: q.Name, Arn: q.ARN(), Status: string(s.Queues.Status(q)), CreatedMs: q.CreatedMs, StreamArn: s.Home.ARN(q.Stream),
		From:                     &runnelv1.From{Kind: startKinds[q.Start], TimestampMs: q.EffectiveStartMs},
		VisibilityTimeoutSeconds: uint32(q.VisibilitySeconds), MaxReceiveCount: uint32(q.MaxReceiveCount),
	}
}
