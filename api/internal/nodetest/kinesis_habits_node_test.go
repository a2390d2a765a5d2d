package nodetest

import (
	"fmt"
	"testing"
)

// The AWS CLI's tutorial passes on an iterator with the quotes of the CLI's JSON output.
func TestQuotedIterator(t *testing.T) {
	c := startNode(t)
	c.create("s", object{"ShardCount": 2})
	c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "ExplicitHashKey": "0", "Data": "AAAA"})
	iterator := c.do("GetShardIterator", object{"StreamName": "s", "ShardId": shard0, "ShardIteratorType": "TRIM_HORIZON"})["ShardIterator"]
	if got := c.do("GetRecords", object{"ShardIterator": fmt.Sprintf("%q", iterator)}); len(got["Records"].([]any)) != 1 {
		t.Errorf("read %v", got)
	}
	for _, broken := range []string{`"`, `""`, fmt.Sprintf(`"%s`, iterator)} {
		c.refused("InvalidArgumentException", "GetRecords", object{"ShardIterator": broken})
	}
	token := c.do("ListShards", object{"StreamName": "s", "MaxResults": 1})["NextToken"]
	if got := c.do("ListShards", object{"NextToken": fmt.Sprintf("%q", token)}); len(got["Shards"].([]any)) != 1 {
		t.Errorf("listed %v", got)
	}
}

// AT and AFTER a ContinuationSequenceNumber both resume with the next record, whether or not the
// event had records.
func TestContinuationAtAndAfter(t *testing.T) {
	c := startNode(t)
	arn := c.create("s", object{"ShardCount": 1})
	readers := 0
	subscribe := func(position object) *subscriber {
		readers++
		return c.subscribe(c.registered(arn, fmt.Sprint("reader", readers)), shard0, position)
	}
	put := func(data string) string {
		return c.do("PutRecord", object{"StreamName": "s", "PartitionKey": "k", "Data": data})["SequenceNumber"].(string)
	}
	empty := subscribe(object{"Type": "LATEST"}).event()["ContinuationSequenceNumber"]
	first := put("AAAA")
	_, read := subscribe(object{"Type": "TRIM_HORIZON"}).records(1)
	idle := subscribe(object{"Type": "LATEST"}).event()["ContinuationSequenceNumber"]
	second := put("BBBB")
	if between := read.(string); between <= first || between >= second {
		t.Errorf("%s is not between %s and %s", between, first, second)
	}
	for _, kind := range []string{"AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"} {
		for i, from := range []struct {
			number any
			want   string
		}{{empty, "AAAABBBB"}, {read, "BBBB"}, {idle, "BBBB"}} {
			if got, _ := subscribe(object{"Type": kind, "SequenceNumber": from.number}).records(len(from.want) / 4); got != from.want {
				t.Errorf("%s of continuation %d: read %s, want %s", kind, i, got, from.want)
			}
		}
	}
	if got, _ := subscribe(object{"Type": "AT_SEQUENCE_NUMBER", "SequenceNumber": first}).records(2); got != "AAAABBBB" {
		t.Errorf("AT a record's own number: read %s", got)
	}
}

func TestTagsWithControlCharacters(t *testing.T) {
	c := startNode(t)
	arn := c.create("s", object{"ShardCount": 1})
	for _, control := range []string{"\n", "\r", "\t", "\v", "\x00", "\x1b", "\x7f", "\u0085"} {
		for _, tags := range []object{{"a" + control: "b"}, {"a": control + "b"}} {
			c.refused("InvalidArgumentException", "AddTagsToStream", object{"StreamName": "s", "Tags": tags})
			c.refused("InvalidArgumentException", "TagResource", object{"ResourceARN": arn, "Tags": tags})
			c.refused("InvalidArgumentException", "CreateStream", object{"StreamName": "t", "ShardCount": 1, "Tags": tags})
			c.refused("InvalidArgumentException", "RegisterStreamConsumer", object{"StreamARN": arn, "ConsumerName": "c", "Tags": tags})
		}
	}
	c.do("AddTagsToStream", object{"StreamName": "s", "Tags": object{"a b": "c\u00a0d"}})
	c.do("RemoveTagsFromStream", object{"StreamName": "s", "TagKeys": []string{"stored\nearlier"}})
}
