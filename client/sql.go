package client

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// SQL returns the client of the streaming SQL service. Its calls use this client's nodes,
// credentials and retry policy, and fail with a *stream.Error. A preview or tail that loses its
// node is not resumed.
func (c *Client) SQL() runnelv1.SqlServiceClient { return runnelv1.NewSqlServiceClient(sqlConn{c}) }

type sqlConn struct{ c *Client }

func (s sqlConn) Invoke(ctx context.Context, method string, req, resp any, opts ...grpc.CallOption) error {
	run := s.c.change
	switch req.(type) {
	case *runnelv1.DiscoverInputSchemaRequest, *runnelv1.ValidateSqlRequest, *runnelv1.GetSqlVocabularyRequest,
		*runnelv1.ListApplicationsRequest, *runnelv1.DescribeApplicationRequest:
		run = s.c.look
	}
	return run(ctx, func(ctx context.Context) error {
		return s.c.routing.next().conn.Invoke(ctx, method, req, resp, opts...)
	})
}

func (s sqlConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	var opened grpc.ClientStream
	err := s.c.look(ctx, func(context.Context) (err error) { // the stream must outlive the attempt's context
		opened, err = s.c.routing.next().conn.NewStream(ctx, desc, method, opts...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return sqlStream{opened}, nil
}

type sqlStream struct{ grpc.ClientStream }

func (s sqlStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if errors.Is(err, io.EOF) {
		return err
	}
	return wire.FromStatus(err)
}
