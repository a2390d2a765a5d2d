package overgrpc

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// SetOnDemand switches a stream to on-demand mode and waits until it is active.
func (s *Service) SetOnDemand(ctx context.Context, name string) error {
	if err := s.rest.SetMode(ctx, name, client.OnDemand); err != nil {
		return err
	}
	_, err := s.rest.WaitActive(ctx, name)
	return err
}

// CreateQueue implements scenario.Queuing.
func (s *Service) CreateQueue(ctx context.Context, streamName, name string, visibility time.Duration) (load.Queue, error) {
	resp, err := s.rest.Queues().CreateQueue(ctx, &runnelv1.CreateQueueRequest{
		Name: name, Stream: streamName,
		Settings: &runnelv1.QueueSettings{VisibilityTimeoutSeconds: new(uint32(visibility.Seconds())), MaxReceiveCount: new(uint32(0))},
	})
	if err != nil {
		return nil, err
	}
	q := queue{s.rest.Queues(), resp.GetQueue().GetArn()}
	return q, q.waitWhile(ctx, "CREATING")
}

type queue struct {
	api runnelv1.QueueServiceClient
	arn string
}

func (q queue) waitWhile(ctx context.Context, status string) error {
	for {
		resp, err := q.api.DescribeQueue(ctx, &runnelv1.DescribeQueueRequest{Queue: q.arn})
		if err != nil || resp.GetQueue().GetStatus() != status {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (q queue) Delete(ctx context.Context) error {
	_, err := q.api.DeleteQueue(ctx, &runnelv1.DeleteQueueRequest{Queue: q.arn})
	if err == nil {
		err = q.waitWhile(ctx, "DELETING")
	}
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	return err
}

func (q queue) Receiver(ctx context.Context, batch int, push bool) (load.Receiver, error) {
	if push {
		return &pushReceiver{queue: q, ctx: ctx, batch: batch}, nil
	}
	return pollReceiver{q, ctx, batch}, nil
}

type pollReceiver struct {
	queue
	ctx   context.Context
	batch int
}

func (r pollReceiver) Receive() ([]load.Delivery, error) {
	requested := time.Now()
	resp, err := r.api.ReceiveQueueRecords(r.ctx, &runnelv1.ReceiveQueueRecordsRequest{Queue: r.arn, Limit: uint32(r.batch), WaitMs: 5000})
	return deliveries(resp.GetRecords(), requested), err
}

func (r pollReceiver) Acknowledge(handles []string) ([]error, error) {
	resp, err := r.api.SettleQueueRecords(r.ctx, &runnelv1.SettleQueueRecordsRequest{Queue: r.arn, Settlement: acknowledgement(handles)})
	if err != nil {
		return nil, err
	}
	return results(len(handles), resp.GetFailures())
}

// pushReceiver renews its credit with each acknowledgement, so the next batch arrives meanwhile.
type pushReceiver struct {
	queue
	ctx   context.Context
	batch int

	call    runnelv1.QueueService_ConsumeQueueClient // nil until it is needed, and after an error
	cancel  context.CancelFunc
	granted []time.Time // when each unit of unused credit was sent
	pushed  []load.Delivery
}

func (r *pushReceiver) Receive() (got []load.Delivery, err error) {
	if len(r.pushed) == 0 && len(r.granted) == 0 {
		err = r.send(nil)
	}
	for err == nil && len(r.pushed) == 0 {
		_, err = r.read()
	}
	got, r.pushed = r.pushed, nil
	return got, err
}

func (r *pushReceiver) Acknowledge(handles []string) ([]error, error) {
	var settled *runnelv1.ConsumeQueueResponse_Settled
	err := r.send(acknowledgement(handles))
	for err == nil && settled == nil {
		settled, err = r.read()
	}
	if err != nil {
		return nil, err
	}
	if settled.GetError() != nil {
		return nil, wire.ToError(settled.GetError())
	}
	return results(len(handles), settled.GetFailures())
}

func (r *pushReceiver) send(s *runnelv1.QueueSettlement) (err error) {
	req := &runnelv1.ConsumeQueueRequest{Settlement: s}
	if r.call == nil {
		var ctx context.Context
		ctx, r.cancel = context.WithCancel(r.ctx)
		if r.call, err = r.api.ConsumeQueue(ctx); err != nil {
			r.cancel()
			return err
		}
		req.Start = &runnelv1.ConsumeQueueRequest_Start{Queue: r.arn}
	}
	for now := time.Now(); len(r.granted)+len(r.pushed) < r.batch; req.Credit++ {
		r.granted = append(r.granted, now)
	}
	_ = r.call.Send(req) // the next read returns the stream's error
	return nil
}

func (r *pushReceiver) read() (*runnelv1.ConsumeQueueResponse_Settled, error) {
	resp, err := r.call.Recv()
	n := len(resp.GetRecords())
	switch {
	case errors.Is(err, io.EOF):
		err = stream.Errorf(stream.CodeUnavailable, "the server ended the stream")
	case n > len(r.granted):
		err = stream.Errorf(stream.CodeInternal, "the server sent %d records for a credit of %d", n, len(r.granted))
	}
	if err != nil {
		r.cancel()
		r.call, r.granted = nil, nil
		return nil, err
	}
	if n > 0 {
		r.pushed = append(r.pushed, deliveries(resp.GetRecords(), r.granted[0])...)
		r.granted = r.granted[n:]
	}
	return resp.GetSettled(), nil
}

func deliveries(records []*runnelv1.QueueRecord, requested time.Time) []load.Delivery {
	all := make([]load.Delivery, len(records))
	for i, r := range records {
		all[i] = load.Delivery{
			Handle: r.GetReceiptHandle(), PartitionKey: r.GetPartitionKey(), Data: r.GetData(),
			Shard: r.GetSequence().GetShard(), Requested: requested,
		}
	}
	return all
}

func acknowledgement(handles []string) *runnelv1.QueueSettlement {
	return &runnelv1.QueueSettlement{Action: runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE, ReceiptHandles: handles}
}

func results(handles int, failures []*runnelv1.QueueFailure) ([]error, error) {
	all := make([]error, handles)
	for _, f := range failures {
		if int(f.GetIndex()) >= handles {
			return nil, stream.Errorf(stream.CodeInternal, "the response names handle %d of %d", f.GetIndex(), handles)
		}
		all[f.GetIndex()] = wire.ToError(f.GetError())
	}
	return all, nil
}
