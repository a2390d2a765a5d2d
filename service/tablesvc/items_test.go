package tablesvc_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/dynamodb"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

var homeRealm = stream.Realm{Account: "000000000000", Region: "us-east-1"}

// frontend is a second table service on a node's key-value store. Like another node, it has its own
// cached definitions, clock and memory, of which it has only 1 MiB.
type frontend struct {
	caller
	tables *store.Store
	skew   atomic.Int64 // a time.Duration
}

func (n *testNode) frontend(change ...func(*store.Config)) *frontend {
	f := &frontend{}
	cfg := store.Config{
		KV: n.KV(), DescribeStream: n.Broker().DescribeStream, Home: homeRealm, MemoryBytes: 1 << 20, Logger: slog.Default(),
		Now: func() time.Time { return time.Now().Add(time.Duration(f.skew.Load())) },
	}
	for _, apply := range change {
		apply(&cfg)
	}
	f.tables = store.New(cfg)
	handler := awsapi.New(awsapi.Config{Services: []awsapi.Service{dynamodb.Service(f.tables)}})
	server := &httptest.Server{Listener: testnet.Listen(n.t), Config: &http.Server{Handler: handler}}
	server.Start()
	n.t.Cleanup(server.Close)
	f.caller = caller{t: n.t, url: server.URL}
	return f
}

func (f *frontend) runBackgroundWork() {
	var running sync.WaitGroup
	running.Go(func() { f.tables.Run(f.t.Context()) })
	f.t.Cleanup(running.Wait)
}

// awaitNoRows waits until no key of docs/internals/formats/tables.md begins with one of the letters.
func (n *testNode) awaitNoRows(letters string) {
	n.t.Helper()
	for _, letter := range []byte(letters) {
		testenv.EventuallyNoError(n.t, "the rows are deleted", func() error {
			page, err := n.KV().Scan(n.t.Context(), "tables/home", kv.Query{Range: kv.Prefix([]byte{letter})})
			if len(page.Items) > 0 {
				return fmt.Errorf("row %q remains", page.Items[0].Key)
			}
			return err
		})
	}
}

func TestReadsLeaveTheKeyValueStoreUnused(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		n.do("ListTables", obj{}, `"TableNames":[]`)
		n.fails("GetItem", on("none", "Key", itemOf("id", "a")), "ResourceNotFound")
		n.fails("UpdateItem", increment("none", "a"), "ResourceNotFound")
		n.fails("DeleteTable", on("none"), "ResourceNotFound")
		if n.KV().InUse() {
			t.Error("the key-value store has groups")
		}
	})
}

func TestCachedDefinitionsAreNeverServedStale(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		other := n.frontend()
		recreate := func(key string) {
			other.do("Scan", on("things")) // caches the old definition
			n.do("DeleteTable", on("things"))
			n.do("CreateTable", newTable("things", key+":S"))
			n.do("PutItem", on("things", "Item", itemOf(key, "a", "n", 41)))
		}
		n.do("CreateTable", newTable("things", "id:S"))
		for _, c := range []struct {
			operation, key string
			input          obj
			want           string
		}{
			{"GetItem", "id", on("things", "Key", itemOf("id", "a")), `"41"`},
			{"Scan", "id", on("things"), `"41"`},
			{"UpdateItem", "id", increment("things", "a", "ReturnValues", "ALL_NEW"), `"42"`},
			{"DeleteItem", "id", on("things", "Key", itemOf("id", "a"), "ConditionExpression", "attribute_exists(n)"), "{}"},
			{"GetItem", "k1", on("things", "Key", itemOf("k1", "a")), `"41"`},
			{"Query", "k2", on("things", "KeyConditionExpression", "k2 = :a", "ExpressionAttributeValues", itemOf(":a", "a")), `"41"`},
			{"TransactGetItems", "k3", obj{"TransactItems": []obj{{"Get": on("things", "Key", itemOf("k3", "a"))}}}, `"41"`},
			{"BatchWriteItem", "k4", obj{"RequestItems": obj{"things": []obj{{"PutRequest": obj{"Item": itemOf("k4", "b")}}}}}, "{}"},
			{"TransactWriteItems", "id", obj{"TransactItems": []obj{{"Update": increment("things", "a")}}}, "{}"},
		} {
			recreate(c.key)
			other.do(c.operation, c.input, c.want)
		}
		n.do("UpdateTable", newIndex("things", "byN", projectAll, "n:N"))
		n.await("DescribeTable", on("things"), `"IndexStatus":"ACTIVE"`)
		other.do("UpdateItem", increment("things", "a"))
		other.do("Scan", on("things", "IndexName", "byN"), `"43"`, `"Count":1`)
		n.do("DeleteTable", on("things"))
		other.fails("UpdateItem", increment("things", "a"), "ResourceNotFound")
		n.awaitNoRows("dtw")
	})
}

func TestTransactionsAcrossTablesAreAtomicAndIsolated(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		n.do("CreateTable", newTable("left", "id:S"))
		n.do("CreateTable", newTable("right", "id:S"))
		both := []obj{{"Update": increment("left", "a")}, {"Update": increment("right", "a")}}
		read := obj{"TransactItems": []obj{{"Get": on("left", "Key", itemOf("id", "a"))}, {"Get": on("right", "Key", itemOf("id", "a"))}}}
		var g errgroup.Group
		for i := range 100 {
			g.Go(func() error {
				if _, err := n.served("TransactWriteItems", obj{"TransactItems": []obj{both[i%2], both[1-i%2]}}); err != nil {
					return err
				}
				r, err := n.served("TransactGetItems", read)
				var got [2]struct{ Item item }
				if json.Unmarshal(r.Responses, &got) != nil || got[0].Item.number("n") != got[1].Item.number("n") {
					return fmt.Errorf("not a snapshot: %s, %w", r.body, err)
				}
				return nil
			})
		}
		check(t, g.Wait())
		guard := on("right", "Key", itemOf("id", "a"), "ConditionExpression", "attribute_not_exists(n)", "ReturnValuesOnConditionCheckFailure", "ALL_OLD")
		n.fails("TransactWriteItems", obj{"TransactItems": []obj{both[0], {"ConditionCheck": guard}}}, `"Item":{"id":{"S":"a"},"n":{"N":"100"}}`)
		n.fails("TransactWriteItems", obj{"TransactItems": []obj{both[0], both[0]}}, "multiple operations on one item")
		n.do("Scan", on("left"), `"100"`)
	})
}

func TestRequestTokens(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		other := n.frontend()
		n.do("CreateTable", newTable("things", "id:S"))
		put := func(item string) obj {
			return obj{"ClientRequestToken": "once", "TransactItems": []obj{{"Update": increment("things", "a")}, {"Put": on("things", "Item", json.RawMessage(item))}}}
		}
		n.do("TransactWriteItems", put(`{"id":{"S":"b"},"x":{"S":"y"}}`))
		other.do("TransactWriteItems", put(`{"x":{"S":"y"},"id":{"S":"b"}}`))
		other.fails("TransactWriteItems", put(`{"id":{"S":"c"}}`), "IdempotentParameterMismatch")
		n.do("Scan", on("things"), `"N":"1"`, `"Count":2`)

		other.skew.Store(int64(11 * time.Minute))
		other.do("TransactWriteItems", put(`{"id":{"S":"c"}}`))
		n.do("Scan", on("things"), `"N":"2"`, `"Count":3`)
		other.skew.Store(int64(22 * time.Minute))
		other.runBackgroundWork()
		n.awaitNoRows("x")
	})
}

func TestLargeItemsWithLittleMemory(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		f := startNode(t).frontend()
		f.do("CreateTable", newTable("large", "id:S"))
		var keys []item
		var puts []obj
		nth := func(i int) item { return itemOf("id", fmt.Sprint(i), "text", strings.Repeat("x", 400_000)) }
		for i := range 22 {
			keys, puts = append(keys, itemOf("id", fmt.Sprint(i))), append(puts, obj{"Put": on("large", "Item", nth(i))})
		}
		f.fails("TransactWriteItems", obj{"TransactItems": puts[:11]}, "4MB")
		f.do("Scan", on("large"), `"Count":0`)
		f.fill("large", len(keys), nth) // more than one commit can hold
		f.do("Scan", on("large", "Select", "COUNT"), `"Count":3,`, "LastEvaluatedKey")

		first := f.do("BatchGetItem", obj{"RequestItems": obj{"large": obj{"Keys": keys, "ProjectionExpression": "id"}}})
		rest := f.do("BatchGetItem", obj{"RequestItems": first.UnprocessedKeys}, `"UnprocessedKeys":{}`)
		if all := string(first.Responses) + string(rest.Responses); strings.Count(all, `"S"`) != len(keys) {
			t.Errorf("two batches returned %.500s", all)
		}

		// While one response holds all the memory for large requests, those wait and small ones do not.
		scan := func(ctx context.Context, name string) (*store.Session, error) {
			s := f.tables.Session(homeRealm)
			return s, s.Do(ctx, func() error {
				table, err := s.Table(t.Context(), name)
				if err == nil {
					_, err = s.Read(t.Context(), store.Query{Table: table})
				}
				return err
			})
		}
		holder, err := scan(t.Context(), "large")
		check(t, err)
		impatient, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := scan(impatient, "large"); stream.CodeOf(err) != stream.CodeOverloaded {
			t.Errorf("a second scan: %v", err)
		}
		f.do("UpdateItem", increment("large", "lease"))
		f.do("CreateTable", newTable("leases", "id:S"))
		f.fill("leases", 100, func(i int) item { return itemOf("id", fmt.Sprint(i), "text", strings.Repeat("x", 200)) })
		leases, err := scan(impatient, "leases")
		check(t, err)
		leases.Close()
		var g errgroup.Group
		for range 4 {
			g.Go(func() error {
				_, err := f.served("UpdateItem", increment("large", "0"))
				return err
			})
		}
		holder.Close()
		check(t, g.Wait())
		f.do("GetItem", on("large", "Key", keys[0], "ProjectionExpression", "n"), `"4"`)
	})
}

func zeros(n int) map[string]string {
	return map[string]string{"B": base64.StdEncoding.EncodeToString(make([]byte, n))}
}

// Zero bytes are escaped, so these are the longest keys that the store can get.
func TestLongestKeys(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		n.do("CreateTable", newTable("long", "a:B", "b:B"))
		n.do("UpdateTable", newIndex("long", "index", projectAll, "c:B", "d:B"))
		it := item{"a": zeros(2048), "b": zeros(1024), "c": zeros(2048), "d": zeros(1024)}
		n.do("PutItem", on("long", "Item", it))
		n.await("Scan", on("long", "IndexName", "index"), `"Count":1`)
		n.do("Scan", on("long", "IndexName", "index", "ExclusiveStartKey", it), `"Count":0`)
		for name, longest := range map[string]int{"a": 2048, "b": 1024, "c": 2048, "d": 1024} {
			it[name] = zeros(longest + 1)
			n.fails("PutItem", on("long", "Item", it), "ValidationException")
			it[name] = zeros(longest)
		}
	})
}

func TestTableSettings(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		const arn = "arn:aws:dynamodb:us-east-1:000000000000:table/things"
		n.do("CreateTable", newTable("things", "id:S"), arn)
		n.do("CreateTable", newTable("things2", "id:S"))
		n.fails("CreateTable", newTable("things", "id:N"), "ResourceInUse")
		n.do("ListTables", obj{"Limit": 1}, `["things"],"LastEvaluatedTableName":"things"`)
		n.do("ListTables", obj{"ExclusiveStartTableName": "things"}, `["things2"]}`)
		n.do("TagResource", obj{"ResourceArn": arn, "Tags": []obj{{"Key": "a", "Value": "1"}, {"Key": "é b", "Value": ""}}})
		n.do("UntagResource", obj{"ResourceArn": arn, "TagKeys": []string{"a"}})
		n.do("ListTagsOfResource", obj{"ResourceArn": arn}, `[{"Key":"é b","Value":""}]`)
		n.do("UpdateTable", on(arn, "DeletionProtectionEnabled", true))
		n.fails("DeleteTable", on(arn), "protected")

		n.fails("UpdateTable", on(arn, "SSESpecification", obj{"Enabled": true}), "--accept-unkept table-encryption")
		n.fails("UpdateTable", on(arn, "StreamSpecification", obj{"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"}), "DynamoDB Streams")
		n.fails("UpdateTable", on(arn, "ReplicaUpdates", []obj{{}}), "ReplicaUpdates")
		n.fails("UpdateContinuousBackups", on(arn, "PointInTimeRecoverySpecification", obj{"PointInTimeRecoveryEnabled": true}), "--accept-unkept table-recovery")
		n.do("DescribeContinuousBackups", on(arn), `"PointInTimeRecoveryStatus":"DISABLED"`)
		n.fails("ExecuteStatement", obj{}, "ExecuteStatement")
	})
}
