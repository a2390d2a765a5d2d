// Package rpc serves queues over gRPC.
package rpc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/stream"
)

// Server implements runnelv1.QueueServiceServer. It must be registered with its Rules.
type Server struct {
	runnelv1.UnimplementedQueueServiceServer

	Queues   *control.Manager
	Home     stream.Realm
	Stopping <-chan struct{}
}

// Rules returns the access rules of the server's methods.
func (s *Server) Rules() grpcapi.Rules {
	unary := func(action string) grpcapi.Rule {
		return grpcapi.Allow(s.resource, "kinesis:"+action).WithCaller(func(c *auth.Caller, req any) { c.Region = s.region(req) })
	}
	// A long poll must not hold response memory, so receives reserve it when they have their records.
	const minimalResponse = 1
	return grpcapi.Rules{
		runnelv1.QueueService_CreateQueue_FullMethodName:         unary("CreateQueue"),
		runnelv1.QueueService_DescribeQueue_FullMethodName:       unary("DescribeQueue"),
		runnelv1.QueueService_ListQueues_FullMethodName:          unary("ListQueues").Bounded(16 << 10),
		runnelv1.QueueService_UpdateQueue_FullMethodName:         unary("UpdateQueue"),
		runnelv1.QueueService_DeleteQueue_FullMethodName:         unary("DeleteQueue"),
		runnelv1.QueueService_GetQueueStats_FullMethodName:       unary("DescribeQueue"),
		runnelv1.QueueService_ReceiveQueueRecords_FullMethodName: unary("ReceiveQueueRecords").WithAction(receiveAction).Unaudited().Bounded(minimalResponse),
		runnelv1.QueueService_SettleQueueRecords_FullMethodName:  unary("AcknowledgeQueueRecords").WithAction(settleAction), // the audit log omits the frequent actions
		runnelv1.QueueService_ConsumeQueue_FullMethodName: grpcapi.AllowStream(s.resource, "kinesis:ReceiveQueueRecords").
			InRegion(s.region).Unaudited().Bounded(minimalResponse),
	}
}

func receiveAction(req any) string {
	if r, _ := req.(*runnelv1.ReceiveQueueRecordsRequest); r.GetDeadLetters() {
		return "kinesis:ReceiveDeadLetterQueueRecords"
	}
	return "kinesis:ReceiveQueueRecords"
}

func settleAction(req any) string {
	var m *runnelv1.QueueSettlement
	if r, ok := req.(interface {
		GetSettlement() *runnelv1.QueueSettlement
	}); ok {
		m = r.GetSettlement()
	}
	records := "QueueRecords"
	if m.GetDeadLetters() {
		records = "DeadLetterQueueRecords"
	}
	switch m.GetAction() {
	case runnelv1.QueueSettlement_ACTION_RESTORE:
		return "kinesis:RestoreDeadLetterQueueRecords"
	case runnelv1.QueueSettlement_ACTION_SET_VISIBILITY, runnelv1.QueueSettlement_ACTION_RELEASE:
		return "kinesis:Update" + records + "Visibility"
	}
	return "kinesis:Acknowledge" + records // the handler rejects an unknown action
}

func (s *Server) resource(_ context.Context, req any) (string, error) {
	switch r := req.(type) {
	case *runnelv1.ListQueuesRequest:
		_, _, err := s.listScope(r)
		return "*", err
	case *runnelv1.ConsumeQueueRequest:
		if r.GetStart() == nil {
			return "", nil
		}
	}
	ref, err := s.target(req)
	return ref.ARN(), err
}

// region returns the region that policies see. The errors that it ignores are reported by resource.
func (s *Server) region(req any) string {
	if list, ok := req.(*runnelv1.ListQueuesRequest); ok {
		realm, _, _ := s.listScope(list)
		return realm.Region
	}
	ref, _ := s.target(req)
	return ref.Realm.Region
}

// target returns the queue that a request names. Access rules and handlers both use it, so they
// cannot disagree.
func (s *Server) target(req any) (control.Ref, error) {
	var name string
	switch r := req.(type) {
	case *runnelv1.CreateQueueRequest:
		if stream.CheckName(r.GetName()) != nil {
			return control.Ref{}, invalidName(r.GetName())
		}
		realm, _, err := s.parseStream(r.GetStream())
		return control.Ref{Realm: realm, Name: r.GetName()}, err
	case *runnelv1.ConsumeQueueRequest:
		name = r.GetStart().GetQueue()
	case interface{ GetQueue() string }:
		name = r.GetQueue()
	}
	if awsarn.Is(name) {
		return control.ParseARN(name)
	}
	if stream.CheckFullName(name) != nil {
		return control.Ref{}, invalidName(name)
	}
	realm, plain := s.Home.Split(name)
	return control.Ref{Realm: realm, Name: plain}, nil
}

func invalidName(name string) error {
	return invalid("invalid queue name %.200q: use 1 to 128 letters, digits, '_', '.' or '-'", name)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}

// parseStream returns the realm and the full name of a stream that is given by name or ARN.
func (s *Server) parseStream(text string) (realm stream.Realm, full string, err error) {
	var name string
	if awsarn.Is(text) {
		realm, name, err = control.ParseStreamARN(text)
	} else if err = stream.CheckFullName(text); err == nil {
		realm, name = s.Home.Split(text)
	}
	return realm, s.Home.Full(realm, name), err
}

// listScope returns the realm that a list asks for, and the full name of its stream or "".
func (s *Server) listScope(req *runnelv1.ListQueuesRequest) (realm stream.Realm, source string, err error) {
	realm = s.Home
	if req.GetStream() != "" {
		if realm, source, err = s.parseStream(req.GetStream()); err != nil {
			return realm, "", err
		}
	}
	realm.Region = cmp.Or(req.GetRegion(), realm.Region)
	if stream.CheckFullName(s.Home.Full(realm, "name")) != nil {
		return realm, "", invalid("invalid region %.100q: use a name such as eu-west-1", realm.Region)
	}
	return realm, source, nil
}
