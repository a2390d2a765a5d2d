package firehose

import (
	"context"
	"net/http"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// leaderless is a broker that cannot confirm its metadata.
type leaderless struct{ *fake }

func (leaderless) Latest(context.Context, string) (broker.StreamInfo, error) {
	return broker.StreamInfo{}, stream.Errorf(stream.CodeUnavailable, "no leader")
}

func TestUnconfirmedSourceIsAServerError(t *testing.T) {
	c := newClient(t)
	c.h = awsapi.New(awsapi.Config{Services: []awsapi.Service{Service(leaderless{c.f}, config)}})
	status, answer := c.send("CreateDeliveryStream", []byte(`{"DeliveryStreamName":"d","DeliveryStreamType":"KinesisStreamAsSource",
		"KinesisStreamSourceConfiguration":{"KinesisStreamARN":"arn:aws:kinesis:us-east-1:000000000000:stream/orders","RoleARN":"arn:aws:iam::000000000000:role/r"},
		"ExtendedS3DestinationConfiguration":{"BucketARN":"arn:aws:s3:::lake","RoleARN":"arn:aws:iam::000000000000:role/r"}}`))
	if status < http.StatusInternalServerError {
		t.Errorf("status %d, which SDKs do not retry: %v", status, answer)
	}
}
