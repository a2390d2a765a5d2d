package feed

import (
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

const (
	goldenPoll   = "\x01\x07\x08\x02\x09\x0a" + "\x00\x00" + "\x03\x04"
	goldenPolled = "\x00\x00" + "\x01\x01\x06\x01\x0b" + "\x05\xe8\x07\x01k\x01d"
)

func TestGoldenPoll(t *testing.T) {
	s := Source{Stream: 7, StartMs: 8}
	req := pollRequest{broker.ProgressRequest{Group: 2, WaitMs: 9, Places: []broker.Place{{Shard: s.shardID(0)}, {Shard: s.shardID(3), Next: 4}}}, 10}
	gotSource, gotReq, err := decodePoll([]byte(goldenPoll))
	if err != nil || !reflect.DeepEqual(gotSource, s) || !reflect.DeepEqual(gotReq, req) || string(s.encodePoll(req)) != goldenPoll {
		t.Errorf("decoded %+v, %+v, %v; encoded %x", gotSource, gotReq, err, s.encodePoll(req))
	}
	record := Record{stream.Record{PartitionKey: "k", Data: []byte("d")}, stream.Sequence{CreatedSec: 11, Position: 5, ArrivedSec: 1, Shard: 3}, 1000}
	want := []polled{{}, {1, &Chunk{shard: 3, from: 4, next: 6, more: true, records: []Record{record}, bytes: recordBytes + 2}}}
	got, err := decodePolled(req, []byte(goldenPolled), 0)
	if err != nil || !reflect.DeepEqual(got, want) || string(encodePolled(want)) != goldenPolled {
		t.Errorf("decoded %+v, %v; encoded %x", got, err, encodePolled(want))
	}
}

func FuzzPoll(f *testing.F) {
	f.Add([]byte(goldenPoll), []byte(goldenPolled))
	f.Fuzz(func(t *testing.T, request, response []byte) {
		_, req, _ := decodePoll(request)
		results, _ := decodePolled(req, response, 0)
		if again, err := decodePolled(req, encodePolled(results), 0); err != nil || !reflect.DeepEqual(again, results) {
			t.Errorf("%+v does not survive encoding: %v", results, err)
		}
	})
}
