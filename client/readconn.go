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
func (c *Client) ReadConn() grpc.ClientConnInterface { return unaryConn{c, idempotent} }

// callKind says what a lost response means for a call.
type callKind uint8

const (
	idempotent callKind = iota // it is repeated; see Client.look
	mutating                   // its outcome is unknown; see Client.change
)

// unaryConn lets a generated client send each attempt of a call to the current node, with the client's
// retry policy and errors.
type unaryConn struct {
	c    *Client
	kind callKind
}

func (u unaryConn) Invoke(ctx context.Context, method string, req, resp any, opts ...grpc.CallOption) error {
	run := u.c.look
	if u.kind == mutating {
		run = u.c.change
	}
	return run(ctx, func(ctx context.Context) error {
		return u.c.routing.next().conn.Invoke(ctx, method, req, resp, opts...)
	})
}

func (unaryConn) NewStream(_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, stream.Errorf(stream.CodeInvalidArgument, "Client.ReadConn does not support the streaming method %s", method)
}
