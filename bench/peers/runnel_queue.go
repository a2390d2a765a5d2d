package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// runnelQueue is a stream and a queue of the same name. The client learns which node dispatches the
// queue and calls it directly, as JetStream's receivers call their consumer's leader.
type runnelQueue struct {
	*runnelStream
}

func openRunnelQueue(ctx context.Context, s *runnelStream) (topic, error) {
	q := &runnelQueue{runnelStream: s}
	if err := q.create(ctx); err != nil {
		return nil, errors.Join(err, q.drop(ctx))
	}
	return q, nil
}

func (q *runnelQueue) create(ctx context.Context) error {
	if err := q.Client.SetMode(ctx, q.Name, client.OnDemand); err != nil {
		return err
	}
	if _, err := q.Client.WaitActive(ctx, q.Name); err != nil {
		return err
	}
	_, err := q.Client.Queues().CreateQueue(ctx, &runnelv1.CreateQueueRequest{
		Name: q.Name, Stream: q.Name, Settings: &runnelv1.QueueSettings{VisibilityTimeoutSeconds: new(uint32(queueTimeout.Seconds()))},
	})
	if err != nil {
		return err
	}
	return q.leaveStatus(ctx, "CREATING")
}

// leaveStatus waits until the queue has another status, or is gone.
func (q *runnelQueue) leaveStatus(ctx context.Context, status string) error {
	for {
		resp, err := q.Client.Queues().DescribeQueue(ctx, &runnelv1.DescribeQueueRequest{Queue: q.Name})
		if stream.CodeOf(err) == stream.CodeNotFound {
			return nil
		}
		if err != nil || resp.GetQueue().GetStatus() != status {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (q *runnelQueue) drop(ctx context.Context) error {
	_, err := q.Client.Queues().DeleteQueue(ctx, &runnelv1.DeleteQueueRequest{Queue: q.Name})
	return errors.Join(err, q.leaveStatus(ctx, "DELETING"), q.runnelStream.drop(ctx))
}

func (q *runnelQueue) unacknowledged(ctx context.Context) (uint64, error) {
	s, err := q.Client.Queues().GetQueueStats(ctx, &runnelv1.GetQueueStatsRequest{Queue: q.Name})
	return s.GetBacklog() + s.GetInFlight() + s.GetDeadLetters(), err
}

type runnelReceiver struct {
	api     runnelv1.QueueServiceClient
	queue   string
	handles []string
}

func (q *runnelQueue) receiver() (receiver, error) {
	return &runnelReceiver{api: q.Client.Queues(), queue: q.Name}, nil
}

func (r *runnelReceiver) receive(ctx context.Context, limit int, take func([]byte)) error {
	for r.handles = r.handles[:0]; len(r.handles) == 0; {
		resp, err := r.api.ReceiveQueueRecords(ctx, &runnelv1.ReceiveQueueRecordsRequest{Queue: r.queue, Limit: uint32(limit), WaitMs: 5000})
		if err != nil {
			return err
		}
		for _, record := range resp.GetRecords() {
			take(record.GetData())
			r.handles = append(r.handles, record.GetReceiptHandle())
		}
	}
	return nil
}

func (r *runnelReceiver) acknowledge(ctx context.Context) error {
	resp, err := r.api.SettleQueueRecords(ctx, &runnelv1.SettleQueueRecordsRequest{
		Queue: r.queue, Settlement: &runnelv1.QueueSettlement{Action: runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE, ReceiptHandles: r.handles},
	})
	if failures := resp.GetFailures(); len(failures) > 0 {
		return fmt.Errorf("%d receipt handles were rejected: %v", len(failures), failures[0])
	}
	return err
}
