package grpcapi

import (
	"context"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// refiltered is a subscription whose new filter selects none of the last records. They were counted as
// matches before a Rewind, so Skipped is 0.
type refiltered struct{ spent }

func (refiltered) Rest() time.Duration { return 0 }

func (refiltered) Next(context.Context, int) (broker.SubscriptionEvent, error) {
	return broker.SubscriptionEvent{Next: 9, Filtered: true, Ended: true}, nil
}

// overtaken is a subscription whose turn to scan is always about to come.
type overtaken struct{ spent }

func (overtaken) Rest() time.Duration { return time.Millisecond }

type oneSubscription struct {
	Records[Subscription]
	sub Subscription
}

func (b oneSubscription) SubscribeOn(context.Context, string, string, broker.From, broker.Terms) (Subscription, error) {
	return b.sub, nil
}

// firstMessage returns what follows the start of a subscription.
func firstMessage(t *testing.T, sub Subscription) *runnelv1.SubscribeResponse {
	t.Helper()
	call, err := runnelv1.NewRecordServiceClient(serve(t, oneSubscription{sub: sub}, Config{IdleEvery: 5 * time.Millisecond})).Subscribe(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := call.Send(startOf(nil)); err != nil {
		t.Fatal(err)
	}
	var m *runnelv1.SubscribeResponse
	for range 2 {
		if m, err = call.Recv(); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func TestPositionPrecedesTheEndOfAFilteredShard(t *testing.T) {
	if m := firstMessage(t, refiltered{}); m.GetBlocks().GetNext() != 9 {
		t.Errorf("got %v", m)
	}
}

func TestSubscriberWithManyShortRestsHearsThatItIsBehind(t *testing.T) {
	if m := firstMessage(t, overtaken{}); m.GetBlocks().GetMillisBehind() == 0 {
		t.Errorf("got %v", m)
	}
}
