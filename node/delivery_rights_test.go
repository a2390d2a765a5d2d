package node_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// rightsNode is a node with --auth strict that delivers to a directory.
type rightsNode struct {
	*testcluster.Node

	t    *testing.T
	ctx  context.Context
	http string
}

// rightsUser calls a rightsNode with one key, over gRPC and over the AWS protocol.
type rightsUser struct {
	*client.Client

	node *rightsNode
	key  client.NewKey
}

func startRightsNode(t *testing.T) *rightsNode {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	objects, err := directory.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = objects.Close() })
	l := testnet.Listen(t)
	return &rightsNode{t: t, ctx: ctx, http: "http://" + l.Addr().String(), Node: testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Auth, cfg.HTTP = auth.Strict, l
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(objects, bucket), nil }
	})}
}

func (n *rightsNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *rightsNode) denied(err error, action string) {
	n.t.Helper()
	if err == nil || !strings.Contains(err.Error(), "not authorized to perform: "+action) {
		n.t.Errorf("got %v, want a denial of %s", err, action)
	}
}

func (n *rightsNode) user(actions ...string) rightsUser {
	n.t.Helper()
	policy := `{"Statement": {"Effect": "Allow", "Action": ["` + strings.Join(actions, `", "`) + `"], "Resource": "*"}}`
	k, err := n.Client(n.t).CreateKey(n.ctx, client.KeySpec{Policies: []string{policy}})
	n.must(err)
	return rightsUser{n.Client(n.t, client.WithKey(k.ID, k.Secret, "")), n, k}
}

// await returns the description of a delivery stream once it is ACTIVE and its status satisfies is.
func (u rightsUser) await(name string, is func(*client.DeliveryNode) bool) (d client.DeliveryInfo) {
	u.node.t.Helper()
	testenv.Eventually(u.node.t, "the status of "+name, func() bool {
		var err error
		d, err = u.DescribeDelivery(u.node.ctx, name)
		return err == nil && d.Node != nil && is(d.Node)
	})
	return d
}

func anyStatus(*client.DeliveryNode) bool { return true }

// call makes a call of the AWS protocol.
func (u rightsUser) call(service, operation, body string) error {
	r, err := http.NewRequestWithContext(u.node.ctx, http.MethodPost, u.node.http, strings.NewReader(body))
	u.node.must(err)
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", map[string]string{"firehose": "Firehose_20150804.", "kinesis": "Kinesis_20131202."}[service]+operation)
	sum := sha256.Sum256([]byte(body))
	key := aws.Credentials{AccessKeyID: u.key.ID, SecretAccessKey: u.key.Secret}
	u.node.must(v4.NewSigner().SignHTTP(u.node.ctx, key, r, hex.EncodeToString(sum[:]), service, "us-east-1", time.Now()))
	r.Close = true
	resp, err := testnet.HTTPClient(u.node.t).Do(r)
	u.node.must(err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, b)
	}
	return err
}

// rightsUpdates are the ways to move a delivery stream to another bucket.
var rightsUpdates = map[string]func(u rightsUser, name string, version int) error{
	"AWS": func(u rightsUser, name string, version int) error {
		return u.call("firehose", "UpdateDestination", fmt.Sprintf(`{"DeliveryStreamName": %q, "CurrentDeliveryStreamVersionId": "%d",
			"DestinationId": "destinationId-000000000001", "S3DestinationUpdate": {"BucketARN": "arn:aws:s3:::mine"}}`, name, version))
	},
	"gRPC with a document": func(u rightsUser, name string, version int) error {
		return u.UpdateDeliveryTo(u.node.ctx, name, version, `{"ExtendedS3DestinationUpdate": {"BucketARN": "arn:aws:s3:::mine"}}`)
	},
	"gRPC with a bucket": func(u rightsUser, name string, version int) error {
		return u.UpdateDelivery(u.node.ctx, name, version, client.Bucket{Name: "mine", BufferMiB: 64})
	},
}

// convertingTo is a destination that converts records by the table db.t at once.
const convertingTo = `{"ExtendedS3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b",
	"BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 0}, "DataFormatConversionConfiguration": {
	"SchemaConfiguration": {"DatabaseName": "db", "TableName": "t"}, "OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}}}}`

func TestDeliveryNeedsTheRightToRead(t *testing.T) {
	t.Parallel()
	n := startRightsNode(t)
	owner, narrow, reader, monitor := n.user("*"), n.user("firehose:*"), n.user("firehose:*", "kinesis:GetRecords"), n.user("firehose:Describe*")
	testcluster.Create(t, owner.Client, "s", 1)
	_, err := owner.PutSchema(n.ctx, client.Schema{Database: "db", Table: "t", Columns: []client.Column{{Name: "id", Type: "int"}}})
	n.must(err)
	n.must(owner.CreateDeliveryTo(n.ctx, "sourced", "s", convertingTo))
	n.must(owner.CreateDeliveryTo(n.ctx, "direct", "", convertingTo))
	owner.await("sourced", anyStatus)
	owner.await("direct", anyStatus)

	record := []byte(`{"id": "private"}`)
	_, err = owner.Put(n.ctx, "s", client.Record{PartitionKey: "k", Data: record})
	n.must(err)
	_, err = owner.PutDelivery(n.ctx, "direct", [][]byte{record})
	n.must(err)
	for _, c := range []struct {
		user rightsUser
		name string
		sees bool
	}{{reader, "sourced", true}, {narrow, "sourced", false}, {narrow, "direct", true}, {monitor, "direct", false}} {
		status := c.user.await(c.name, func(s *client.DeliveryNode) bool { return len(s.Failures) > 0 }).Node
		f := status.Failures[0]
		if text := status.LastError + f.Message + string(f.Data); strings.Contains(text, "private") != c.sees || f.Code == "" {
			t.Errorf("%s: the status has code %q and %q; may see records: %v", c.name, f.Code, text, c.sees)
		}
	}

	_, err = narrow.RetryDelivery(n.ctx, "sourced", client.FailedRecords{})
	n.denied(err, "kinesis:GetRecords")
	_, err = reader.RetryDelivery(n.ctx, "sourced", client.FailedRecords{})
	n.must(err)

	version := 1
	for _, update := range rightsUpdates {
		n.denied(update(narrow, "sourced", version), "kinesis:GetRecords")
		n.denied(update(reader, "sourced", version), "glue:GetTable")
		n.denied(update(narrow, "direct", 1), "glue:GetTable")
		n.must(update(n.user("firehose:UpdateDestination", "kinesis:GetRecords", "glue:GetTable"), "sourced", version))
		version++
	}
}

func TestUpdateChannelNeedsTheRightToRead(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startRightsNode(t)
		owner := n.user("*")
		n.must(owner.call("kinesis", "CreateStream", `{"StreamName": "s", "StreamModeDetails": {"StreamMode": "ON_DEMAND"}}`))
		testenv.Eventually(t, "the stream", func() bool {
			s, err := n.Broker().Lookup("s")
			return err == nil && s.Status == broker.StatusActive
		})
		n.must(owner.call("kinesis", "CreateChannel", `{"ChannelName": "c", "ServiceExecutionRoleARN": "arn:aws:iam::000000000000:role/r",
		"StreamConfigurationList": [{"StreamARN": "arn:aws:kinesis:us-east-1:000000000000:stream/s", "RecordConfiguration": {"RecordFormatType": "JSON"}}],
		"S3DestinationConfiguration": {"StorageConfiguration": {"BucketARN": "arn:aws:s3:::lake", "ExpectedBucketOwner": "000000000000", "CompressionType": "NONE"}}}`))
		testenv.Eventually(t, "the channel", func() bool {
			active, _ := n.Broker().ActiveDeliveries()
			return len(active) == 1
		})
		const update = `{"ChannelARN": "arn:aws:kinesis:us-east-1:000000000000:channel/c", "S3DestinationConfiguration": {"DataFreshnessInSeconds": 600}}`
		n.denied(n.user("kinesis:UpdateChannel").call("kinesis", "UpdateChannel", update), "kinesis:GetRecords")
		n.must(n.user("kinesis:UpdateChannel", "kinesis:GetRecords").call("kinesis", "UpdateChannel", update))
	})
}

func TestRecreatedSourceWaitsForAnUpdate(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startRightsNode(t)
		owner := n.user("*")
		testcluster.Create(t, owner.Client, "s", 1)
		n.must(owner.CreateDelivery(n.ctx, "grpc", "s", client.Bucket{Name: "b", BufferMiB: 1}))
		n.must(owner.call("firehose", "CreateDeliveryStream", `{"DeliveryStreamName": "aws", "DeliveryStreamType": "KinesisStreamAsSource",
		"KinesisStreamSourceConfiguration": {"KinesisStreamARN": "arn:aws:kinesis:us-east-1:000000000000:stream/s", "RoleARN": "arn:aws:iam::000000000000:role/r"},
		"S3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}}}`))
		// A definition without Source.CreatedMs, as existing data directories have them, follows the name.
		unpinned, err := (&definition.Definition{S3: &definition.S3{Bucket: "b", BufferMiB: 1, Compression: pack.None}}).Encode()
		n.must(err)
		n.must(n.Broker().CreateDelivery(n.ctx, broker.DeliverySpec{Name: "unpinned", Source: "s", Definition: unpinned}))
		for _, name := range []string{"grpc", "aws", "unpinned"} {
			owner.await(name, anyStatus)
		}

		time.Sleep(time.Millisecond) // sources are told apart by their creation times
		n.must(owner.DeleteStream(n.ctx, "s"))
		testenv.Eventually(t, "the deletion", func() bool {
			_, err := n.Broker().Lookup("s")
			return stream.CodeOf(err) == stream.CodeNotFound
		})
		testcluster.Create(t, owner.Client, "s", 1)
		_, err = owner.Put(n.ctx, "s", client.Record{PartitionKey: "k", Data: []byte("private")})
		n.must(err)

		delivered := func(s *client.DeliveryNode) bool { return s.Records == 1 }
		for name, update := range map[string]string{"grpc": "gRPC with a document", "aws": "AWS"} {
			d := owner.await(name, func(s *client.DeliveryNode) bool {
				return delivered(s) || strings.Contains(s.LastError, "created again")
			})
			if delivered(d.Node) {
				t.Fatalf("%s delivered the new stream without an update", name)
			}
			n.must(rightsUpdates[update](owner, name, 1))
		}
		for _, name := range []string{"grpc", "aws", "unpinned"} {
			owner.await(name, delivered)
		}
	})
}
