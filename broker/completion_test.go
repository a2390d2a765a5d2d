package broker

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// A change that cannot complete is reported as accepted before the caller's deadline.
func TestWaitForCompletionIsBounded(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{AwaitChanges: true, ShardLimit: 1})
	if err := n.CreateStream(testContext(t), StreamSpec{Name: "only", Shards: 1}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(testContext(t), 2*time.Second)
	defer cancel()
	if err := n.CreateDelivery(ctx, DeliverySpec{Name: "roomless", Definition: []byte("{}")}); err != nil {
		t.Fatal(err)
	}
	if d, err := n.LookupDelivery("roomless"); err != nil || d.Status != metadata.DeliveryCreating {
		t.Errorf("%+v, %v", d, err)
	}
}

func TestLifecycleDelayIsNotAwaited(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{AwaitChanges: true, LifecycleDelay: control.MaxCompletionWait - time.Second})
	if err := n.CreateStream(testContext(t), StreamSpec{Name: "s", Shards: 1}); err != nil {
		t.Fatal(err)
	}
	if info, err := n.Lookup("s"); err != nil || info.Status != StatusCreating {
		t.Errorf("%+v, %v", info, err)
	}
}

func TestErrorsNameTheDeliveryStream(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{AwaitChanges: true})
	ctx := testContext(t)
	for _, name := range []string{"click.s", "111111111111/eu-west-1/click.s"} {
		if err := n.CreateDelivery(ctx, DeliverySpec{Name: name, Definition: []byte("{}")}); err != nil {
			t.Fatal(err)
		}
		d, err := n.LookupDelivery(name)
		if err != nil {
			t.Fatal(err)
		}
		_, noGroup := n.ConsumerGroup(ctx, d.Source, "none")
		errs := []error{
			noGroup, n.SplitShard(ctx, d.Source, stream.ShardName(9), stream.HashKey{Hi: 1}), n.account.RateExceeded(d.Source),
			n.account.NotActive(d.Source, metadata.Updating), n.account.ShardGone(0, d.Source), n.account.ShardRateExceeded(0, d.Source),
		}
		if err := n.DeleteDelivery(ctx, name); err != nil {
			t.Fatal(err)
		}
		_, gone := n.Put(ctx, d.Source, []PutRecord{{Data: []byte("x")}}) // as a put that races with the deletion
		wantCode(t, gone, stream.CodeNotFound, "Firehose click.s under account")
		for i, err := range errs {
			if err == nil || !strings.Contains(err.Error(), "click.s ") || strings.Contains(err.Error(), "firehose/") || strings.Contains(err.Error(), "-1.click") {
				t.Errorf("error %d of %s: %v", i, name, err)
			}
		}
	}
}
