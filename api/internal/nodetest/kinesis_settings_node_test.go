package nodetest

import (
	"encoding/json"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
)

func (c *caller) summary(name string) object {
	c.t.Helper()
	c.settled(object{"StreamName": name})
	return c.do("DescribeStreamSummary", object{"StreamName": name})["StreamDescriptionSummary"].(object)
}

// TestStreamSettings changes everything that can be set about a stream and finds it described.
func TestStreamSettings(t *testing.T) {
	c := startNode(t)
	arn := c.create("s", object{"ShardCount": 1, "MaxRecordSizeInKiB": 2048, "Tags": object{"team": "a"}})
	expect := func(path string, want any) {
		t.Helper()
		var got any = c.summary("s")
		for _, name := range strings.Split(path, ".") {
			got = got.(object)[name]
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %v, want %v", path, got, want)
		}
	}
	expect("MaxRecordSizeInKiB", json.Number("2048"))
	c.do("UpdateMaxRecordSize", object{"StreamARN": arn, "MaxRecordSizeInKiB": 10240})
	expect("MaxRecordSizeInKiB", json.Number("10240"))

	c.refused("InvalidArgumentException", "UpdateStreamRecordDistributionStrategy", object{"StreamARN": arn, "RecordDistributionStrategy": "AUTO"})
	c.do("UpdateStreamMode", object{"StreamARN": arn, "StreamModeDetails": object{"StreamMode": "ON_DEMAND"}})
	expect("StreamModeDetails.StreamMode", "ON_DEMAND")
	expect("RecordDistributionStrategy", "USER_PARTITION_KEY")
	c.refused("ValidationException", "SplitShard", object{"StreamName": "s", "ShardToSplit": shard0, "NewStartingHashKey": "17"})
	c.refused("ValidationException", "UpdateShardCount", object{"StreamName": "s", "TargetShardCount": 2, "ScalingType": "UNIFORM_SCALING"})

	c.refused("ValidationException", "PutRecord", object{"StreamName": "s", "Data": ""})
	c.do("UpdateStreamRecordDistributionStrategy", object{"StreamARN": arn, "RecordDistributionStrategy": "AUTO"})
	expect("RecordDistributionStrategy", "AUTO")
	c.do("PutRecord", object{"StreamName": "s", "Data": ""})
	record := c.do("GetRecords", object{"ShardIterator": c.iterator("s", shard0, nil)})["Records"].([]any)[0].(object)
	if _, told := record["PartitionKey"]; told {
		t.Errorf("a record without a key has one: %v", record)
	}

	c.refused("InvalidArgumentException", "UpdateStreamWarmThroughput", object{"StreamName": "s", "WarmThroughputMiBps": 8})
	c.do("UpdateAccountSettings", object{"MinimumThroughputBillingCommitment": object{"Status": "ENABLED"}})
	c.do("UpdateStreamWarmThroughput", object{"StreamName": "s", "WarmThroughputMiBps": 8})
	expect("WarmThroughput.TargetMiBps", json.Number("8"))

	monitored := c.do("EnableEnhancedMonitoring", object{"StreamName": "s", "ShardLevelMetrics": []string{"OutgoingBytes", "IncomingBytes"}})
	if !reflect.DeepEqual(monitored["CurrentShardLevelMetrics"], []any{}) || len(monitored["DesiredShardLevelMetrics"].([]any)) != 2 {
		t.Errorf("%v", monitored)
	}
	expect("EnhancedMonitoring", []any{object{"ShardLevelMetrics": monitored["DesiredShardLevelMetrics"]}})
	c.do("DisableEnhancedMonitoring", object{"StreamARN": arn, "ShardLevelMetrics": []string{"ALL"}})
	expect("EnhancedMonitoring", []any{object{"ShardLevelMetrics": []any{}}})
}

// TestEncryptionIsTold encrypts a stream for a while: records say whether they are, and descriptions what new ones will be.
func TestEncryptionIsTold(t *testing.T) {
	keys, err := keyring.OpenDefault(filepath.Join(t.TempDir(), "keys"), time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}
	c := startNode(t, func(cfg *node.Config) { cfg.Keys = keys })
	c.create("s", object{"ShardCount": 1})
	put := func(want any) {
		t.Helper()
		if got := c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": ""})["EncryptionType"]; got != want {
			t.Errorf("a record is put with %v, want %v", got, want)
		}
	}
	put(nil)
	key := object{"StreamName": "s", "EncryptionType": "KMS", "KeyId": "alias/aws/kinesis"}
	c.refused("KMSNotFoundException", "StartStreamEncryption", object{"StreamName": "s", "EncryptionType": "KMS", "KeyId": "alias/none"})
	c.do("StartStreamEncryption", key)
	if summary := c.summary("s"); summary["EncryptionType"] != "KMS" || summary["KeyId"] != "alias/aws/kinesis" {
		t.Errorf("%v", summary)
	}
	put("KMS")
	many := c.do("PutRecords", object{"StreamName": "s", "Records": []object{{"PartitionKey": "k", "Data": ""}}})
	if many["EncryptionType"] != "KMS" {
		t.Errorf("%v", many)
	}
	c.do("StopStreamEncryption", key)
	if summary := c.summary("s"); summary["EncryptionType"] != "NONE" || summary["KeyId"] != nil {
		t.Errorf("%v", summary)
	}
	put(nil)
	var told []any
	for _, r := range c.do("GetRecords", object{"ShardIterator": c.iterator("s", shard0, nil)})["Records"].([]any) {
		told = append(told, r.(object)["EncryptionType"])
	}
	if !reflect.DeepEqual(told, []any{nil, "KMS", "KMS", nil}) {
		t.Errorf("records are read with %v", told)
	}
}

// TestCommitmentLastsADay ends it at once, which takes effect later.
func TestCommitmentLastsADay(t *testing.T) {
	c := startNode(t)
	status := func(answer object) any { return answer["MinimumThroughputBillingCommitment"].(object)["Status"] }
	if got := status(c.do("DescribeAccountSettings", object{})); got != "DISABLED" {
		t.Errorf("at first it is %v", got)
	}
	if got := status(c.do("UpdateAccountSettings", object{"MinimumThroughputBillingCommitment": object{"Status": "ENABLED"}})); got != "ENABLED" {
		t.Errorf("made so it is %v", got)
	}
	other := *c
	other.account = "123456789012"
	other.refused("AccessDeniedException", "UpdateAccountSettings", object{"MinimumThroughputBillingCommitment": object{"Status": "DISABLED"}})
	ended := c.do("UpdateAccountSettings", object{"MinimumThroughputBillingCommitment": object{"Status": "DISABLED"}})
	if got := status(ended); got != "ENABLED_UNTIL_EARLIEST_ALLOWED_END" {
		t.Errorf("ended within a day it is %v", got)
	}
	if got := c.do("DescribeAccountSettings", object{}); !reflect.DeepEqual(got, ended) {
		t.Errorf("%v, want %v", got, ended)
	}
}

func TestTagsAndPolicies(t *testing.T) {
	c := startNode(t)
	streamARN := c.create("s", object{"ShardCount": 1, "Tags": object{"team": "a"}})
	consumerARN := c.registered(streamARN, "reader")
	c.do("AddTagsToStream", object{"StreamName": "s", "Tags": object{"team": "b", "cost": "7"}})
	c.do("RemoveTagsFromStream", object{"StreamName": "s", "TagKeys": []string{"cost", "none"}})
	c.do("TagResource", object{"ResourceARN": consumerARN, "Tags": object{"team": "c"}})
	for arn, want := range map[string]string{streamARN: "b", consumerARN: "c"} {
		got := c.do("ListTagsForResource", object{"ResourceARN": arn})
		if !reflect.DeepEqual(got, object{"Tags": []any{object{"Key": "team", "Value": want}}}) {
			t.Errorf("%s: %v", arn, got)
		}
		const policy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"kinesis:DescribeStreamSummary","Resource":"*"}]}`
		c.do("PutResourcePolicy", object{"ResourceARN": arn, "Policy": policy})
		if got := c.do("GetResourcePolicy", object{"ResourceARN": arn}); got["Policy"] != policy {
			t.Errorf("%s: %v", arn, got)
		}
		c.do("DeleteResourcePolicy", object{"ResourceARN": arn})
		if got := c.do("GetResourcePolicy", object{"ResourceARN": arn}); got["Policy"] != "{}" {
			t.Errorf("%s: %v", arn, got)
		}
		c.refused("ResourceNotFoundException", "DeleteResourcePolicy", object{"ResourceARN": arn})
	}
	many := object{}
	for i := range 50 {
		many[string(rune('A'+i))] = ""
	}
	c.refused("InvalidArgumentException", "TagResource", object{"ResourceARN": streamARN, "Tags": many})
}

// registered registers a consumer and waits until it is ACTIVE. It returns its ARN.
func (c *caller) registered(streamARN, name string) string {
	c.t.Helper()
	made := c.do("RegisterStreamConsumer", object{"StreamARN": streamARN, "ConsumerName": name})["Consumer"].(object)
	for {
		described := c.do("DescribeStreamConsumer", object{"ConsumerARN": made["ConsumerARN"]})["ConsumerDescription"].(object)
		if described["ConsumerStatus"] == "ACTIVE" {
			return made["ConsumerARN"].(string)
		}
		c.pause()
	}
}

func TestConsumers(t *testing.T) {
	c := startNode(t)
	arn := c.create("s", object{"ShardCount": 1})
	first := c.registered(arn, "reader")
	c.refused("ResourceInUseException", "RegisterStreamConsumer", object{"StreamARN": arn, "ConsumerName": "reader"})
	c.refused("ResourceInUseException", "DeleteStream", object{"StreamName": "s"})
	if got := c.summary("s")["ConsumerCount"]; got != json.Number("1") {
		t.Errorf("ConsumerCount is %v", got)
	}
	c.do("DeregisterStreamConsumer", object{"StreamARN": arn, "ConsumerName": "reader"})
	for code := ""; code != "ResourceNotFoundException"; c.pause() {
		_, code = c.try("DescribeStreamConsumer", object{"ConsumerARN": first})
	}
	if again := c.registered(arn, "reader"); again == first {
		t.Errorf("another consumer has the ARN %s of the first", again)
	}
	c.do("DeleteStream", object{"StreamName": "s", "EnforceConsumerDeletion": true})
}

// TestDryRun checks that nothing is done, and that it would fail as it does.
func TestDryRun(t *testing.T) {
	c := startNode(t)
	arn := c.create("s", object{"ShardCount": 1})
	consumer := c.registered(arn, "reader")
	iterator := c.iterator("s", shard0, nil)
	for operation, input := range map[string]object{
		"PutRecord":        {"StreamName": "s", "PartitionKey": "k", "Data": ""},
		"PutRecords":       {"StreamName": "s", "Records": []object{{"PartitionKey": "k", "Data": ""}}},
		"GetRecords":       {"ShardIterator": iterator},
		"GetShardIterator": {"StreamName": "s", "ShardId": shard0, "ShardIteratorType": "LATEST"},
		"SubscribeToShard": {"ConsumerARN": consumer, "ShardId": shard0, "StartingPosition": object{"Type": "LATEST"}},
	} {
		input["DryRun"] = true
		c.refused("DryRunOperationException", operation, input)
	}
	c.refused("ResourceNotFoundException", "PutRecord", object{"StreamName": "missing", "PartitionKey": "k", "Data": "", "DryRun": true})
	if got := c.do("GetRecords", object{"ShardIterator": iterator}); count(got) != 0 {
		t.Errorf("something was stored: %v", got)
	}
}

// TestRealmsSideBySide has streams of one name in two accounts and two regions. Each caller sees its own, and
// those of other accounts by their ARNs alone; no region answers for another.
func TestRealmsSideBySide(t *testing.T) {
	c := startNode(t)
	west, other := *c, *c
	west.region, other.account = "eu-west-1", "123456789012"
	callers := []*caller{c, &west, &other}
	var arns []string
	for i, who := range callers {
		arns = append(arns, who.create("s", object{"ShardCount": i + 1}))
		who.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": ""})
		if want := "arn:aws:kinesis:" + who.region + ":" + who.account + ":stream/s"; arns[i] != want {
			t.Errorf("the ARN is %s, want %s", arns[i], want)
		}
	}
	for i, who := range callers {
		listed := who.do("ListStreams", object{"Limit": 1})
		if summary := listed["StreamSummaries"].([]any)[0].(object); listed["HasMoreStreams"] != false || summary["StreamARN"] != arns[i] || summary["StreamName"] != "s" {
			t.Errorf("%s in %s sees %v", who.account, who.region, listed)
		}
		if who == &west {
			continue
		}
		if shards := c.do("ListShards", object{"StreamARN": arns[i]})["Shards"].([]any); len(shards) != i+1 {
			t.Errorf("%s has %d shards", arns[i], len(shards))
		}
	}
	consumer := west.registered(arns[1], "r")
	iterator := west.iterator("s", shard0, nil)
	page := west.do("ListShards", object{"StreamName": "s", "MaxResults": 1})["NextToken"]
	for operation, input := range map[string]object{
		"PutRecord":              {"StreamARN": arns[1], "PartitionKey": "k", "Data": ""},
		"ListShards":             {"NextToken": page},
		"ListStreamConsumers":    {"StreamARN": arns[1]},
		"DescribeStreamConsumer": {"ConsumerARN": consumer},
		"SubscribeToShard":       {"ConsumerARN": consumer, "ShardId": shard0, "StartingPosition": object{"Type": "LATEST"}},
		"GetRecords":             {"ShardIterator": iterator},
		"TagResource":            {"ResourceARN": arns[1], "Tags": object{"a": "b"}},
	} {
		c.refused("InvalidArgumentException", operation, input)
	}
	c.do("DeleteStream", object{"StreamName": "s"})
	for code := ""; code != "ResourceNotFoundException"; c.pause() {
		_, code = c.try("DescribeStreamSummary", object{"StreamARN": arns[0]})
	}
	if answer, _ := other.try("DescribeStreamSummary", object{"StreamName": "none"}); answer["message"] != "Stream none under account 123456789012 not found." {
		t.Errorf("%v", answer)
	}
	other.settled(object{"StreamName": "s"})
}
