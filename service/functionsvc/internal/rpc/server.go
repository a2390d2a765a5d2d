// Package rpc serves runnel.v1.FunctionService, which the command line and the web console use.
package rpc

import (
	"cmp"
	"context"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/logs"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	usualResponseBytes  = 256 << 10
	deleteTriggerAction = "lambda:DeleteEventSourceMapping"
)

// Server is runnel.v1.FunctionService.
type Server struct {
	runnelv1.UnimplementedFunctionServiceServer
	Store    *store.Store
	Control  *control.Manager
	Invoker  *invoker.Invoker
	Mappings *mapping.Registry
	Logs     *logs.Logs
	Home     stream.Realm
	Stopping <-chan struct{} // closed when the node begins to shut down
}

type request interface{ GetRegion() string }

type functionRequest interface {
	request
	GetFunction() string
}

type triggerRequest interface {
	request
	GetId() string
}

// Rules returns the access rules of the methods. They name the same resources as the Lambda API.
func (s *Server) Rules() grpcapi.Rules {
	rules := grpcapi.Rules{
		runnelv1.FunctionService_ListFunctions_FullMethodName:    grpcapi.Allow(s.wholeAccount, "lambda:ListFunctions").Bounded(usualResponseBytes),
		runnelv1.FunctionService_DescribeFunction_FullMethodName: grpcapi.Allow(s.functionARN, "lambda:GetFunctionConfiguration"),
		runnelv1.FunctionService_DeleteFunction_FullMethodName:   grpcapi.Allow(s.functionARN, "lambda:DeleteFunction"),
		runnelv1.FunctionService_InvokeFunction_FullMethodName:   grpcapi.Allow(s.functionARN, invoker.Action),
		runnelv1.FunctionService_GetFunctionLogs_FullMethodName:  grpcapi.Allow(s.functionARN, "runnel:GetFunctionLogs").Bounded(usualResponseBytes).Unaudited(),
		runnelv1.FunctionService_CreateTrigger_FullMethodName:    grpcapi.Allow(s.wholeAccount, "lambda:CreateEventSourceMapping"),
		runnelv1.FunctionService_ListTriggers_FullMethodName:     grpcapi.Allow(s.wholeAccount, "lambda:ListEventSourceMappings").Bounded(usualResponseBytes),
		runnelv1.FunctionService_UpdateTrigger_FullMethodName:    grpcapi.Allow(s.triggerARN, "lambda:UpdateEventSourceMapping"),
		runnelv1.FunctionService_DeleteTrigger_FullMethodName:    grpcapi.Allow(s.triggerARN, deleteTriggerAction),
	}
	for method, rule := range rules {
		rules[method] = rule.WithCaller(func(c *auth.Caller, req any) { c.Region = s.region(req) })
	}
	rules[runnelv1.FunctionService_DeployFunction_FullMethodName] = grpcapi.AllowStream(s.deployedARN, control.UploadAction).InRegion(s.region)
	return rules
}

func (s *Server) wholeAccount(ctx context.Context, req request) (string, error) {
	_, err := s.caller(ctx, req)
	return "*", err
}

func (s *Server) functionARN(ctx context.Context, req functionRequest) (string, error) {
	ref, err := s.ref(ctx, req)
	return ref.ARN(), err
}

func (s *Server) deployedARN(ctx context.Context, req *runnelv1.DeployFunctionRequest) (string, error) {
	if req.Function == "" {
		return "", nil // a further part of the zip file
	}
	return s.functionARN(ctx, req)
}

func (s *Server) triggerARN(ctx context.Context, req triggerRequest) (string, error) {
	if uuid.Validate(req.GetId()) != nil {
		return "", invalid("invalid trigger ID %.100q: use the UUID that ListTriggers returns", req.GetId())
	}
	caller, err := s.caller(ctx, req)
	return mapping.ARN(caller.Realm, req.GetId()), err
}

func (s *Server) region(req any) string { return cmp.Or(req.(request).GetRegion(), s.Home.Region) }

// caller returns the sender of a request, in the request's region.
func (s *Server) caller(ctx context.Context, req request) (auth.Caller, error) {
	caller, _ := grpcapi.Caller(ctx)
	caller.Account, caller.Region = cmp.Or(caller.Account, s.Home.Account), s.region(req)
	if probe := caller.Account + "/" + caller.Region + "/name"; stream.CheckFullName(probe) != nil || stream.Hidden(probe) {
		return caller, invalid("invalid region %.100q: use a name such as eu-west-1", caller.Region)
	}
	return caller, nil
}

// ref returns the function that a request names, which is always in the caller's account and the request's region.
func (s *Server) ref(ctx context.Context, req functionRequest) (store.Ref, error) {
	caller, err := s.caller(ctx, req)
	if err != nil {
		return store.Ref{}, err
	}
	ref, err := store.ParseRef(caller.Realm, req.GetFunction())
	if err == nil && ref.Realm != caller.Realm {
		err = invalid("%s is not in the account %s and the region %s of this request", ref.ARN(), caller.Account, caller.Region)
	}
	return ref, err
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}
