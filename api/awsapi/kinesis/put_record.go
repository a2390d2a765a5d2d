package kinesis

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

func (s service) putRecord() awsapi.Operation {
	return awsapi.Operation{
		Name:  "PutRecord",
		Doc:   "Writes one record. The record is on disk when the call returns.",
		Notes: []string{"SequenceNumberForOrdering is validated. A record is always ordered after those whose sequence numbers a client has already received."},
		Input: addressed("PutRecordInput",
			shapes.Required("Data", data, "the data; together with the partition key, at most the stream's maximum record size"),
			shapes.Optional("PartitionKey", partitionKey, "records with the same key go to the same shard, in order; required unless the stream uses AUTO distribution"),
			shapes.Optional("ExplicitHashKey", hashKey, "overrides the hash of the partition key"),
			shapes.Optional("SequenceNumberForOrdering", sequenceNumber, "the sequence number of a record that this one must follow"),
			shapes.Optional("DryRun", boolean, "only validate the request; nothing is written"),
		),
		Errors:   putErrors,
		Resource: s.aboutStream,
		Handle:   s.observed("PutRecord", s.doPutRecord),
	}
}

func (s service) doPutRecord(ctx context.Context, r *awsapi.Request, u *Usage) (shape.Reply, error) {
	name, err := s.stream(r)
	if err != nil {
		return nil, err
	}
	u.Stream = name
	if err := s.chargeDryRun(r, name); err != nil {
		return nil, err
	}
	if !r.Has("PartitionKey") {
		if err := s.checkKeys(ctx, name, []string{"partitionKey"}); err != nil {
			return nil, err
		}
	}
	var hash stream.HashKey
	rec, err := record(r.Struct, placesOf(r.Struct), &hash)
	if err != nil {
		return nil, s.rejected(name, err)
	}
	if err := s.checkOrdering(ctx, name, r); err != nil {
		return nil, err
	}
	records := []broker.PutRecord{rec}
	if err := s.checkSize(ctx, name, records, func(int) string { return "data" }); err != nil {
		return nil, err
	}
	if r.Bool("DryRun") {
		return nil, s.dryRun(name)
	}
	results, err := s.put(ctx, r, name, records)
	if err != nil {
		return nil, err
	}
	u.stored(records, results)
	if results[0].Err != nil {
		return nil, results[0].Err
	}
	sealed := s.broker.Encrypts(name)
	prefix, _ := s.numbering(name)
	return func(o shape.Out) {
		o.Text("ShardId", stream.ShardName(results[0].Shard))
		o.Text("SequenceNumber", prefix+results[0].Sequence.String())
		encryption(o, sealed)
	}, nil
}

// numbering calls broker.Broker.Numbering, which the released interface Broker cannot have.
func (s service) numbering(name string) (prefix string, foreign bool) {
	if b, ok := s.broker.(interface{ Numbering(string) (string, bool) }); ok {
		return b.Numbering(name)
	}
	return "", false
}

func (s service) checkOrdering(ctx context.Context, name string, r *awsapi.Request) error {
	if !r.Has("SequenceNumberForOrdering") {
		return nil
	}
	err := s.checkStream(ctx, name, func(info broker.StreamInfo) error {
		if info.ScatterKeys {
			return awsapi.InvalidArgument("Stream has SERVICE_DEFINED PartitionKey enabled. SequenceNumberForOrdering must not be provided.")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, foreign := s.numbering(name); foreign { // any number may be the source's
		return nil
	}
	text := r.Text("SequenceNumberForOrdering")
	soon := time.Now().Add(time.Minute).Unix() // the arrival of the newest record may be a little ahead
	if seq, err := stream.ParseSequence(text); err == nil && seq.ArrivedSec <= soon {
		return nil
	}
	return awsapi.InvalidArgument(fmt.Sprintf("ExclusiveMinimumSequenceNumber %s used in PutRecord on stream %s under account %s is invalid.",
		text, s.plain(name), s.account(name)))
}
