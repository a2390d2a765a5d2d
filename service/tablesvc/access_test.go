package tablesvc_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

const allowEverything = `{"Effect": "Allow", "Action": "*", "Resource": "*"}`

func strictAuth(cfg *node.Config) { cfg.Auth = auth.Strict }

// user returns a caller with a new access key.
func (n *testNode) user(account string, statements ...string) caller {
	k, err := n.Client(n.t).CreateKey(n.t.Context(), client.KeySpec{
		Account: account, User: "ann", Policies: []string{`{"Statement": [` + strings.Join(statements, ",") + `]}`},
	})
	check(n.t, err)
	return caller{t: n.t, url: n.url, key: aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}}
}

func (c caller) streams(n *testNode) *client.Client {
	return n.Client(c.t, client.WithKey(c.key.AccessKeyID, c.key.SecretAccessKey, ""))
}

func TestEachTableOfARequestNeedsItsRight(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, strictAuth)
		admin := n.user("", allowEverything)
		admin.do("CreateTable", newTable("open", "id:S"))
		admin.do("CreateTable", newTable("secret", "id:S"))
		admin.do("UpdateTable", newIndex("open", "byN", projectAll, "n:N"))
		testcluster.Create(t, admin.streams(n), "changes", 1)
		const onOpen = `{"Effect": "Allow", "Action": "dynamodb:*", "Resource": "arn:aws:dynamodb:*:*:table/open"}`
		ann := n.user("", onOpen, `{"Effect": "Deny", "Action": "dynamodb:DeleteItem", "Resource": "*"}`)

		key := itemOf("id", "a")
		put, get := []obj{{"PutRequest": obj{"Item": key}}}, obj{"Keys": []item{key}}
		for _, name := range []string{"secret", "unknown", "arn:aws:dynamodb:us-east-1::table/secret", "arn:aws:dynamodb:us-east-1:111111111111:table/open"} {
			for operation, input := range map[string]obj{
				"GetItem": on(name, "Key", key), "UpdateItem": increment(name, "a"), "Scan": on(name), "DescribeTable": on(name), "DeleteTable": on(name),
				"BatchGetItem":       {"RequestItems": obj{"open": get, name: get}},
				"BatchWriteItem":     {"RequestItems": obj{"open": put, name: put}},
				"TransactGetItems":   {"TransactItems": []obj{{"Get": on("open", "Key", key)}, {"Get": on(name, "Key", key)}}},
				"TransactWriteItems": {"TransactItems": []obj{{"Put": on("open", "Item", key)}, {"ConditionCheck": on(name, "Key", key, "ConditionExpression", "a = b")}}},
			} {
				ann.fails(operation, input, "AccessDenied")
			}
		}
		ann.do("Scan", on("open"), `"Count":0`)
		ann.do("BatchWriteItem", obj{"RequestItems": obj{"open": put}})
		ann.do("TransactWriteItems", obj{"TransactItems": []obj{{"Update": increment("open", "a")}}})
		ann.fails("TransactWriteItems", obj{"TransactItems": []obj{{"Delete": on("open", "Key", key)}}}, "dynamodb:DeleteItem")
		ann.fails("Scan", on("open", "IndexName", "byN"), "table/open/index/byN")
		ann.fails("ListTables", obj{}, "AccessDenied")
		n.fails("BatchGetItem", obj{"RequestItems": obj{"open": get}}, "UnrecognizedClient")

		ann.fails("EnableKinesisStreamingDestination", destination("open", "changes"), "kinesis:PutRecords")
		n.user("", onOpen, `{"Effect": "Allow", "Action": "kinesis:PutRecords", "Resource": "arn:aws:kinesis:*:*:stream/changes"}`).
			do("EnableKinesisStreamingDestination", destination("open", "changes"))
	})
}

func TestAccountsAndRegionsAreSeparate(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, strictAuth)
		home, stranger := n.user("", allowEverything), n.user("111111111111", allowEverything)
		west := home
		west.region = "us-west-2"
		for _, c := range []caller{home, stranger, west} {
			c.do("ListTables", obj{}, "[]")
			c.do("CreateTable", newTable("things", "id:S"))
			c.do("UpdateItem", increment("things", "a", "ReturnValues", "ALL_NEW"), `"N":"1"`)
		}
		const westChanges = "000000000000/us-west-2/changes"
		streams := home.streams(n)
		testcluster.Create(t, streams, westChanges, 1)
		enable := on("things", "StreamArn", "arn:aws:kinesis:us-west-2:000000000000:stream/changes")
		home.fails("EnableKinesisStreamingDestination", enable, "region")
		stranger.fails("EnableKinesisStreamingDestination", enable, "AccessDenied")
		west.do("EnableKinesisStreamingDestination", enable)
		west.do("UpdateItem", increment("things", "a"))
		if record := awaitChanges(t, streams, westChanges, 1)[0].data; !strings.Contains(record, `"awsRegion":"us-west-2"`) {
			t.Errorf("got %s", record)
		}
		n.awaitMetric(`runnel_table_destination_failing{stream="` + westChanges + `",table="000000000000/us-west-2/things"} 0`)
	})
}

func TestOnlyTheControlPlaneIsAudited(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		file, err := os.Create(filepath.Join(t.TempDir(), "audit"))
		check(t, err)
		t.Cleanup(func() { check(t, file.Close()) })
		n := startNode(t, func(cfg *node.Config) { cfg.Audit = auth.NewAudit(file, func(err error) { t.Error(err) }) })
		n.do("CreateTable", newTable("things", "id:S"))
		n.do("UpdateItem", increment("things", "a"))
		n.do("DeleteTable", on("things"))
		n.Stop()
		written, err := os.ReadFile(file.Name())
		check(t, err)
		if log := string(written); !strings.Contains(log, "dynamodb:DeleteTable") || !strings.Contains(log, ":table/things") || strings.Contains(log, "UpdateItem") {
			t.Errorf("the audit log is %s", log)
		}
	})
}
