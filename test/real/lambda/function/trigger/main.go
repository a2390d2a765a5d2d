// Command trigger is an ordinary Kinesis handler on aws-lambda-go, which test/real/triggers uploads.
package main

import (
	"context"
	"fmt"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-lambda-go/lambda"
)

func main() { lambda.Start(handle) }

func handle(_ context.Context, event events.KinesisEvent) (response events.KinesisEventResponse, _ error) {
	for _, record := range event.Records {
		r := record.Kinesis
		if string(r.Data) == "bad" {
			response.BatchItemFailures = []events.KinesisBatchItemFailure{{ItemIdentifier: r.SequenceNumber}}
			break
		}
		fmt.Println("processed", string(r.Data), r.PartitionKey, r.SequenceNumber, r.ApproximateArrivalTimestamp.Unix())
	}
	return response, nil
}
