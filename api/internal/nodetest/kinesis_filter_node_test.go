package nodetest

import (
	"encoding/base64"
	"testing"

	"github.com/runnel-io/runnel/broker"
)

func TestSubscribeToShardAppliesTheConsumersFilter(t *testing.T) {
	c := startNode(t)
	consumer := c.registered(c.create("s", object{"ShardCount": 1}), "reader")
	setFilter := func(pattern string) {
		if err := c.broker.SetConsumerFilter(t.Context(), broker.Resource{Stream: "s", Consumer: "reader"}, pattern); err != nil {
			t.Fatal(err)
		}
	}
	put := func(data string) (encoded string) {
		encoded = base64.StdEncoding.EncodeToString([]byte(data))
		c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": encoded})
		return encoded
	}
	setFilter(`{"data": {"n": [2]}}`)
	put(`{"n":1}`)
	want := put(`{"n":2}`)
	put("text")
	first := c.subscribe(consumer, shard0, object{"Type": "TRIM_HORIZON"})
	got, next := first.records(1)
	if first.leave(); got != want {
		t.Errorf("read %s, want %s", got, want)
	}

	// The continuation is past the skipped record, so it stays skipped even without the filter.
	setFilter("")
	want = put(`{"n":3}`)
	second := c.subscribe(consumer, shard0, object{"Type": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": next})
	got, next = second.records(1)
	if second.leave(); got != want {
		t.Errorf("read %s, want %s", got, want)
	}

	setFilter(`{"data": {"n": [2]}}`)
	put(`{"n":4}`)
	c.do("SplitShard", object{"StreamName": "s", "ShardToSplit": shard0, "NewStartingHashKey": "170141183460469231731687303715884105728"})
	third := c.subscribe(consumer, shard0, object{"Type": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": next})
	var last object
	for event := third.event(); event != nil; event = third.event() {
		if last = event; len(event["Records"].([]any)) > 0 {
			t.Errorf("got %v", event)
		}
	}
	if children, _ := last["ChildShards"].([]any); len(children) != 2 {
		t.Errorf("the last event is %v", last)
	}
}
