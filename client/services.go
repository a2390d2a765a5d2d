package client

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// SQL returns the client of the streaming SQL service. Its calls use this client's nodes,
// credentials and retry policy, and fail with a *stream.Error. A preview or tail that loses its
// node is not resumed.
func (c *Client) SQL() runnelv1.SqlServiceClient { return runnelv1.NewSqlServiceClient(serviceConn{c}) }

// Queries returns the client of the batch query service, with the same nodes, credentials and
// errors as SQL. A query that loses its node is not run again.
func (c *Client) Queries() runnelv1.QueryServiceClient {
	return runnelv1.NewQueryServiceClient(serviceConn{c})
}

// Queues returns the low-level client of the queue service, with the same nodes, credentials and
// errors as SQL. Most applications use package queue instead.
func (c *Client) Queues() runnelv1.QueueServiceClient {
	return runnelv1.NewQueueServiceClient(serviceConn{c})
}

// Caps returns the client of the service that reports the stored size of streams and lets an operator
// cap it, with the same nodes, credentials and errors as SQL.
func (c *Client) Caps() runnelv1.CapServiceClient {
	return runnelv1.NewCapServiceClient(serviceConn{c})
}

// Mirrors returns the client of the service that copies streams from other clusters, with the same nodes,
// credentials and errors as SQL. It is for operators.
func (c *Client) Mirrors() runnelv1.MirrorServiceClient {
	return runnelv1.NewMirrorServiceClient(serviceConn{c})
}

// MirrorChecks is like Mirrors, for the service that tests a source.
func (c *Client) MirrorChecks() runnelv1.MirrorCheckServiceClient {
	return runnelv1.NewMirrorCheckServiceClient(serviceConn{c})
}

// MirrorStreams is like Mirrors, for the service that promotes, drops and watches single streams.
func (c *Client) MirrorStreams() runnelv1.MirrorStreamServiceClient {
	return runnelv1.NewMirrorStreamServiceClient(serviceConn{c})
}

type serviceConn struct{ c *Client }

func (s serviceConn) Invoke(ctx context.Context, method string, req, resp any, opts ...grpc.CallOption) error {
	run, queue := s.c.change, ""
	switch req := req.(type) {
	case *runnelv1.DiscoverInputSchemaRequest, *runnelv1.ValidateSqlRequest, *runnelv1.GetSqlVocabularyRequest,
		*runnelv1.ListApplicationsRequest, *runnelv1.DescribeApplicationRequest, *runnelv1.ListChartsRequest,
		*runnelv1.DescribeQueueRequest, *runnelv1.ListQueuesRequest, *runnelv1.GetQueueStatsRequest,
		*runnelv1.GetStreamSizeRequest, *runnelv1.ListStreamSizesRequest, *runnelv1.ListCapsRequest, *runnelv1.GetCompressionRequest,
		*runnelv1.GetMirrorRequest, *runnelv1.ListMirrorsRequest, *runnelv1.ListKeptRequest, *runnelv1.GetUndoPeriodRequest:
		run = s.c.look
	case *runnelv1.FreezeStreamsRequest, *runnelv1.PinGroupRequest, *runnelv1.ListSegmentsRequest,
		*runnelv1.ReadRowsRequest, *runnelv1.ReleaseGroupRequest:
		run = s.c.look // but not ThawStreams, which can succeed only once
	case *runnelv1.SetCapRequest, *runnelv1.SetCompressionRequest, *runnelv1.PauseMirrorRequest, *runnelv1.ResumeMirrorRequest,
		*runnelv1.AbortMirrorPromotionRequest, *runnelv1.ProtectStreamRequest, *runnelv1.UnprotectStreamRequest, *runnelv1.SetUndoPeriodRequest:
		run = s.c.repeatable(0)
	case *runnelv1.CreateMirrorRequest, *runnelv1.UpdateMirrorRequest, *runnelv1.PromoteMirrorRequest, *runnelv1.CopyMirrorLeasesRequest:
		run = s.c.repeatable(2 * time.Minute) // they wait for the mirror's source
	case *runnelv1.SettleQueueRecordsRequest:
		run, queue = s.c.repeatable(0), req.GetQueue()
	case *runnelv1.ReceiveQueueRecordsRequest: // the records of a lost response return after their timeout
		run, queue = s.c.repeatable(time.Duration(req.GetWaitMs())*time.Millisecond), req.GetQueue()
	}
	return run(ctx, func(ctx context.Context) error {
		if queue != "" && s.c.routing.learns {
			return s.c.routing.invokeQueue(ctx, queue, method, req, resp, opts)
		}
		return s.c.routing.next().conn.Invoke(ctx, method, req, resp, opts...)
	})
}

// repeatable returns a function that runs a call which is safe to repeat after an unknown outcome.
// The server may hold each attempt for wait, which is added to the client's timeouts.
func (c *Client) repeatable(wait time.Duration) func(context.Context, func(context.Context) error) error {
	return func(ctx context.Context, attempt func(context.Context) error) error {
		if _, has := ctx.Deadline(); !has && c.cfg.timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, c.cfg.timeout+wait)
			defer cancel()
		}
		var unknown error
		err := c.do(ctx, 0, func(context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, c.cfg.attemptTimeout+wait)
			defer cancel()
			err := c.unary(ctx, attempt, outcome)
			if err != nil && stream.CodeOf(err) == stream.CodeUnknownOutcome {
				unknown = err
				return stream.Wrap(stream.CodeUnavailable, err, "retrying")
			}
			return err
		})
		if err != nil && unknown != nil && stream.CodeOf(err).Retryable() {
			return unknown // a later failure does not show that nothing changed
		}
		return err
	}
}

func (s serviceConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	var opened grpc.ClientStream
	var node *endpoint
	err := s.c.look(ctx, func(context.Context) (err error) { // the stream must outlive the attempt's context
		node = s.c.routing.currentGuide()
		opened, err = node.next().conn.NewStream(ctx, desc, method, opts...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return serviceStream{opened, ctx, s.c, node}, nil
}

type serviceStream struct {
	grpc.ClientStream
	ctx  context.Context // the caller's
	c    *Client
	node *endpoint
}

func (s serviceStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if errors.Is(err, io.EOF) {
		return err
	}
	if err == nil {
		s.c.routing.discover()
	}
	if err = wire.FromStatus(err); unserved(err) && s.ctx.Err() == nil {
		s.c.routing.failed(s.node) // the next stream goes to another node
	}
	return err
}
