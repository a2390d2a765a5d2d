//go:build integration

package service_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// spreadTable is a table with a TTL and change capture, whose key-value partition is made to move.
type spreadTable struct {
	*testNode

	region    string
	partition kv.Partition
	began     uint32 // the partition's first group
	writes    int
}

func (s *spreadTable) call(service, target, version, body string) *http.Request {
	r := s.target(target, version, body)
	key, sum := aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, fmt.Sprintf("%x", sha256.Sum256([]byte(body)))
	must(s.t, v4.NewSigner().SignHTTP(r.Context(), key, r, sum, service, s.region, time.Now()))
	return r
}

func (s *spreadTable) do(operation, members string, status int, part string) {
	s.t.Helper()
	s.expect(s.call("dynamodb", "DynamoDB_20120810."+operation, "1.0", `{"TableName": "things", `+members+`}`), status, part)
}

func (s *spreadTable) streamARN() string {
	return "arn:aws:kinesis:" + s.region + ":000000000000:stream/changes"
}

func (s *spreadTable) create() {
	s.expect(s.call("kinesis", "Kinesis_20131202.CreateStream", "1.1", `{"StreamName": "changes", "ShardCount": 1}`), 200, "")
	s.do("CreateTable", `"BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
		"AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "N"}]`, 200, "")
	time.Sleep(time.Second)
	s.do("EnableKinesisStreamingDestination", `"StreamArn": "`+s.streamARN()+`"`, 200, "")
	s.do("UpdateTimeToLive", `"TimeToLiveSpecification": {"Enabled": true, "AttributeName": "expires"}`, 200, "")
	_, s.began, _ = s.KV().Locate(s.partition)
	s.crowd()
}

// crowd gives the mover a reason to move the table's slot. It writes families of two partitions: one in
// that slot, and one elsewhere in its group. Only a move of that slot evens out all of them.
func (s *spreadTable) crowd() {
	const slots, groups, families = 1024, 4, 3
	slotOf := func(p kv.Partition) uint32 {
		return crc32.Checksum([]byte(p), crc32.MakeTable(crc32.Castagnoli)) % slots
	}
	for family := range uint32(families) {
		for _, offset := range []uint32{0, groups * (family + 1)} {
			var p kv.Partition
			for i := 0; p == "" || slotOf(p) != (slotOf(s.partition)+offset)%slots; i++ {
				p = kv.Partition(fmt.Sprintf("%s-%d/%d", s.region, family, i))
			}
			_, err := s.KV().Commit(s.t.Context(), p, kv.Txn{Put: []kv.Put{{Key: []byte("k")}}})
			must(s.t, err)
		}
	}
}

// wakeWriters holds up a move, so that writes arrive while its slot is fenced.
func wakeWriters(fenced chan<- struct{}) {
	for range cap(fenced) {
		select {
		case fenced <- struct{}{}:
		default: // the writers have finished
		}
	}
	time.Sleep(100 * time.Millisecond)
}

// writeUntilMoved writes once, and then during every move up to that of the table.
func (s *spreadTable) writeUntilMoved(fenced <-chan struct{}) {
	for timeout := time.After(2 * time.Minute); ; {
		s.write()
		if _, group, _ := s.KV().Locate(s.partition); group != s.began {
			return
		}
		select {
		case <-fenced:
		case <-timeout:
			s.t.Errorf("the table in %s has not moved", s.region)
			return
		}
	}
}

// write adds an item that expires soon, and counts that in item 0 on the condition that no write was lost.
func (s *spreadTable) write() {
	count := fmt.Sprintf(`"Item": {"id": {"N": "0"}, "n": {"N": "%d"}}, "ExpressionAttributeValues": {":old": {"N": "%d"}},
		"ConditionExpression": "attribute_not_exists(n) OR n = :old"`, s.writes+1, s.writes)
	s.writes++
	s.do("PutItem", count, 200, "")
	s.do("PutItem", count, 400, "ConditionalCheckFailed")
	s.do("PutItem", fmt.Sprintf(`"Item": {"id": {"N": "%d"}, "expires": {"N": "%d"}}`, s.writes, time.Now().Unix()+2), 200, "")
}

// checkChanges returns an error unless the stream has each write and each expiry once, in order.
func (s *spreadTable) checkChanges(ctx context.Context, c *client.Client) error {
	got := map[string][]string{}
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	name := home.Full(stream.Realm{Account: home.Account, Region: s.region}, "changes")
	for r, err := range c.ReadShard(ctx, name, "shardId-000000000000", client.Horizon()) {
		if err != nil {
			return err
		}
		var change struct {
			EventName string
			DynamoDB  struct{ Keys, NewImage map[string]struct{ N string } }
		}
		must(s.t, json.Unmarshal(r.Data, &change))
		id := change.DynamoDB.Keys["id"].N
		got[id] = append(got[id], change.EventName+change.DynamoDB.NewImage["n"].N)
	}
	want := map[string][]string{}
	for n := 1; n <= s.writes; n++ {
		want["0"] = append(want["0"], fmt.Sprint("MODIFY", n))
		want[fmt.Sprint(n)] = []string{"INSERT", "REMOVE"}
	}
	want["0"][0] = "INSERT1"
	for id := range want {
		if !slices.Equal(got[id], want[id]) {
			return fmt.Errorf("%s: item %s has the changes %v, want %v", s.region, id, got[id], want[id])
		}
	}
	return nil
}
