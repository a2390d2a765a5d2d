package grpcapi

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi/internal/flow"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
)

// remoteSubscription has no records, and its shard is led by another node.
type remoteSubscription struct {
	Subscription
	follows bool
}

func (remoteSubscription) ReadPeer(context.Context) string { return "n2" }
func (s remoteSubscription) FollowsWrites() bool           { return s.follows }

func (remoteSubscription) Next(ctx context.Context, _ int) (broker.SubscriptionEvent, error) {
	return broker.SubscriptionEvent{}, ctx.Err()
}

func TestSubscriberOfCurrentWritesDoesNotQueueBehindReplays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const replays = 4 // twice as many as fit into one peer's part
		service := &recordService[Subscription]{pushes: newPushMemory(memory.NewShare(replays * flow.TurnBytes))}
		service.pushes.count(1000) // with so many subscriptions, replays need turns
		for range cap(service.pushes.turns) {
			service.pushes.turns <- struct{}{}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		var waiting sync.WaitGroup
		defer waiting.Wait()
		defer cancel()
		read := func(follows bool) error {
			p := &pusher[Subscription]{service: service, sub: remoteSubscription{follows: follows}, behind: 2 * replaysFrom}
			_, err := p.read(ctx, pushBytes)
			return err
		}
		for range replays {
			waiting.Go(func() {
				if read(false) == nil {
					t.Error("a replay has read without a turn")
				}
			})
		}
		synctest.Wait()

		began := time.Now()
		if err := read(true); err != nil || time.Since(began) > 0 {
			t.Errorf("the subscriber of current writes got %v after %v", err, time.Since(began))
		}
	})
}
