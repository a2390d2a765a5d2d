// Command function is a Firehose transformation built on aws-lambda-go. It replaces each record
// with a line of JSON that shows what the library decoded. It has its own module to keep the
// library out of Runnel's dependencies.
package main

import (
	"context"
	"encoding/json"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-lambda-go/lambdacontext"
)

func main() { lambda.Start(describe) }

func describe(ctx context.Context, e events.KinesisFirehoseEvent) (out events.KinesisFirehoseResponse, err error) {
	call, _ := lambdacontext.FromContext(ctx)
	for _, r := range e.Records {
		source := r.KinesisFirehoseRecordMetadata
		line, err := json.Marshal(map[string]any{
			"Data": string(r.Data), "Function": call.InvokedFunctionArn, "Region": e.Region, "Delivery": e.DeliveryStreamArn,
			"Source": e.SourceKinesisStreamArn, "Shard": source.ShardID, "Key": source.PartitionKey, "Sequence": source.SequenceNumber,
			"Sub": source.SubsequenceNumber, "ArrivedMs": r.ApproximateArrivalTimestamp.UnixMilli(),
		})
		if err != nil {
			return out, err
		}
		result := events.KinesisFirehoseTransformedStateOk
		switch string(r.Data) {
		case "drop":
			result = events.KinesisFirehoseTransformedStateDropped
		case "fail":
			result = events.KinesisFirehoseTransformedStateProcessingFailed
		}
		out.Records = append(out.Records, events.KinesisFirehoseResponseRecord{RecordID: r.RecordID, Result: result, Data: append(line, '\n')})
	}
	return out, nil
}
