package node_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

const orders = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"

// newChannel delivers a stream to the bucket "lake" and what is no JSON to "letters".
func newChannel(name string) *kinesis.CreateChannelInput {
	return &kinesis.CreateChannelInput{
		ChannelName: &name, ServiceExecutionRoleARN: aws.String("arn:aws:iam::000000000000:role/any"),
		StreamConfigurationList: []types.ChannelStreamConfiguration{{
			StreamARN: aws.String(orders), RecordConfiguration: &types.RecordConfiguration{RecordFormatType: types.RecordFormatTypeJson},
		}},
		S3DestinationConfiguration: &types.S3DestinationConfiguration{
			StorageConfiguration: &types.S3StorageConfiguration{
				BucketARN: aws.String("arn:aws:s3:::lake"), ExpectedBucketOwner: aws.String("000000000000"), CompressionType: types.S3CompressionTypeGzip,
				OutputKeyTemplate: aws.String("!{stream-name}/!{yyyy}/!{channel-name}!{extension}"),
			},
			DeadLetterQueueS3Configuration: &types.DeadLetterQueueS3Configuration{
				BucketARN: aws.String("arn:aws:s3:::letters"), ExpectedBucketOwner: aws.String("000000000000"), ErrorOutputPrefix: aws.String("bad/"),
			},
		},
	}
}

// objects reads all files below a directory.
func objects(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil // there is no directory before the first object
		}
		name, err := filepath.Rel(dir, path)
		if err == nil {
			all[filepath.ToSlash(name)], err = os.ReadFile(path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// refusedAs checks the code of an error.
func refusedAs(t *testing.T, what string, err error, code string) {
	t.Helper()
	var said smithy.APIError
	if !errors.As(err, &said) || said.ErrorCode() != code {
		t.Errorf("%s: %v, want %s", what, err, code)
	}
}

// TestChannels has an SDK make a channel, put records, and find them in a directory.
func TestChannels(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		dir := t.TempDir()
		all, err := directory.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer all.Close()
		l := testnet.Listen(t)
		n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
			cfg.HTTP = l
			cfg.Delivery.Memory = 1 << 20 // so that there is an object before the least time has passed
			cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
		})
		c := kinesis.New(kinesis.Options{
			Region: "us-east-1", BaseEndpoint: aws.String("http://" + l.Addr().String()), Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
			HTTPClient: testenv.SDKClient{Client: testnet.HTTPClient(t)},
		})
		stream := &types.StreamModeDetails{StreamMode: types.StreamModeOnDemand}
		if _, err := c.CreateStream(ctx, &kinesis.CreateStreamInput{StreamName: aws.String("orders"), StreamModeDetails: stream}); err != nil {
			t.Fatal(err)
		}
		if err := kinesis.NewStreamExistsWaiter(c, func(o *kinesis.StreamExistsWaiterOptions) { o.MinDelay = 50 * time.Millisecond }).
			Wait(ctx, &kinesis.DescribeStreamInput{StreamName: aws.String("orders")}, time.Minute); err != nil {
			t.Fatal(err)
		}
		put := func(data string) {
			t.Helper()
			if _, err := c.PutRecord(ctx, &kinesis.PutRecordInput{StreamName: aws.String("orders"), PartitionKey: aws.String("k"), Data: []byte(data)}); err != nil {
				t.Fatal(err)
			}
		}
		put(`"too early"`)
		waitPastArrivals(ctx, t, n, "orders") // a channel starts at the millisecond in which it becomes ACTIVE

		made, err := c.CreateChannel(ctx, newChannel("archive"))
		if err != nil {
			t.Fatal(err)
		}
		arn := made.ChannelDescription.ChannelARN
		if made.ChannelDescription.ChannelStatus != types.ChannelStatusCreating {
			t.Errorf("the new channel is %s", made.ChannelDescription.ChannelStatus)
		}
		if err := kinesis.NewChannelActiveWaiter(c, func(o *kinesis.ChannelActiveWaiterOptions) { o.MinDelay = 50 * time.Millisecond }).
			Wait(ctx, &kinesis.DescribeChannelInput{ChannelARN: arn}, time.Minute); err != nil {
			t.Fatal(err)
		}
		_, err = c.CreateChannel(ctx, newChannel("second"))
		refusedAs(t, "a second channel to a bucket", err, "LimitExceededException")
		_, err = c.DeleteStream(ctx, &kinesis.DeleteStreamInput{StreamName: aws.String("orders"), EnforceConsumerDeletion: aws.Bool(true)})
		refusedAs(t, "delete a stream that has a channel", err, "ResourceInUseException")
		if s, err := c.DescribeStreamSummary(ctx, &kinesis.DescribeStreamSummaryInput{StreamName: aws.String("orders")}); err != nil || *s.StreamDescriptionSummary.ChannelCount != 1 {
			t.Errorf("the stream with a channel: %+v, %v", s, err)
		}
		if others, err := n.Client(t).Deliveries(ctx); err != nil || len(others) != 0 {
			t.Errorf("the channel is among the delivery streams: %v, %v", others, err)
		}

		put("no JSON")
		for i := range 20 {
			put(fmt.Sprintf(`{"n":%d,"filler":%q}`, i, strings.Repeat("x", 20<<10)))
		}
		testenv.Eventually(t, "an object is delivered", func() bool { return len(objects(t, filepath.Join(dir, "lake"))) > 0 })
		checkLake(t, objects(t, filepath.Join(dir, "lake")))
		checkLetters(t, objects(t, filepath.Join(dir, "letters")))

		changed, err := c.UpdateChannel(ctx, &kinesis.UpdateChannelInput{
			ChannelARN: arn, S3DestinationConfiguration: &types.S3DestinationUpdateInput{DataFreshnessInSeconds: aws.Int32(900)},
		})
		if err != nil || changed.ChannelDescription.ChannelStatus != types.ChannelStatusUpdating || *changed.ChannelDescription.S3DestinationConfiguration.DataFreshnessInSeconds != 900 {
			t.Errorf("update: %+v, %v", changed, err)
		}
		if _, err := c.DeleteChannel(ctx, &kinesis.DeleteChannelInput{ChannelARN: arn}); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the channel is deleted", func() bool {
			list, err := c.ListChannels(ctx, &kinesis.ListChannelsInput{})
			if err != nil {
				t.Fatal(err)
			}
			return len(list.ChannelSummaries) == 0
		})
		if _, err := c.DeleteStream(ctx, &kinesis.DeleteStreamInput{StreamName: aws.String("orders")}); err != nil {
			t.Error(err)
		}
	})
}

// checkLake checks that the first records are there, each once. Some wait for their time.
func checkLake(t *testing.T, delivered map[string][]byte) {
	t.Helper()
	times := map[int]int{}
	for name, packed := range delivered {
		if !regexp.MustCompile(`^orders/20\d\d/archive-[0-9a-f-]{36}\.gz$`).MatchString(name) {
			t.Errorf("there is an object %s", name)
		}
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			t.Fatal(err)
		}
		for records := json.NewDecoder(r); ; {
			var record struct{ N int }
			err := records.Decode(&record)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			times[record.N]++
		}
	}
	for n := range len(times) {
		if times[n] != 1 {
			t.Errorf("record %d is there %d times", n, times[n])
		}
	}
}

func checkLetters(t *testing.T, letters map[string][]byte) {
	t.Helper()
	if len(letters) != 1 {
		t.Errorf("there are %d objects of dead letters", len(letters))
	}
	for name, content := range letters {
		var letter struct {
			RawData                                                     []byte
			StreamARN, ShardID, SequenceNumber, ErrorCode, ErrorMessage string
		}
		if err := json.Unmarshal(content, &letter); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(name, "bad/") || string(letter.RawData) != "no JSON" || letter.StreamARN != orders ||
			!strings.HasPrefix(letter.ShardID, "shardId-") || len(letter.SequenceNumber) != 56 || letter.ErrorCode == "" || letter.ErrorMessage == "" {
			t.Errorf("%s: %s", name, content)
		}
	}
}

// waitPastArrivals returns when the clock has passed the arrival time of every record of a stream.
func waitPastArrivals(ctx context.Context, t *testing.T, n *testcluster.Node, name string) {
	t.Helper()
	c := n.Client(t)
	shards, err := c.ListShards(ctx, name, client.ShardFilter{})
	if err != nil {
		t.Fatal(err)
	}
	var latest time.Time
	for _, shard := range shards {
		for r, err := range c.ReadShard(ctx, name, shard.ID, client.Horizon()) {
			if err != nil {
				t.Fatal(err)
			}
			if r.Arrived().After(latest) {
				latest = r.Arrived()
			}
		}
	}
	if latest.IsZero() {
		t.Fatalf("stream %s has no records", name)
	}
	time.Sleep(time.Until(latest.Add(2 * time.Millisecond))) // both clocks are rounded to milliseconds
}
