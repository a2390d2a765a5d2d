package rpc

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxCredit = 100_000
	// A session stops reading requests while its settlements in progress take settlingBytes. Each
	// counts with its handles and settlementOverhead, which stands for its goroutine.
	settlingBytes      = 1 << 20
	settlementOverhead = 8 << 10
)

var errStopping = stream.Errorf(stream.CodeUnavailable, "the node is shutting down")

// session is one ConsumeQueue call. One goroutine reads requests, one pushes records, and each
// settlement has its own, so that the dispatcher can commit them together.
type session struct {
	*Server
	call  runnelv1.QueueService_ConsumeQueueServer
	start *runnelv1.ConsumeQueueRequest_Start
	ref   control.Ref
	id    string // of the queue; another queue of the same name ends the session

	credit   atomic.Int64
	granted  wake.Signal // signals new credit
	settling *semaphore.Weighted

	end     context.CancelCauseFunc
	senders sync.WaitGroup // the goroutines that may still send
	sending sync.Mutex
}

func (s *Server) ConsumeQueue(call runnelv1.QueueService_ConsumeQueueServer) error {
	first, err := call.Recv()
	if errors.Is(err, io.EOF) {
		err = invalid("the stream ended before its start message")
	}
	if err != nil {
		return wire.Status(err)
	}
	ref, err := s.target(first)
	if err != nil {
		return wire.Status(err)
	}
	if limit := first.GetStart().GetLimit(); limit > dispatch.MaxBatch {
		return wire.Status(invalid("limit must be at most %d, not %d", dispatch.MaxBatch, limit))
	}
	c := &session{
		Server: s, call: call, start: first.GetStart(), ref: ref,
		granted: wake.New(), settling: semaphore.NewWeighted(settlingBytes),
	}
	if err := c.run(first); err != io.EOF { // only the client's own end of the stream is a success
		return wire.Status(err)
	}
	return nil
}

func (c *session) run(first *runnelv1.ConsumeQueueRequest) error {
	ctx, end := context.WithCancelCause(c.call.Context())
	defer c.senders.Wait()
	defer end(nil)
	c.end = end
	if err := c.bind(ctx); err != nil {
		return err
	}
	requests := make(chan *runnelv1.ConsumeQueueRequest)
	supervise.Go(c.call.Context(), func() { end(c.read(ctx, requests)) }) // not awaited: only the handler's return interrupts Recv
	c.senders.Go(supervise.Func(c.call.Context(), func() { end(c.push(ctx)) }))
	if c.start.GetReportExpired() {
		c.senders.Go(supervise.Func(c.call.Context(), func() { end(c.pushExpired(ctx)) }))
	}
	for req := first; ; {
		if err := c.accept(req); err != nil {
			return err
		}
		select {
		case req = <-requests:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.Stopping:
			return errStopping
		}
	}
}

func (c *session) read(ctx context.Context, requests chan<- *runnelv1.ConsumeQueueRequest) error {
	for {
		req, err := c.call.Recv()
		if err != nil {
			return err
		}
		if req.GetStart() != nil {
			return invalid("only the first message may have start")
		}
		select {
		case requests <- req:
		case <-ctx.Done():
			return nil
		}
	}
}

// accept adds the credit of a request and starts its settlement.
func (c *session) accept(req *runnelv1.ConsumeQueueRequest) error {
	if n := int64(req.GetCredit()); n > 0 {
		if c.credit.Load()+n > maxCredit {
			return invalid("unused credit must not exceed %d records", maxCredit)
		}
		c.credit.Add(n)
		c.granted.Notify()
	}
	if req.GetSettlement() == nil {
		return nil
	}
	if m := req.GetSettlement(); m.GetDeadLetters() || m.GetAction() == runnelv1.QueueSettlement_ACTION_RESTORE {
		return invalid("settle dead letters with SettleQueueRecords, which the audit log covers")
	}
	bytes := int64(settlementOverhead)
	for _, handle := range req.GetSettlement().GetReceiptHandles() {
		bytes = min(bytes+int64(len(handle)), settlingBytes)
	}
	if err := c.settling.Acquire(c.call.Context(), bytes); err != nil {
		return err
	}
	c.senders.Go(supervise.Func(c.call.Context(), func() {
		defer c.settling.Release(bytes)
		failures, err := c.apply(req)
		result := &runnelv1.ConsumeQueueResponse_Settled{SettlementId: req.GetSettlementId(), Failures: failures}
		if err != nil {
			result.Error = wire.FromError(err)
		}
		if err := c.send(&runnelv1.ConsumeQueueResponse{Settled: result}); err != nil {
			c.end(err)
		}
	}))
	return nil
}

// apply authorizes and runs a settlement. It continues after delivery has stopped.
func (c *session) apply(req *runnelv1.ConsumeQueueRequest) ([]*runnelv1.QueueFailure, error) {
	ctx, cancel := context.WithTimeout(c.call.Context(), settleTimeout)
	defer cancel()
	if err := grpcapi.Authorize(ctx, settleAction(req), c.ref.ARN()); err != nil {
		return nil, err
	}
	q, err := c.current(ctx)
	if err != nil {
		return nil, err
	}
	return c.settle(ctx, q, req.GetSettlement())
}

// bind ties the session to the queue that the client expects, or else to the one that has the name now,
// and sends that queue's ID to the client.
func (c *session) bind(ctx context.Context) error {
	if ids := metadata.ValueFromIncomingContext(ctx, wire.QueueID); len(ids) > 0 {
		c.id = ids[0]
	}
	q, _, err := c.queue(ctx)
	if err != nil {
		return err
	}
	// This node may have learned only now of the queue, its policy and its stream.
	if err := grpcapi.Authorize(ctx, "kinesis:ReceiveQueueRecords", c.ref.ARN()); err != nil {
		return err
	}
	c.id = idText(q.ID)
	return c.call.SendHeader(metadata.Pairs(wire.QueueID, c.id))
}

func idText(id uint64) string { return strconv.FormatUint(id, 16) }

// current returns the current definition of the session's queue.
func (c *session) current(ctx context.Context) (dispatch.Queue, error) {
	q, err := c.serving(ctx, c.start)
	if err != nil || c.id == "" || c.id == idText(q.ID) {
		return q, err
	}
	// This node may still know an earlier queue of that name. Describe waits until it is up to date.
	latest, err := c.Queues.Describe(ctx, c.ref)
	if err != nil {
		return q, err
	}
	if c.id != idText(latest.ID) {
		return q, stream.Errorf(stream.CodeNotFound, "queue %s was deleted, and another queue has its name now; restart the worker to use that one", c.ref.Name)
	}
	return latest.Dispatch(), nil
}

// queue returns the queue's current definition and the session's visibility timeout.
func (c *session) queue(ctx context.Context) (q dispatch.Queue, timeout time.Duration, err error) {
	if q, err = c.current(ctx); err != nil {
		return q, 0, err
	}
	timeout = *cmp.Or(optionalSeconds(c.start.VisibilityTimeoutSeconds), &q.Visibility)
	if timeout == 0 || timeout > dispatch.MaxVisibility { // with 0, a record would be pushed until it is a dead letter
		err = invalid("pushed records need a visibility timeout of 1s to 12h, not %v; set one for the consumer or the queue", timeout)
	}
	return q, timeout, err
}

// push delivers records while there is credit, until ctx ends.
func (c *session) push(ctx context.Context) error {
	for ctx.Err() == nil {
		if credit := c.credit.Load(); credit > 0 {
			if err := c.deliver(ctx, int(min(credit, dispatch.MaxBatch))); err != nil {
				return err
			}
			continue
		}
		select {
		case <-c.granted:
		case <-ctx.Done():
		}
	}
	return nil
}

// deliver waits for up to limit records and sends them.
func (c *session) deliver(ctx context.Context, limit int) error {
	q, timeout, err := c.queue(ctx)
	if err != nil {
		return err
	}
	records, err := c.Queues.Records.Receive(ctx, q, dispatch.ReceiveRequest{
		Limit: limit, MaxBytes: receiveBytes, Wait: dispatch.MaxWait, Visibility: &timeout,
	})
	if err != nil {
		return err
	}
	defer func() { c.Queues.Records.ReleaseUnsent(ctx, q, false, records, settleTimeout) }()
	c.credit.Add(-int64(len(records)))
	for err == nil && ctx.Err() == nil && len(records) > 0 {
		n := min(len(records), int(cmp.Or(c.start.GetLimit(), dispatch.MaxBatch)))
		err = c.send(&runnelv1.ConsumeQueueResponse{Records: recordMessages(records[:n]), VisibilityTimeoutSeconds: uint32(timeout / time.Second)})
		if err == nil {
			records = records[n:]
		}
	}
	return err
}

func (c *session) send(resp *runnelv1.ConsumeQueueResponse) error {
	c.sending.Lock()
	defer c.sending.Unlock()
	return c.call.Send(resp)
}
