package broker_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
)

// The controller moves leaders on a healthy cluster, for example after the key-value groups are created.
func TestLeadershipTransferFailsNoWrite(t *testing.T) {
	testenv.SlowUnderRace(t)
	withTrio(t, func(t *testing.T, c trio) {
		moving, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		repeat := func(what string, write func() error) {
			writers.Go(func() {
				for moving.Err() == nil {
					if err := write(); err != nil {
						t.Errorf("%s: %v", what, err)
					}
				}
			})
		}
		for i := range c.Nodes {
			b := c.At(i).Broker
			repeat("put", func() error { return putBytes(t.Context(), b, "s", 1) })
			repeat("tag", func() error { return b.ChangeStreamTags(t.Context(), "s", []broker.Tag{{Key: "k"}}, nil) })
		}
		for range 5 {
			for _, group := range []uint32{raftlog.MetadataGroup, 1} {
				time.Sleep(300 * time.Millisecond)
				if leader, _ := c.roles(group); leader != nil { // nil while the controller moves it too
					_ = leader.Cluster().Raft(group).Transfer(t.Context(), "")
				}
			}
		}
		stop()
		writers.Wait()
	})
}

// A subscription waits in rounds, which end at the caller's deadline or when its claim is due. The
// subscribers are staggered, so that some round ends during each transfer.
func TestLeadershipTransferEndsNoSubscription(t *testing.T) {
	for name, tc := range map[string]struct {
		registered bool
		patience   time.Duration
	}{
		"the deadline passes": {patience: 100 * time.Millisecond},
		"the claim is due":    {registered: true, patience: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withTrio(t, func(t *testing.T, c trio) {
				ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
				var readers sync.WaitGroup
				defer func() { stop(); readers.Wait() }()
				for i := range 18 {
					b := c.At(i % len(c.Nodes)).Broker
					var terms broker.Terms
					if tc.registered {
						terms.Consumer = fmt.Sprint("reader", i)
						if _, err := b.RegisterConsumer(ctx, "s", terms.Consumer, nil); err != nil {
							t.Fatal(err)
						}
					}
					sub, err := b.SubscribeOn(ctx, "s", "0", broker.From{Kind: broker.Latest}, terms)
					if err != nil {
						t.Fatal(err)
					}
					readers.Go(func() {
						defer sub.Close()
						if event, err := nextEvent(ctx, sub, tc.patience); err != nil || len(event.Blocks) != 1 {
							t.Errorf("subscriber %d got %d blocks and error %v, want one block", i, len(event.Blocks), err)
						}
					})
					time.Sleep(53 * time.Millisecond)
				}
				// A slow network makes each transfer last for several retries.
				c.Net.SetWeather(simnet.Weather{MinDelay: 10 * time.Millisecond, MaxDelay: 20 * time.Millisecond})
				transfers := 0
				for range 30 {
					time.Sleep(1013 * time.Millisecond)
					if leader, _ := c.roles(1); leader != nil && leader.Cluster().Raft(1).Transfer(ctx, "") == nil {
						transfers++
					}
				}
				if transfers < 15 { // some may collide with the controller's own
					t.Errorf("only %d transfers succeeded", transfers)
				}
				if err := putBytes(ctx, c.At(0).Broker, "s", 1); err != nil {
					t.Fatal(err)
				}
				readers.Wait()
			})
		})
	}
}

// nextEvent calls Next as the APIs do: a timeout means that the shard is idle.
func nextEvent(ctx context.Context, sub *broker.Subscription, patience time.Duration) (broker.SubscriptionEvent, error) {
	for {
		round, cancel := context.WithTimeout(ctx, patience)
		event, err := sub.Next(round, 1<<20)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return event, err
		}
	}
}
