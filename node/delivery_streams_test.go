package node_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// copied are records of one key. Between them the source has one that is too large for the destination.
var copied = []string{"one", "two", "three"}

// copyTo has a node deliver a stream to a destination, which is the beginning of a member of
// CreateDeliveryStream. It returns when all is delivered or set aside.
func copyTo(ctx context.Context, t *testing.T, to string) {
	all, err := directory.Open(t.TempDir())
	must(t, err)
	t.Cleanup(func() { _ = all.Close() })
	c := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Delivery.Local = true
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
	}).Client(t)
	must(t, c.CreateStream(ctx, "source", client.StreamSpec{MaxRecordKiB: 2048}))
	_, err = c.WaitActive(ctx, "source")
	must(t, err)
	must(t, c.CreateDeliveryTo(ctx, "copy", "source", `{`+to+`, "BufferingHints": {"SizeInMBs": 16, "IntervalInSeconds": 0},
		"S3Configuration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b"}}}`))
	await := func(what string, is func(client.DeliveryInfo) bool) {
		testenv.EventuallyNoError(t, what, func() error {
			d, err := c.DescribeDelivery(ctx, "copy")
			if err == nil && (d.Node == nil || !is(d)) {
				return fmt.Errorf("the status is %+v", d.Node)
			}
			return err
		})
	}
	await("delivery begins", func(d client.DeliveryInfo) bool { return d.Status == client.StatusActive })
	var records []client.Record
	for _, data := range slices.Insert(slices.Clone(copied), 1, strings.Repeat("x", 1<<20+1000)) {
		records = append(records, client.Record{PartitionKey: "key", Data: []byte(data)})
	}
	_, err = c.PutMany(ctx, "source", records)
	must(t, err)
	await("all is delivered", func(d client.DeliveryInfo) bool {
		if len(d.Node.Failures) > 1 {
			t.Fatalf("more than the large record is set aside: %+v", d.Node.Failures)
		}
		return len(d.Node.Failures) == 1 && d.Node.Records == uint64(len(copied))
	})
}

func TestDeliveryToAnotherCluster(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	other := testcluster.Start(t, broker.Config{})
	c := other.Client(t)
	must(t, c.CreateStream(ctx, "there", client.StreamSpec{}))
	_, err := c.WaitActive(ctx, "there")
	must(t, err)
	copyTo(ctx, t, fmt.Sprintf(`"StreamDestinationConfiguration": {"Endpoint": %q, "StreamName": "there"`, other.Addr()))
	var got []string
	for r, err := range c.ReadShard(ctx, "there", stream.ShardName(0), client.Horizon()) {
		must(t, err)
		if r.PartitionKey == "key" {
			got = append(got, string(r.Data))
		}
	}
	if !slices.Equal(slices.Compact(got), copied) {
		t.Errorf("arrived: %.100q", got)
	}
}

func TestDeliveryToAKinesisURLIsChecked(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Broker.Supports = 5
		cfg.Delivery.Buckets = func(string, string) (destination.Store, error) { return nil, nil }
	}).Client(t)
	for endpoint, want := range map[string]string{
		`"https://kinesis.test"`:             "requires format version 6",
		`"http://kinesis.test", "TLS": true`: "Use https://",
		`"https://ann:secret@kinesis.test"`:  "without a user name",
	} {
		err := c.CreateDeliveryTo(t.Context(), "back", "", `{"StreamDestinationConfiguration": {"StreamName": "s", "Endpoint": `+endpoint+`,
			"S3Configuration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b"}}}`)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", endpoint, err, want)
		}
	}
}

func TestDeliveryToKafka(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "there"))
	must(t, err)
	t.Cleanup(k.Close)
	copyTo(ctx, t, fmt.Sprintf(`"KafkaDestinationConfiguration": {"BootstrapServers": %q, "TopicName": "there", "CompressionType": "LZ4"`, k.ListenAddrs()[0]))
	c, err := kgo.NewClient(kgo.SeedBrokers(k.ListenAddrs()...), kgo.ConsumeTopics("there"))
	must(t, err)
	defer c.Close()
	var got []string
	for len(got) < len(copied) {
		fetched := c.PollFetches(ctx)
		must(t, fetched.Err())
		fetched.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Key)+" "+string(r.Value)) })
	}
	if !slices.Equal(got, []string{"key one", "key two", "key three"}) {
		t.Errorf("arrived: %.100q", got)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
