package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// refused is a destination that nobody serves.
const refused = `{"HttpEndpointDestinationConfiguration": {
	"EndpointConfiguration": {"Url": "http://127.0.0.1:1/nobody"},
	"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 1}, "RetryOptions": {"DurationInSeconds": 0},
	"S3Configuration": {"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::lake", "Prefix": "refused/"}
}}`

var anybody = aws.Credentials{AccessKeyID: "any", SecretAccessKey: "any"}

// work has a node do all that the dashboards show, until the test ends.
func work(t *testing.T, node processes.Addresses) {
	endpoint, random := "http://"+node.HTTP, testenv.Rand(t)
	api := kinesis.New(kinesis.Options{
		BaseEndpoint: &endpoint, Region: "us-east-1", Credentials: credentials.StaticCredentialsProvider{Value: anybody},
	}, func(o *kinesis.Options) { o.HTTPClient = testenv.SDKClient{Client: o.HTTPClient} })
	if err := atOnce(t.Context(), api); err != nil {
		t.Fatal(err)
	}
	all, ctx := errgroup.WithContext(context.Background())
	ctx, cancel := context.WithCancel(ctx)
	t.Cleanup(func() {
		cancel()
		if err := all.Wait(); err != nil {
			t.Error(err)
		}
	})
	for _, again := range []func(context.Context) error{
		func(ctx context.Context) error { return putAndRead(ctx, api, strconv.Itoa(random.Int())) },
		func(ctx context.Context) error { return putIntoDelivery(ctx, endpoint) },
		func(ctx context.Context) error { return captureTable(ctx, endpoint) },
	} {
		all.Go(func() error {
			for ; ctx.Err() == nil; time.Sleep(300 * time.Millisecond) {
				if err := again(ctx); err != nil && ctx.Err() == nil {
					return fmt.Errorf("a call failed: %w", err)
				}
			}
			return nil
		})
	}
	for _, reader := range []func(context.Context) error{
		func(ctx context.Context) error { return consume(ctx, node.GRPC) },
		func(ctx context.Context) error { return subscribe(ctx, api) },
	} {
		all.Go(func() error {
			if err := reader(ctx); err != nil && ctx.Err() == nil {
				return fmt.Errorf("a reader failed: %w", err)
			}
			return nil
		})
	}
}

var orders = aws.String("orders")

// atOnce switches the metrics of shards on, and puts records together.
func atOnce(ctx context.Context, c *kinesis.Client) error {
	monitored := &kinesis.EnableEnhancedMonitoringInput{StreamName: orders, ShardLevelMetrics: []types.MetricsName{types.MetricsNameAll}}
	if _, err := c.EnableEnhancedMonitoring(ctx, monitored); err != nil {
		return err
	}
	_, err := c.PutRecords(ctx, &kinesis.PutRecordsInput{StreamName: orders, Records: []types.PutRecordsRequestEntry{{PartitionKey: orders, Data: []byte("first")}}})
	return err
}

// putAndRead also makes a call that fails.
func putAndRead(ctx context.Context, c *kinesis.Client, key string) error {
	if _, err := c.PutRecord(ctx, &kinesis.PutRecordInput{StreamName: orders, PartitionKey: &key, Data: make([]byte, 1000)}); err != nil {
		return err
	}
	at, err := c.GetShardIterator(ctx, &kinesis.GetShardIteratorInput{
		StreamName: orders, ShardId: aws.String("shardId-000000000000"), ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
	})
	if err != nil {
		return err
	}
	if _, err := c.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: at.ShardIterator, Limit: aws.Int32(10)}); err != nil {
		return err
	}
	var missing *types.ResourceNotFoundException
	if _, err := c.DescribeStreamSummary(ctx, &kinesis.DescribeStreamSummaryInput{StreamName: aws.String("missing")}); !errors.As(err, &missing) {
		return fmt.Errorf("a stream that is not there: %w", err)
	}
	return nil
}

// putIntoDelivery calls PutRecord of Firehose.
func putIntoDelivery(ctx context.Context, endpoint string) error {
	return post(ctx, endpoint, "firehose", "1.1", "Firehose_20150804.PutRecord", `{"DeliveryStreamName": "clicks", "Record": {"Data": "Y2xpY2sK"}}`)
}

// captureTable creates a table that sends its changes to a stream. Repeating it changes nothing.
func captureTable(ctx context.Context, endpoint string) error {
	return errors.Join(
		post(ctx, endpoint, "dynamodb", "1.0", "DynamoDB_20120810.CreateTable", `{"TableName": "carts", "BillingMode": "PAY_PER_REQUEST",
			"KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}`),
		post(ctx, endpoint, "dynamodb", "1.0", "DynamoDB_20120810.EnableKinesisStreamingDestination",
			`{"TableName": "carts", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/orders"}`),
	)
}

// post sends a signed JSON request. It ignores the status, because rejected requests are counted too.
func post(ctx context.Context, endpoint, service, jsonVersion, target, body string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/x-amz-json-"+jsonVersion)
	r.Header.Set("X-Amz-Target", target)
	sum := sha256.Sum256([]byte(body))
	if err := v4.NewSigner().SignHTTP(ctx, anybody, r, hex.EncodeToString(sum[:]), service, "us-east-1", time.Now()); err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// consume is the member of a consumer group.
func consume(ctx context.Context, endpoint string) error {
	c, err := client.New(endpoint)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	billing, err := consumer.New(c, *orders, "billing")
	if err != nil {
		return err
	}
	return billing.Run(ctx, func(context.Context, consumer.Record) error { return nil })
}

// subscribe is a registered consumer.
func subscribe(ctx context.Context, c *kinesis.Client) error {
	stream, err := c.DescribeStreamSummary(ctx, &kinesis.DescribeStreamSummaryInput{StreamName: orders})
	if err != nil {
		return err
	}
	registered, err := c.RegisterStreamConsumer(ctx, &kinesis.RegisterStreamConsumerInput{
		StreamARN: stream.StreamDescriptionSummary.StreamARN, ConsumerName: aws.String("reports"),
	})
	if err != nil {
		return err
	}
	out, err := c.SubscribeToShard(ctx, &kinesis.SubscribeToShardInput{
		ConsumerARN: registered.Consumer.ConsumerARN, ShardId: aws.String("shardId-000000000000"),
		StartingPosition: &types.StartingPosition{Type: types.ShardIteratorTypeTrimHorizon},
	})
	if err != nil {
		return err
	}
	events := out.GetStream()
	defer func() { _ = events.Close() }()
	for range events.Events() { // it ends after five minutes
	}
	return events.Err()
}
