package client

import (
	"context"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/stream"
)

// ReadConn returns a connection for the generated clients of read-only services, such as
// runnelv1.NewTableServiceClient and runnelv1.NewBucketServiceClient. Calls use this client's nodes,
// credentials and retry policy. They may be repeated, so they must be unary and change nothing.
//
// It is a low-level API: applications reach tables and buckets through an AWS SDK.
func (c *Client) ReadConn() grpc.ClientConnInterface { return readConn{c} }

type readConn struct{ c *Client }

func (r readConn) Invoke(ctx context.Context, method string, req, resp any, opts ...grpc.CallOption) error {
	return r.c.look(ctx, func(ctx context.Context) error {
		return r.c.routing.next().conn.Invoke(ctx, method, req, resp, opts...)
	})
}

func (readConn) NewStream(_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, stream.Errorf(stream.CodeInvalidArgument, "Client.ReadConn does not support the streaming method %s", method)
}
