package grpcapi

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// subscribeCall is a Subscribe call, which has one subscription. One goroutine receives grants, and one
// reads and sends.
type subscribeCall struct {
	runnelv1.RecordService_SubscribeServer

	pace    *pace.Pace
	started chan struct{} // closed when start is there
	start   *runnelv1.SubscribeStart
	blocks  []wire.Block // of the message that is being sent
}

func (s *recordService[S]) Subscribe(gs runnelv1.RecordService_SubscribeServer) error {
	ctx, cancel := context.WithCancelCause(gs.Context())
	defer cancel(nil)
	c := &subscribeCall{RecordService_SubscribeServer: gs, pace: s.pace, started: make(chan struct{})}
	p := &pusher[S]{service: s, out: c, end: cancel, credit: flow.NewCredit()}
	go c.receive(p.credit, cancel)
	defer s.stopping.AfterClose(s.cfg.Stopping, func() { cancel(errStopping) })()
	var err error
	select {
	case <-c.started:
		err = p.run(ctx, c.start)
	case <-ctx.Done():
		err = ctx.Err()
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	return wire.Status(err)
}

// run pushes until the shard ends (nil) or ctx does.
func (p *pusher[S]) run(ctx context.Context, start *runnelv1.SubscribeStart) error {
	if err := p.begin(ctx, start); err != nil {
		return err
	}
	defer p.sub.Close()
	if err := p.announce(); err != nil {
		return err
	}
	defer p.stopWaiting()
	p.service.pushes.join()
	defer p.service.pushes.leave()
	defer p.loans.settle()
	for {
		if ended, err := p.step(ctx); ended || err != nil {
			return err
		}
	}
}

// receive hears the start, and adds grants until the client has no more to give or
// is gone.
func (c *subscribeCall) receive(credit *flow.Credit, end context.CancelCauseFunc) {
	for {
		req, err := c.Recv()
		switch {
		case errors.Is(err, io.EOF) && c.start != nil:
			return
		case err != nil && !errors.Is(err, io.EOF):
			end(err)
			return
		case c.start == nil && req.GetStart() == nil:
			end(stream.Errorf(stream.CodeValidation, "the first message of a subscription must be start"))
			return
		case c.start == nil:
			c.start = req.GetStart()
			close(c.started)
		case req.GetGrant() == nil:
			end(stream.Errorf(stream.CodeValidation, "after start, a subscription accepts only grant messages"))
			return
		default:
			credit.Add(req.GetGrant().GetBytes())
		}
	}
}

func (c *subscribeCall) push(p wire.Push, blocks []broker.ReadBlock, of held) (due time.Time, err error) {
	c.blocks = appendWireBlocks(c.blocks[:0], blocks)
	defer clear(c.blocks)
	bytes := 0
	for i := range blocks {
		bytes += blocks[i].Block.ExpandedSize()
	}
	if p.Blocks = c.blocks; of != (held{}) {
		p.Sent = of.release
	}
	err = c.SendMsg(&p)
	if bytes > 0 && bytes <= pace.SmallMessage {
		due = c.pace.Next(time.Now())
	}
	return due, err
}
