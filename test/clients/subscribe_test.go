//go:build clients

package clients

import (
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// TestSubscribeToShard has records pushed, goes on by a continuation number, and hears of the
// shard's end.
func TestSubscribeToShard(t *testing.T) {
	s := newSession(t, "--quotas", "off", "--lifecycle-delay", "100ms")
	name, shard := aws.String("pushed"), aws.String("shardId-000000000000")
	s.create(*name, 1)
	put := func(data string) {
		must(s.PutRecord(s.ctx, &kinesis.PutRecordInput{StreamName: name, Data: []byte(data), PartitionKey: aws.String("k")}))(t)
	}
	subscribe := func(consumer string, from types.StartingPosition) *kinesis.SubscribeToShardEventStream {
		in := &kinesis.SubscribeToShardInput{ConsumerARN: s.register(name, consumer), ShardId: shard, StartingPosition: &from}
		events := must(s.SubscribeToShard(s.ctx, in))(t).GetStream()
		t.Cleanup(func() { _ = events.Close() })
		return events
	}

	put("before")
	first := subscribe("first", types.StartingPosition{Type: types.ShardIteratorTypeTrimHorizon})
	s.pushed(first, false, "before")
	put("meanwhile")
	last := s.pushed(first, false, "meanwhile")

	put("after")
	second := subscribe("second", types.StartingPosition{Type: types.ShardIteratorTypeAfterSequenceNumber, SequenceNumber: last.ContinuationSequenceNumber})
	must(s.SplitShard(s.ctx, &kinesis.SplitShardInput{StreamName: name, ShardToSplit: shard, NewStartingHashKey: aws.String("1000")}))(t)
	for _, events := range []*kinesis.SubscribeToShardEventStream{first, second} {
		if end := s.pushed(events, true, "after"); len(end.ChildShards) != 2 {
			t.Errorf("the shard ends with the children %+v", end.ChildShards)
		}
	}
}

// register returns when the consumer is active.
func (s session) register(name *string, consumer string) (arn *string) {
	s.t.Helper()
	of := must(s.DescribeStreamSummary(s.ctx, &kinesis.DescribeStreamSummaryInput{StreamName: name}))(s.t).StreamDescriptionSummary.StreamARN
	arn = must(s.RegisterStreamConsumer(s.ctx, &kinesis.RegisterStreamConsumerInput{StreamARN: of, ConsumerName: &consumer}))(s.t).Consumer.ConsumerARN
	testenv.Eventually(s.t, "the consumer is active", func() bool {
		told := must(s.DescribeStreamConsumer(s.ctx, &kinesis.DescribeStreamConsumerInput{ConsumerARN: arn}))(s.t)
		return told.ConsumerDescription.ConsumerStatus == types.ConsumerStatusActive
	})
	return arn
}

// pushed wants exactly these records next, and then the end of the shard or not. It returns the last event.
func (s session) pushed(events *kinesis.SubscribeToShardEventStream, toEnd bool, want ...string) (last types.SubscribeToShardEvent) {
	s.t.Helper()
	var got []string
	for len(got) < len(want) || toEnd && last.ContinuationSequenceNumber != nil {
		event, ok := (<-events.Events()).(*types.SubscribeToShardEventStreamMemberSubscribeToShardEvent)
		if !ok {
			s.t.Fatalf("the subscription ends after %q of %q: %v", got, want, events.Err())
		}
		last = event.Value
		for _, r := range last.Records {
			got = append(got, string(r.Data))
		}
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%q were pushed, not %q", got, want)
	}
	return last
}
