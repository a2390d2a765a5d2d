package client

import (
	"context"

	"google.golang.org/grpc"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Functions returns the client of the function service, with the same nodes, credentials and errors
// as SQL. Only their context limits the duration of InvokeFunction and DeployFunction. Neither is
// retried, so one call runs a function at most once.
func (c *Client) Functions() runnelv1.FunctionServiceClient {
	return runnelv1.NewFunctionServiceClient(functionConn{serviceConn{c}})
}

type functionConn struct{ serviceConn }

func (f functionConn) Invoke(ctx context.Context, method string, req, resp any, opts ...grpc.CallOption) error {
	switch req.(type) {
	case *runnelv1.InvokeFunctionRequest:
		return f.invokeOnce(ctx, method, req, resp, opts)
	case *runnelv1.ListFunctionsRequest, *runnelv1.DescribeFunctionRequest, *runnelv1.GetFunctionLogsRequest, *runnelv1.ListTriggersRequest:
		return f.c.ReadConn().Invoke(ctx, method, req, resp, opts...)
	}
	return f.serviceConn.Invoke(ctx, method, req, resp, opts...)
}

// invokeOnce sends a unary call as a stream, so that only connecting to a node is retried.
func (f functionConn) invokeOnce(ctx context.Context, method string, req, resp any, opts []grpc.CallOption) error {
	opened, err := f.NewStream(ctx, &grpc.StreamDesc{}, method, opts...)
	if err != nil {
		return err
	}
	call := opened.(serviceStream).ClientStream // outcome needs gRPC's own errors
	if err = call.SendMsg(req); err == nil {
		err = call.RecvMsg(resp)
	}
	return outcome(err)
}
