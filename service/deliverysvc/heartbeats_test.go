package deliverysvc

import (
	"reflect"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestDirectBeatsSayAll(t *testing.T) {
	held := client.HeldLease{Shard: stream.ShardName(1), Epoch: 2}
	h := client.Heartbeat{Member: "m", Label: "l", Held: []client.HeldLease{held}, Leave: true, Session: time.Minute}
	for start, from := range map[client.From]broker.From{
		client.Horizon():                 {Kind: broker.TrimHorizon},
		client.AtTime(time.UnixMilli(7)): {Kind: broker.AtTimestamp, TimestampMs: 7},
	} {
		h.Start = start
		want := broker.Heartbeat{Member: "m", Label: "l", Held: []broker.HeldLease{broker.HeldLease(held)}, Leave: true, Session: time.Minute, Start: from}
		if got, ok := brokerHeartbeat(h); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %v; want %+v", got, ok, want)
		}
	}
	if _, ok := brokerHeartbeat(client.Heartbeat{Start: client.Latest()}); ok {
		t.Error("a start is taken for another")
	}
	got := clientLeases(broker.GroupLeases{Next: time.Second, Generation: 3, Leases: []broker.GroupLease{{Shard: 1, Epoch: 2}, {Shard: 1, Epoch: 2, Next: 4, Note: []byte{5}}}})
	want := client.Leases{Next: time.Second, Generation: 3, Leases: []client.Lease{{HeldLease: held}, {HeldLease: held, From: client.AtPosition(4), Note: []byte{5}}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
