package broker

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/deliveries"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// untilDelivery waits for a state that comes by itself.
func untilDelivery(t *testing.T, n *node, name string, is func(d *Delivery) bool) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	for {
		all := n.meta.Deliveries()
		d, _ := all.Find(name)
		if is(d) {
			return
		}
		select {
		case <-all.Superseded():
		case <-deadline:
			t.Fatalf("the delivery stream stays %+v", d)
		}
	}
}

func TestDeliveryStreams(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{Quotas: true})
	ctx := testContext(t)
	if err := n.CreateDelivery(ctx, DeliverySpec{Name: "orders", Definition: []byte("{}")}); err != nil {
		t.Fatal(err)
	}
	active := func(d *Delivery) bool { return d != nil && d.Status == metadata.DeliveryActive }
	untilDelivery(t, n, "orders", active)

	large := make([]PutRecord, 400) // more than a shard takes in a second
	for i := range large {
		large[i].Data = make([]byte, 10<<10)
	}
	for range 5 {
		results, err := n.PutDelivery(ctx, "orders", large)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			if r.Err != nil {
				t.Fatal(r.Err)
			}
		}
	}
	if l, err := n.Limits(ctx, stream.Realm{}); err != nil || l.OnDemandStreams != 0 {
		t.Errorf("the stream behind a delivery stream counts: %+v, %v", l, err)
	}
	if _, err := n.PutDelivery(ctx, "others", large); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("put into no delivery stream: %v", err)
	}
	list, err := n.ListDeliveries(ctx, stream.Realm{}, "")
	if err != nil || len(list) != 1 || !stream.BehindDelivery(list[0].Source) {
		t.Fatalf("there are %+v, %v", list, err)
	}
	source := list[0].Source
	for _, g := range n.groups.All() {
		for _, s := range g.Machine.Shards() {
			if !s.UntilRead || s.RetentionHours != deliveries.UndeliveredHours {
				t.Errorf("%+v does not wait for its delivery", s)
			}
		}
	}
	if all, _, err := n.ListStreams(ctx, stream.Realm{}, "", 10); err != nil || len(all) != 0 {
		t.Errorf("streams behind delivery streams are listed: %+v, %v", all, err)
	}

	if err := n.DeleteDelivery(ctx, "orders"); err != nil {
		t.Fatal(err)
	}
	untilDelivery(t, n, "orders", func(d *Delivery) bool { return d == nil })
	if n.Exists(source) {
		t.Error("a delivery stream has gone before the stream behind it")
	}
}

func TestDeliveryFromAStream(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{})
	ctx := testContext(t)
	if err := n.CreateStream(ctx, StreamSpec{Name: "s", Shards: 1}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	if err := n.CreateDelivery(ctx, DeliverySpec{Name: "d", Source: "s"}); err != nil {
		t.Fatal(err)
	}
	untilDelivery(t, n, "d", func(d *Delivery) bool { return d != nil && d.Status == metadata.DeliveryActive && d.ActiveMs > 0 })
	if _, err := n.PutDelivery(ctx, "d", []PutRecord{{Data: []byte("x")}}); stream.CodeOf(err) != stream.CodeInvalidArgument {
		t.Errorf("put into a delivery stream with a source: %v", err)
	}
	if err := n.UpdateDelivery(ctx, "d", 1, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	if err := n.TagDelivery(ctx, "d", []Tag{{Key: "a"}}, nil); err != nil {
		t.Fatal(err)
	}
	if d, err := n.DescribeDelivery(ctx, "d"); err != nil || d.Version != 2 || len(d.Tags) != 1 {
		t.Errorf("%+v, %v", d, err)
	}
	d, err := n.DescribeDelivery(ctx, "d")
	if err != nil {
		t.Fatal(err)
	}
	group, member := stream.DeliveryGroup("d", d.ID), Heartbeat{Member: "node", Session: time.Minute, Start: From{Kind: TrimHorizon}}
	if _, err := n.Heartbeat(ctx, "s", group, member); err != nil {
		t.Fatal(err)
	}
	if err := n.DeleteDelivery(ctx, "d"); err != nil {
		t.Fatal(err)
	}
	member.Leave = true
	if _, err := n.Heartbeat(ctx, "s", group, member); err != nil {
		t.Fatal(err)
	}
	untilDelivery(t, n, "d", func(d *Delivery) bool { return d == nil })
	if !n.Exists("s") {
		t.Error("a stream has gone with the delivery stream that read it")
	}
	if left, _, err := n.ConsumerGroups(ctx, "s", "", 10); err != nil || len(left) != 0 {
		t.Errorf("the stream keeps consumer groups of a delivery stream that has gone: %+v, %v", left, err)
	}
}

// A delivery stream for whose own stream there is no room stays CREATING, and can be deleted.
func TestDeleteDeliveryWithoutRoom(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true, ShardLimit: 1})
	ctx := testContext(t)
	if err := n.CreateStream(ctx, StreamSpec{Name: "s", Shards: 1}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	if err := n.CreateDelivery(ctx, DeliverySpec{Name: "d"}); err != nil {
		t.Fatal(err)
	}
	if err := n.DeleteDelivery(ctx, "d"); err != nil {
		t.Fatal(err)
	}
	untilDelivery(t, n, "d", func(d *Delivery) bool { return d == nil })
}

// A delivery stream that is created with a key never takes a record that is not encrypted.
func TestDeliveryEncryptedFromTheBeginning(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true})
	ctx := testContext(t)
	wantCode(t, n.CreateDelivery(ctx, DeliverySpec{Name: "d", KeyID: "alias/none"}), stream.CodeKeyNotFound, "alias/none")
	if err := n.CreateDelivery(ctx, DeliverySpec{Name: "d", KeyID: keyring.DefaultAlias}); err != nil {
		t.Fatal(err)
	}
	untilDelivery(t, n, "d", func(d *Delivery) bool { return d != nil && d.Status == metadata.DeliveryActive })
	if !n.EncryptsDelivery("d") {
		t.Error("it is ACTIVE, and takes records as they come")
	}
}
