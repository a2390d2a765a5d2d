package kinesis

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/stream"
)

func (s service) subscribeToShard() awsapi.Operation {
	return awsapi.Operation{
		Name: "SubscribeToShard",
		Doc: "Pushes a shard's records to an enhanced fan-out consumer as they arrive, for five minutes. " +
			"Each event has the sequence number from which a new subscription can continue; the last event of a closed shard has its child shards instead.",
		Input: shapes.Structure("SubscribeToShardInput",
			shapes.Required("ConsumerARN", consumerARN, "the registered consumer"),
			shapes.Required("ShardId", shardID, "the shard, open or closed"),
			shapes.Required("StartingPosition", shapes.Structure("StartingPosition",
				shapes.Required("Type", iteratorType(), "how the position is specified"),
				shapes.Optional("SequenceNumber", sequenceNumber, "for AT_SEQUENCE_NUMBER and AFTER_SEQUENCE_NUMBER"),
				shapes.Optional("Timestamp", timestamp, "for AT_TIMESTAMP"),
			), "the position to start from"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
			shapes.Optional("DryRun", boolean, "only validate the request"),
		),
		Errors: []string{
			awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeResourceInUse, awsapi.CodeLimitExceeded, awsapi.CodeDryRun,
		},
		Resource:   s.aboutSubscriber,
		Stream:     s.doSubscribe,
		Exceptions: slices.Concat([]string{awsapi.CodeResourceNotFound, awsapi.CodeResourceInUse}, kmsErrors),
	}
}

func (s service) doSubscribe(ctx context.Context, r *awsapi.Request) (awsapi.Events, error) {
	c, err := s.consumerOfARN(r, r.Text("ConsumerARN"))
	if err != nil {
		return nil, err
	}
	shard, from := r.Text("ShardId"), place(r.Inner("StartingPosition"), "Type", "SequenceNumber")
	if r.Bool("DryRun") {
		return nil, s.trySubscription(ctx, r, c, shard, from)
	}
	begun := time.Now()
	sub, err := s.broker.SubscribeConsumer(ctx, c, shard, from)
	s.used(Usage{Operation: "SubscribeToShard", Stream: c.Stream, Consumer: c.Consumer}, begun, err)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, send func(awsapi.Event) error) error {
		defer sub.Close()
		trace := tracing.From(ctx)
		sending := trace.Now()
		f := feed{sub: sub, answers: s.events, pace: s.pace, record: s.largestRecord(c.Stream), told: func(e *broker.SubscriptionEvent, err error) {
			if n := len(e.Blocks); n > 0 {
				trace.Passed(tracing.Push, tracing.Records{Stream: c.Stream, Shard: e.Shard.ID.Index, First: e.Blocks[0].First, Last: e.Blocks[n-1].Last}, sending, err)
			}
			s.subscriberTold(c, e, err)
		}}
		for event, err := range f.events(ctx) {
			if err != nil {
				return err
			}
			sending = trace.Now()
			if err := send(awsapi.Event{Type: "SubscribeToShardEvent", Body: event}); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

func (s service) largestRecord(name string) int {
	info, err := s.broker.Lookup(name)
	if err != nil {
		return stream.DefaultMaxRecordBytes // it is gone, as the subscriber will hear
	}
	return info.MaxRecordBytes
}

// trySubscription checks what a subscription would check.
func (s service) trySubscription(ctx context.Context, r *awsapi.Request, c broker.Resource, shard string, from broker.From) error {
	if err := s.chargeDryRun(r, c.Stream); err != nil {
		return err
	}
	info, err := s.broker.DescribeConsumer(ctx, c)
	if err != nil {
		return err
	}
	if info.Status != "ACTIVE" {
		return stream.Errorf(stream.CodeInUse, "Consumer %s with creation timestamp %d under stream %s, account %s is not in ACTIVE status.",
			info.Name, info.CreatedSec, s.plain(c.Stream), s.account(c.Stream))
	}
	if _, err := s.broker.Iterator(ctx, c.Stream, shard, from); err != nil {
		return err
	}
	return awsapi.DryRun()
}
