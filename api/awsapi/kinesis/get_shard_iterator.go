package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

// iteratorTypes are the ways to name a place in a shard, in the order in which the
// service's messages list them.
var iteratorTypes = []broker.FromKind{
	broker.AfterSequence, broker.Latest, broker.AtTimestamp, broker.AtSequence, broker.TrimHorizon,
}

func iteratorType() *shape.Shape {
	s := shapes.Enum()
	for _, k := range iteratorTypes {
		s.Enum = append(s.Enum, k.String())
	}
	return s
}

// readErrors are the errors of reading.
var readErrors = []string{
	awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeThroughputExceeded, awsapi.CodeInternalFailure, awsapi.CodeDryRun,
}

func (s service) getShardIterator() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetShardIterator",
		Doc:  "Returns an iterator for a position in a shard, for use with GetRecords. It is valid for five minutes and can be reused.",
		Input: addressed("GetShardIteratorInput",
			shapes.Required("ShardId", shardID, "the shard, open or closed"),
			shapes.Required("ShardIteratorType", iteratorType(), "how the position is specified"),
			shapes.Optional("StartingSequenceNumber", sequenceNumber, "for AT_SEQUENCE_NUMBER and AFTER_SEQUENCE_NUMBER"),
			shapes.Optional("Timestamp", timestamp, "for AT_TIMESTAMP"),
			shapes.Optional("DryRun", boolean, "only validate the request"),
		),
		Errors:   readErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			if err := s.chargeDryRun(r, name); err != nil {
				return nil, err
			}
			from := place(r.Struct, "ShardIteratorType", "StartingSequenceNumber")
			token, err := s.broker.Iterator(ctx, name, r.Text("ShardId"), from)
			if err != nil {
				return nil, err
			}
			if r.Bool("DryRun") {
				return nil, awsapi.DryRun()
			}
			return func(o shape.Out) { o.Text("ShardIterator", token) }, nil
		}),
	}
}

// place is where a reader begins, as the members of these names say.
func place(in shape.Struct, kind, sequence string) broker.From {
	from := broker.From{Sequence: in.Text(sequence), TimestampMs: in.Int("Timestamp", 0), NoTimestamp: !in.Has("Timestamp")}
	for _, k := range iteratorTypes {
		if k.String() == in.Text(kind) {
			from.Kind = k
		}
	}
	return from
}
