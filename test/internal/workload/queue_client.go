package workload

import (
	"context"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/queuetest"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// queueClient implements queuetest.Client.
type queueClient struct{ *client.Client }

func (c queueClient) put(ctx context.Context, records []queuetest.Record) (errs []error, err error) {
	var batch []client.Record
	for _, r := range records {
		batch = append(batch, client.Record{PartitionKey: r.Key, Data: r.Data})
	}
	results, err := c.PutBatch(ctx, QueueName, batch)
	for _, r := range results {
		errs = append(errs, r.Err)
	}
	return errs, err
}

func (c queueClient) Receive(ctx context.Context, r queuetest.Receive) (all []queuetest.Delivery, err error) {
	resp, err := c.Queues().ReceiveQueueRecords(ctx, &runnelv1.ReceiveQueueRecordsRequest{
		Queue: QueueName, DeadLetters: r.Dead, Limit: uint32(r.Limit), WaitMs: uint32(r.Wait.Milliseconds()),
		VisibilityTimeoutSeconds: new(uint32(r.Visibility.Seconds())),
	})
	for _, r := range resp.GetRecords() {
		all = append(all, queuetest.Delivery{
			Record: queuetest.Record{Key: r.GetPartitionKey(), Data: r.GetData()}, Handle: r.GetReceiptHandle(), Receives: int(r.GetReceiveCount()),
		})
	}
	return all, err
}

var queueActions = map[queuetest.Action]runnelv1.QueueSettlement_Action{
	queuetest.Acknowledge:      runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE,
	queuetest.ChangeVisibility: runnelv1.QueueSettlement_ACTION_SET_VISIBILITY,
	queuetest.Restore:          runnelv1.QueueSettlement_ACTION_RESTORE,
}

func (c queueClient) Settle(ctx context.Context, s queuetest.Settlement) ([]error, error) {
	resp, err := c.Queues().SettleQueueRecords(ctx, &runnelv1.SettleQueueRecordsRequest{Queue: QueueName, Settlement: &runnelv1.QueueSettlement{
		Action: queueActions[s.Action], ReceiptHandles: s.Handles, DeadLetters: s.Dead, VisibilityTimeoutSeconds: uint32(s.Visibility.Seconds()),
	}})
	results := make([]error, len(s.Handles))
	for _, f := range resp.GetFailures() {
		results[f.GetIndex()] = wire.ToError(f.GetError())
	}
	return results, err
}

func (c queueClient) Unsettled(ctx context.Context) (uint64, error) {
	s, err := c.Queues().GetQueueStats(ctx, &runnelv1.GetQueueStatsRequest{Queue: QueueName})
	return s.GetBacklog() + s.GetInFlight() + s.GetDeadLetters(), err
}
