package nodetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/kinesis"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// The tests of this file run on a whole node, over HTTP: they hold what clients trip over.

type object = map[string]any

// caller is a client that knows nothing but JSON.
type caller struct {
	t      *testing.T
	url    string
	broker *broker.Broker

	account, region string
}

func startNode(t *testing.T, change ...func(*node.Config)) *caller {
	t.Helper()
	node := testcluster.Start(t, broker.Config{}, change...)
	server := httptest.NewServer(awsapi.New(awsapi.Config{Services: []awsapi.Service{kinesis.Service(node.Broker(), kinesis.Config{})}}))
	t.Cleanup(server.Close)
	return &caller{t: t, url: server.URL, broker: node.Broker(), account: "000000000000", region: "us-east-1"}
}

// post sends a request.
func (c *caller) post(operation string, input object) *http.Response {
	c.t.Helper()
	body, err := json.Marshal(input)
	if err != nil {
		c.t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", "Kinesis_20131202."+operation)
	r.Header.Set("X-Amz-Date", "20261104T000000Z")
	r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/20261104/%s/kinesis/aws4_request, SignedHeaders=host, Signature=0", c.account, c.region))
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	return res
}

// try makes a call. code is that of the error, "" if there is none.
func (c *caller) try(operation string, input object) (answer object, code string) {
	c.t.Helper()
	res := c.post(operation, input)
	defer res.Body.Close()
	if res.ContentLength == 0 {
		return nil, ""
	}
	d := json.NewDecoder(res.Body)
	d.UseNumber()
	if err := d.Decode(&answer); err != nil {
		c.t.Fatal(err)
	}
	code, _ = answer["__type"].(string)
	return answer, code
}

func (c *caller) do(operation string, input object) object {
	c.t.Helper()
	answer, code := c.try(operation, input)
	if code != "" {
		c.t.Fatalf("%s %v: %v", operation, input, answer)
	}
	return answer
}

// refused makes a call that must end with an error.
func (c *caller) refused(code, operation string, input object) {
	c.t.Helper()
	if answer, got := c.try(operation, input); got != code {
		c.t.Errorf("%s %v: %v, want %s", operation, input, answer, code)
	}
}

// create makes a stream and waits until it is ACTIVE. It returns its ARN.
func (c *caller) create(name string, more object) string {
	c.t.Helper()
	input := object{"StreamName": name}
	for k, v := range more {
		input[k] = v
	}
	c.do("CreateStream", input)
	return c.settled(object{"StreamName": name})
}

// settled waits until a stream is ACTIVE.
func (c *caller) settled(stream object) string {
	c.t.Helper()
	for {
		summary := c.do("DescribeStreamSummary", stream)["StreamDescriptionSummary"].(object)
		if summary["StreamStatus"] == "ACTIVE" {
			return summary["StreamARN"].(string)
		}
		c.pause()
	}
}

// pause lets the node get on with what it is waited for.
func (c *caller) pause() {
	c.t.Helper()
	select {
	case <-time.After(2 * time.Millisecond):
	case <-c.t.Context().Done():
		c.t.Fatal("it never came")
	}
}

func (c *caller) iterator(stream, shard string, more object) string {
	c.t.Helper()
	input := object{"StreamName": stream, "ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
	for k, v := range more {
		input[k] = v
	}
	return c.do("GetShardIterator", input)["ShardIterator"].(string)
}

const (
	shard0 = "shardId-000000000000"
	shard1 = "shardId-000000000001"
	shard2 = "shardId-000000000002"
)

func count(answer object) int { return len(answer["Records"].([]any)) }

func TestUnencryptedSaysSoOnlyWhenDescribed(t *testing.T) {
	c := startNode(t)
	c.create("plain", object{"ShardCount": 1})
	put := c.do("PutRecord", object{"StreamName": "plain", "PartitionKey": "k", "Data": "aGVsbG8="})
	many := c.do("PutRecords", object{"StreamName": "plain", "Records": []object{{"PartitionKey": "k", "Data": ""}}})
	got := c.do("GetRecords", object{"ShardIterator": c.iterator("plain", shard0, nil)})
	if count(got) != 2 {
		t.Fatalf("%v", got)
	}
	for _, answer := range []object{put, many, got["Records"].([]any)[0].(object)} {
		if _, told := answer["EncryptionType"]; told {
			t.Errorf("EncryptionType in %v", answer)
		}
	}
	for operation, member := range map[string]string{"DescribeStream": "StreamDescription", "DescribeStreamSummary": "StreamDescriptionSummary"} {
		described := c.do(operation, object{"StreamName": "plain"})[member].(object)
		if described["EncryptionType"] != "NONE" || described["KeyId"] != nil {
			t.Errorf("%s: %v", operation, described)
		}
	}
}

func TestEqualRetentionIsAccepted(t *testing.T) {
	c := startNode(t)
	c.create("kept", object{"ShardCount": 1})
	for _, operation := range []string{"IncreaseStreamRetentionPeriod", "DecreaseStreamRetentionPeriod"} {
		c.do(operation, object{"StreamName": "kept", "RetentionPeriodHours": 24})
		c.settled(object{"StreamName": "kept"})
	}
}

// TestLastPageHasNoToken reads every listing to its end, with pages of one.
func TestLastPageHasNoToken(t *testing.T) {
	c := startNode(t)
	arn := c.create("a", object{"ShardCount": 2})
	c.create("b", object{"ShardCount": 1})
	for _, consumer := range []string{"x", "y"} {
		c.do("RegisterStreamConsumer", object{"StreamARN": arn, "ConsumerName": consumer})
	}
	cases := []struct {
		operation, limit, list string
		first, next            object
	}{
		{"ListStreams", "Limit", "StreamNames", object{}, object{}},
		{"ListShards", "MaxResults", "Shards", object{"StreamName": "a"}, object{}},
		{"ListStreamConsumers", "MaxResults", "Consumers", object{"StreamARN": arn}, object{"StreamARN": arn}},
	}
	for _, page := range cases {
		page.first[page.limit], page.next[page.limit] = 1, 1
		first := c.do(page.operation, page.first)
		page.next["NextToken"] = first["NextToken"]
		last := c.do(page.operation, page.next)
		if _, more := last["NextToken"]; more || len(first[page.list].([]any)) != 1 || len(last[page.list].([]any)) != 1 {
			t.Errorf("%s: %v, then %v", page.operation, first, last)
		}
	}
}

// TestShardEnd reads shards that were split and merged to their ends.
func TestShardEnd(t *testing.T) {
	c := startNode(t)
	c.create("s", object{"ShardCount": 1})
	c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": ""})
	c.do("SplitShard", object{"StreamName": "s", "ShardToSplit": shard0, "NewStartingHashKey": "170141183460469231731687303715884105728"})
	c.settled(object{"StreamName": "s"})
	c.do("MergeShards", object{"StreamName": "s", "ShardToMerge": shard1, "AdjacentShardToMerge": shard2})
	c.settled(object{"StreamName": "s"})

	first := c.do("GetRecords", object{"ShardIterator": c.iterator("s", shard0, nil), "Limit": 1})
	for first["NextShardIterator"] != nil {
		if first["ChildShards"] != nil {
			t.Fatalf("children before the end: %v", first)
		}
		first = c.do("GetRecords", object{"ShardIterator": first["NextShardIterator"]})
	}
	if children := first["ChildShards"].([]any); len(children) != 2 || parents(children[0]) != shard0 || parents(children[1]) != shard0 {
		t.Errorf("after the split: %v", first)
	}
	// The end of a closed shard is where LATEST is: so clients look for its children.
	for _, parent := range []string{shard1, shard2} {
		last := c.do("GetRecords", object{"ShardIterator": c.iterator("s", parent, object{"ShardIteratorType": "LATEST"})})
		children, _ := last["ChildShards"].([]any)
		if last["NextShardIterator"] != nil || len(children) != 1 || parents(children[0]) != shard1+" "+shard2 {
			t.Errorf("after the merge: %v", last)
		}
	}
}

func parents(child any) string {
	var names []string
	for _, p := range child.(object)["ParentShards"].([]any) {
		names = append(names, p.(string))
	}
	return strings.Join(names, " ")
}

func TestLatestIsFixedWhenIssued(t *testing.T) {
	c := startNode(t)
	c.create("s", object{"ShardCount": 1})
	c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": "b2xk"})
	latest := c.iterator("s", shard0, object{"ShardIteratorType": "LATEST"})
	c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": "bmV3"})
	got := c.do("GetRecords", object{"ShardIterator": latest})
	if count(got) != 1 || got["Records"].([]any)[0].(object)["Data"] != "bmV3" {
		t.Errorf("%v", got)
	}
}

// TestIteratorsAreReusable checks too that MillisBehindLatest is always there, and tells whether
// there is more.
func TestIteratorsAreReusable(t *testing.T) {
	c := startNode(t)
	arn := c.create("s", object{"ShardCount": 1})
	for range 2 {
		c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": ""})
	}
	iterator := c.iterator("s", shard0, nil)
	var next any
	for range 3 {
		got := c.do("GetRecords", object{"ShardIterator": iterator, "Limit": 1, "StreamARN": arn})
		if count(got) != 1 || got["MillisBehindLatest"] == nil {
			t.Errorf("%v", got)
		}
		next = got["NextShardIterator"]
	}
	c.do("GetRecords", object{"ShardIterator": next})
	end := c.do("GetRecords", object{"ShardIterator": c.iterator("s", shard0, object{"ShardIteratorType": "LATEST"})})
	if end["MillisBehindLatest"] != json.Number("0") || end["NextShardIterator"] == nil || count(end) != 0 {
		t.Errorf("caught up: %v", end)
	}
}
