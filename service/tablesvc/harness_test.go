package tablesvc_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// obj is a JSON object.
type obj = map[string]any

// item has only strings, numbers and binary values: name, then type, then text.
type item map[string]map[string]string

// itemOf builds an item from pairs of a name and a string or int.
func itemOf(pairs ...any) item {
	it := item{}
	for i := 0; i < len(pairs); i += 2 {
		typ := "N"
		if _, ok := pairs[i+1].(string); ok {
			typ = "S"
		}
		it[pairs[i].(string)] = map[string]string{typ: fmt.Sprint(pairs[i+1])}
	}
	return it
}

func (it item) text(name string) string { return it[name]["S"] }

// number returns 0 for an absent attribute.
func (it item) number(name string) int {
	n, _ := strconv.Atoi(it[name]["N"])
	return n
}

// response has the members of all responses and errors that the tests read.
type response struct {
	Type                               string `json:"__type"`
	Item, Attributes, LastEvaluatedKey item
	Items                              []item
	Count, ScannedCount                int
	Table                              struct {
		ItemCount, TableSizeBytes                     int
		GlobalSecondaryIndexes, LocalSecondaryIndexes []indexDescription
	}
	Responses, UnprocessedKeys json.RawMessage
	body                       string
}

type indexDescription struct {
	IndexName, IndexStatus string
	ItemCount              int
}

func (r response) is(code string) bool { return strings.HasSuffix(r.Type, "#"+code) }

func (r response) contains(part string) error {
	if !strings.Contains(r.body, part) {
		return fmt.Errorf("the response lacks %s: %.1000s", part, r.body)
	}
	return nil
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// caller makes signed DynamoDB requests, without retries.
type caller struct {
	t           testing.TB
	url, region string
	key         aws.Credentials
}

func (c caller) try(operation string, input obj) (r response, err error) {
	body, err := json.Marshal(input)
	if err != nil {
		return r, err
	}
	req, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return r, err
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	req.Header.Set("X-Amz-Target", "DynamoDB_20120810."+operation)
	sum, key := sha256.Sum256(body), cmp.Or(c.key, aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"})
	if err := v4.NewSigner().SignHTTP(req.Context(), key, req, hex.EncodeToString(sum[:]), "dynamodb", cmp.Or(c.region, "us-east-1"), time.Now()); err != nil {
		return r, err
	}
	req.Close = true
	resp, err := testnet.HTTPClient(c.t).Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	r.body = string(body)
	if err = errors.Join(err, json.Unmarshal(body, &r)); err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: status %d: %.500s", operation, resp.StatusCode, body)
	}
	return r, err
}

// served repeats a request while a node in real time says that it has applied nothing, as it may when it
// is starved. A simulated node cannot starve, so it gets one attempt.
func (c caller) served(operation string, input obj) (r response, err error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), testenv.WaitTimeout)
	defer cancel()
	_ = testenv.Poll(ctx, func() error { // its error is err
		if r, err = c.try(operation, input); r.is("ServiceUnavailable") && !testnet.Simulated(c.t) {
			return err
		}
		return nil
	})
	return r, err
}

// do requires success, and that the response contains parts.
func (c caller) do(operation string, input obj, parts ...string) response {
	c.t.Helper()
	r, err := c.served(operation, input)
	check(c.t, err)
	for _, part := range parts {
		check(c.t, r.contains(part))
	}
	return r
}

// fails requires an error that contains part.
func (c caller) fails(operation string, input obj, part string) {
	c.t.Helper()
	r, err := c.served(operation, input)
	if err == nil {
		c.t.Fatalf("%s succeeded, want %s", operation, part)
	}
	check(c.t, r.contains(part))
}

// await repeats a request until its response or error contains part.
func (c caller) await(operation string, input obj, part string) {
	c.t.Helper()
	testenv.EventuallyNoError(c.t, operation+" returns "+part, func() error {
		r, _ := c.try(operation, input)
		return r.contains(part)
	})
}

// pages returns the items of all pages of a Query or Scan.
func (c caller) pages(operation string, input obj) (items []item) {
	c.t.Helper()
	for input = maps.Clone(input); ; {
		r := c.do(operation, input)
		if limit, ok := input["Limit"].(int); ok && (r.ScannedCount > limit || (r.ScannedCount == limit) != (r.LastEvaluatedKey != nil)) {
			c.t.Fatalf("a page with limit %d: %s", limit, r.body)
		}
		if items = append(items, r.Items...); r.LastEvaluatedKey == nil {
			return items
		}
		input["ExclusiveStartKey"] = r.LastEvaluatedKey
	}
}

// on returns a request for a table, from pairs of a member and its value.
func on(table string, pairs ...any) obj {
	input := obj{"TableName": table}
	for i := 0; i < len(pairs); i += 2 {
		input[pairs[i].(string)] = pairs[i+1]
	}
	return input
}

// keySchema takes attributes as NAME:TYPE.
func keySchema(keys ...string) (schema, definitions []obj) {
	for i, k := range keys {
		name, typ, _ := strings.Cut(k, ":")
		schema = append(schema, obj{"AttributeName": name, "KeyType": []string{"HASH", "RANGE"}[i]})
		definitions = append(definitions, obj{"AttributeName": name, "AttributeType": typ})
	}
	return schema, definitions
}

func newTable(name string, keys ...string) obj {
	schema, definitions := keySchema(keys...)
	return on(name, "KeySchema", schema, "AttributeDefinitions", definitions, "BillingMode", "PAY_PER_REQUEST")
}

func newIndex(table, name string, projection obj, keys ...string) obj {
	schema, definitions := keySchema(keys...)
	return on(table, "AttributeDefinitions", definitions,
		"GlobalSecondaryIndexUpdates", []obj{{"Create": obj{"IndexName": name, "KeySchema": schema, "Projection": projection}}})
}

var projectAll = obj{"ProjectionType": "ALL"}

func increment(table, id string, pairs ...any) obj {
	return on(table, append(pairs, "Key", itemOf("id", id), "UpdateExpression", "ADD n :one", "ExpressionAttributeValues", itemOf(":one", 1))...)
}

// fill puts count items.
func (c caller) fill(table string, count int, nth func(int) item) {
	c.t.Helper()
	for i := 0; i < count; {
		var puts []obj
		for ; i < count && len(puts) < 25; i++ {
			puts = append(puts, obj{"PutRequest": obj{"Item": nth(i)}})
		}
		c.do("BatchWriteItem", obj{"RequestItems": obj{table: puts}}, `"UnprocessedItems":{}`)
	}
}

func destination(table, stream string, pairs ...any) obj {
	return on(table, append(pairs, "StreamArn", "arn:aws:kinesis:us-east-1:000000000000:stream/"+stream)...)
}

// change is a change record.
type change struct {
	EventID, EventName string
	UserIdentity       obj
	DynamoDB           struct {
		ApproximateCreationDateTime int64
		Keys, NewImage, OldImage    item
	}
	data string
}

// awaitChanges returns a stream's records once there are at least count. Parent shards come first.
func awaitChanges(t testing.TB, c *client.Client, stream string, count int) (changes []change) {
	t.Helper()
	testenv.EventuallyNoError(t, "the changes arrive", func() error {
		changes = nil
		shards, err := c.ListShards(t.Context(), stream, client.ShardFilter{})
		if err != nil {
			return err
		}
		for _, shard := range shards {
			for r, err := range c.ReadShard(t.Context(), stream, shard.ID, client.Horizon()) {
				if err != nil {
					return err
				}
				ch := change{data: string(r.Data)}
				check(t, json.Unmarshal(r.Data, &ch))
				changes = append(changes, ch)
			}
		}
		if len(changes) < count {
			return fmt.Errorf("the stream has %d records, want %d", len(changes), count)
		}
		return nil
	})
	return changes
}

// checkChains requires that each record of an item continues the previous one, at a later time. A lost,
// repeated or reordered record breaks that. It returns the items that the records leave, by id.
func checkChains(t testing.TB, changes []change) map[string]item {
	t.Helper()
	last, ids, items := map[string]change{}, map[string]bool{}, map[string]item{}
	for _, ch := range changes {
		id := ch.DynamoDB.Keys.text("id")
		if before := last[id].DynamoDB; ids[ch.EventID] || fmt.Sprint(before.NewImage) != fmt.Sprint(ch.DynamoDB.OldImage) ||
			before.ApproximateCreationDateTime >= ch.DynamoDB.ApproximateCreationDateTime {
			t.Fatalf("record\n%s\nfollows\n%s", ch.data, last[id].data)
		}
		last[id], ids[ch.EventID], items[id] = ch, true, ch.DynamoDB.NewImage
	}
	return items
}

// testNode is a node in this process.
type testNode struct {
	*testcluster.Node
	caller
	admin string
}

func startNode(t *testing.T, change ...func(*node.Config)) *testNode {
	t.Helper()
	n := &testNode{caller: caller{t: t}}
	n.Node = testcluster.Start(t, broker.Config{}, append(change, n.listen)...)
	return n
}

// listen gives the node new HTTP listeners, which it needs for each start.
func (n *testNode) listen(cfg *node.Config) {
	api, admin := testnet.Listen(n.t), testnet.Listen(n.t)
	cfg.HTTP, cfg.Admin = api, admin
	n.url, n.admin = "http://"+api.Addr().String(), "http://"+admin.Addr().String()
}

func (n *testNode) checkMetric(line string) error {
	resp, err := testnet.HTTPClient(n.t).Get(n.admin + "/metrics")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return errors.Join(err, response{body: string(body)}.contains(line+"\n"))
}

func (n *testNode) awaitMetric(line string) {
	n.t.Helper()
	testenv.EventuallyNoError(n.t, "the metric appears", func() error { return n.checkMetric(line) })
}
