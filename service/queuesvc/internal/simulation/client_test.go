//go:build integration

package simulation

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/queuetest"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
)

// client sends each call to a random node. It is for one goroutine.
type client struct {
	world *world
	rng   *rand.Rand
	queue dispatch.Queue
}

var errNodeDown = errors.New("the node is down")

// call discards the response of a node that died before it could send it.
func call[T any](c client, f func(*process) (T, error)) (none T, err error) {
	p := c.world.Any(c.rng)
	if p == nil {
		return none, errNodeDown
	}
	result, err := f(p.App.(*process))
	if p.Dead.Load() {
		return none, errNodeDown
	}
	return result, err
}

func (c client) put(ctx context.Context, records []queuetest.Record) (errs []error, err error) {
	var batch []broker.PutRecord
	for _, r := range records {
		batch = append(batch, broker.PutRecord{PartitionKey: r.Key, Data: r.Data})
	}
	results, err := call(c, func(p *process) ([]broker.PutResult, error) { return p.Broker.Put(ctx, streamName, batch) })
	for _, r := range results {
		errs = append(errs, r.Err)
	}
	return errs, err
}

func (c client) Receive(ctx context.Context, r queuetest.Receive) (all []queuetest.Delivery, err error) {
	records, err := call(c, func(p *process) ([]dispatch.Record, error) {
		return p.queues.Receive(ctx, c.queue, dispatch.ReceiveRequest{Dead: r.Dead, Limit: r.Limit, Wait: r.Wait, Visibility: &r.Visibility})
	})
	for _, r := range records {
		all = append(all, queuetest.Delivery{Record: queuetest.Record{Key: r.PartitionKey, Data: r.Data}, Handle: r.Handle, Receives: r.Receives})
	}
	return all, err
}

func (c client) Settle(ctx context.Context, s queuetest.Settlement) ([]error, error) {
	return call(c, func(p *process) ([]error, error) {
		switch s.Action {
		case queuetest.Acknowledge:
			if p.store.Leads(ledger.Keys(c.queue.ID).Partition()) {
				c.world.offerFault(p.Node)
			}
			return p.queues.Acknowledge(ctx, c.queue, s.Dead, s.Handles)
		case queuetest.Restore:
			return p.queues.Restore(ctx, c.queue, s.Handles)
		}
		var changes []dispatch.VisibilityChange
		for _, h := range s.Handles {
			changes = append(changes, dispatch.VisibilityChange{Handle: h, Timeout: s.Visibility})
		}
		return p.queues.ChangeVisibility(ctx, c.queue, s.Dead, changes)
	})
}

func (c client) Unsettled(ctx context.Context) (uint64, error) {
	s, err := call(c, func(p *process) (dispatch.Stats, error) { return p.queues.Stats(ctx, c.queue) })
	if s.Problem != "" {
		err = errors.New(s.Problem)
	}
	return s.Backlog + s.InFlight + s.Dead, err
}
