package kinesissource

import (
	"math"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

func TestDescribe(t *testing.T) {
	simulate(t, func(t *testing.T, f *model) {
		start, end, child := "70", "90", "20"
		f.summarize(input{"EncryptionType": "KMS", "KeyId": "alias/k", "MaxRecordSizeInKiB": 2048, "StreamModeDetails": input{"StreamMode": "ON_DEMAND"}, "ConsumerCount": 2})
		f.Reply("ListShards", shardList(shardJSON(1, 0, child, ""), shardJSON(0, -1, start, end)))
		f.Reply("ListTagsForStream", `{"Tags":[{"Key":"team","Value":"a"}]}`)
		f.Reply("GetResourcePolicy", `{"Policy":"text"}`)
		f.Reply("ListStreamConsumers", `{"Consumers":[{"ConsumerName":"mirror"},{"ConsumerName":"billing"}]}`)
		got, err := f.source(Config{Consumer: "mirror"}).Describe(t.Context(), "orders")
		all := stream.EvenRanges(1)[0]
		want := mirror.Stream{
			Name: "orders", Identity: f.ARN() + "@946684800000", CreatedMs: 946684800000, RetentionHours: 24, OnDemand: true, MaxRecordKiB: 2048,
			Tags: map[string]string{"team": "a"}, Policy: "text", Consumers: []string{"billing"}, KeyID: "alias/k",
			Shards: []mirror.Shard{
				{Range: all, Parent: -1, Adjacent: -1, Closed: true, StartNumber: start, EndNumber: end},
				{Index: 1, Range: all, Adjacent: -1, StartNumber: child},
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
		{"ListShards", shardList(shardJSON(0, -1, "10", ""), shardJSON(1, -1, "10", "")), "do not cover", stream.CodeUnavailable},
		{"ListShards", shardList(shardJSON(0, 0, "0", "")), "invalid ID, parent", stream.CodeInvalidArgument},
		{"ListShards", shardList(shardJSON(0, -1, "10", ""), shardJSON(1, 0, "10", "")), "still open", stream.CodeUnavailable},
	} {
		simulate(t, func(t *testing.T, f *model) {
			f.Reply(c.operation, c.reply)
			_, err := f.source(Config{}).Describe(t.Context(), "orders")
			expectError(t, err, c.code, c.text)
		})
	}
}

func TestOpeningTimeNeedsTwoNumbersThatAgree(t *testing.T) {
	// A split at AWS, from "Kinesis Shard Splitting & Merging by Example".
	const end, start = "49548859072981407141756144980517230543978492779512725506", "49548859213219643322715968606065803827347328807764754450"
	const later = "49548859483727682580892427312894066474572005964670566450"
	_, closedSec := mirror.NumberTimes(end)
	for _, c := range []struct {
		end, start        string
		createdMs, wantMs int64
	}{{end, start, 1, closedSec * 1000}, {end, later, 1, 0}, {end, "7", 1, 0}, {"7", start, 1, 0}, {end, start, (closedSec + 1) * 1000, 0}} {
		listed := []mirror.Shard{{Parent: -1, EndNumber: c.end}, {Index: 1, Adjacent: -1, StartNumber: c.start}}
		if got := openedMs(listed, &listed[1], c.createdMs); got != c.wantMs || closedSec == 0 {
			t.Errorf("%+v: got %d", c, got)
		}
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
