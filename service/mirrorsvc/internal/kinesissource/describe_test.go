package kinesissource

import (
	"math"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

func TestDescribe(t *testing.T) {
	simulate(t, func(t *testing.T, f *fake) {
		start, end, child := stream.StartingSequence(100, 0).String(), stream.EndingSequence(100, 200, 0).String(), stream.StartingSequence(201, 1).String()
		f.summary = input{"EncryptionType": "KMS", "KeyId": "alias/k", "MaxRecordSizeInKiB": 2048, "StreamModeDetails": input{"StreamMode": "ON_DEMAND"}}
		f.replies = map[string]string{
			"ListShards":          shardList(shardJSON(1, 0, child, ""), shardJSON(0, -1, start, end)),
			"ListTagsForStream":   `{"Tags":[{"Key":"team","Value":"a"}]}`,
			"GetResourcePolicy":   `{"Policy":"text"}`,
			"ListStreamConsumers": `{"Consumers":[{"ConsumerName":"mirror"},{"ConsumerName":"billing"}]}`,
		}
		got, err := f.source(Config{Consumer: "mirror"}).Describe(t.Context(), "orders")
		all := stream.EvenRanges(1)[0]
		want := mirror.Stream{
			Name: "orders", Identity: "arn:orders@946684800000", CreatedMs: 946684800000, RetentionHours: 24, OnDemand: true, MaxRecordKiB: 2048,
			Tags: map[string]string{"team": "a"}, Policy: "text", Consumers: []string{"billing"}, KeyID: "alias/k",
			Shards: []mirror.Shard{
				{Range: all, Parent: -1, Adjacent: -1, Closed: true, StartNumber: start, EndNumber: end},
				{Index: 1, Range: all, Adjacent: -1, OpenedMs: 200_000, StartNumber: child},
			},
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v\nwant %+v", got, err, want)
		}
	})
}

func TestBadDescriptionsAreRejected(t *testing.T) {
	for _, c := range []struct {
		operation, reply, text string
		code                   stream.Code
	}{
		{"DescribeStreamSummary", failure("ResourceNotFound"), "no stream orders in region eu-west-1", stream.CodeNotFound},
		{"DescribeStreamSummary", "{}", "without a valid ARN", stream.CodeUnavailable},
		{"ListTagsForStream", failure("AccessDenied"), "ListTagsForStream", stream.CodeAccessDenied},
		{"ListTagsForStream", `{"HasMoreTags":true}`, "does not end", stream.CodeUnavailable},
		{"ListShards", shardList(), "do not cover", stream.CodeUnavailable},
		{"ListShards", shardList(shardJSON(0, -1, "0", ""), shardJSON(1, -1, "0", "")), "do not cover", stream.CodeUnavailable},
		{"ListShards", shardList(shardJSON(0, 0, "0", "")), "invalid ID, parent", stream.CodeInvalidArgument},
		{"ListShards", shardList(shardJSON(0, -1, "1", "9"), shardJSON(1, 0, "0", "")), "moto", stream.CodeInvalidArgument},
	} {
		simulate(t, func(t *testing.T, f *fake) {
			f.replies[c.operation] = c.reply
			_, err := f.source(Config{}).Describe(t.Context(), "orders")
			expectError(t, err, c.code, c.text)
		})
	}
}

func TestBadConfigIsRejected(t *testing.T) {
	for text, cfg := range map[string]Config{
		"valid URL":  {Endpoint: "https://user:password@kinesis.test", Region: "r"},
		"region":     {Endpoint: "https://kinesis.test"},
		"read share": {Endpoint: "https://kinesis.test", Region: "r", Share: math.NaN()},
	} {
		_, err := New(cfg)
		expectError(t, err, stream.CodeInvalidArgument, text)
	}
}
