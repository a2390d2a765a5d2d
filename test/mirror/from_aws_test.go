//go:build faults

package mirror

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// startAWSMove starts a stand-in for AWS with the stream "orders", and a site whose nodes have a key with the runbook's policy.
func startAWSMove(t *testing.T) (origin, target *site, nodeKey accessKey) {
	page, err := os.ReadFile("../../docs/operations/mirrors/from-aws.md")
	must(t, err)
	policy := filepath.Join(t.TempDir(), "policy.json")
	must(t, os.WriteFile(policy, regexp.MustCompile("(?s)```json(.*?)```").FindSubmatch(page)[1], 0o600))

	realm := []string{"--account", "111122223333", "--region", "eu-west-1"}
	origin, target = startReleaseSite(t, append(realm, "--auth", "strict", "--quotas", "on")...), newSite(t, 1, realm...)
	origin.region, target.region = "eu-west-1", "eu-west-1"
	origin.key, nodeKey = origin.createKey(), origin.createKey("--policy", policy)
	target.Cluster[0].Program = target.Cluster[0].With(nodeKey.env()...)
	target.Start()
	(&foreign{Client: origin.kinesis(), t: t}).create(2)
	return origin, target, nodeKey
}

func TestRunbookFromAWS(t *testing.T) {
	origin, target, key := startAWSMove(t)
	book := openRunbook(t, "from-aws.md", target.cli(), "https://kinesis.eu-west-1.amazonaws.com", origin.Cluster[0].URL(),
		// Delivery sends the node's own credentials only to AWS's host names.
		`"StreamName": "orders",`, fmt.Sprintf(`"StreamName": "orders", "AccessKeyId": %q, "SecretAccessKey": %q,`, key.ID, key.Secret))
	puts := newLedger(t, "orders")
	must(t, puts.put(origin.kinesis(), 300))
	createLeaseTable(origin)
	stop := puts.produce(origin)

	book.follow("2. Start the mirror")
	if early := book.shell.Run(t, "-c", book.scripts["6. Keep a way back"]); early.Code == 0 || !strings.Contains(early.Stderr, "loop") {
		t.Fatalf("the way back was not rejected before the promotion: %+v", early)
	}
	book.follow("3. Verify the copy")
	last, err := origin.kinesis().PutRecord(t.Context(), &kinesis.PutRecordInput{StreamName: orders, PartitionKey: new("a"), Data: []byte("processed")})
	must(t, err)
	stop()
	awaitEqual(t, origin.kinesis(), target.kinesis(), "orders")
	putLease(origin, *last.SequenceNumber)
	if table := book.follow("4. Move the consumers"); !strings.Contains(table, *last.SequenceNumber) || strings.Contains(table, "worker-1") {
		t.Errorf("want checkpoint %s and no owner", *last.SequenceNumber)
	}
	must(t, puts.put(origin.kinesis(), 100))
	book.follow("5. Move the producers")
	must(t, puts.check(awaitEqual(t, origin.kinesis(), target.kinesis(), "orders")))

	book.follow("6. Keep a way back")
	for range 10 { // more than the quota of a second
		must(t, puts.put(target.kinesis(), 500))
	}
	book.follow("7. Clean up")
	here, err := readStream(t.Context(), target.kinesis(), "orders")
	must(t, err)
	testenv.Within(t, timeout, "the source has each record once", func() error {
		retry.Sleep(t.Context(), time.Second)
		there, err := readStream(t.Context(), origin.kinesis(), "orders")
		if err == nil && !slices.Equal(payloads(there), payloads(here)) {
			err = fmt.Errorf("its %d records differ from the %d here", there.count(), here.count())
		}
		return err
	})
}

func payloads(c *contents) (all []string) {
	for id, s := range c.shards {
		for _, r := range s.records {
			all = append(all, id+" "+r.key+" "+r.data)
		}
	}
	slices.Sort(all)
	return all
}

func TestRunbookPolicyAllowsFanOut(t *testing.T) {
	origin, target, _ := startAWSMove(t)
	must(t, newLedger(t, "orders").put(origin.kinesis(), 50))
	target.run("mirror create move --stream * --fan-out --from " + origin.Cluster[0].URL())
	awaitEqual(t, origin.kinesis(), target.kinesis(), "orders")
	awaitConsumers := func(want int32) {
		testenv.Eventually(t, fmt.Sprintf("the source has %d consumers", want), func() bool {
			retry.Sleep(t.Context(), 200*time.Millisecond)
			out, err := origin.kinesis().DescribeStreamSummary(t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: orders})
			return err == nil && *out.StreamDescriptionSummary.ConsumerCount == want
		})
	}
	awaitConsumers(1)
	target.run("mirror promote move --quiet-for 1s")
	awaitConsumers(0)
}

func TestLeaseTablesInUseAreKept(t *testing.T) {
	origin, target, _ := startAWSMove(t)
	createLeaseTable(origin)
	putLease(origin, "TRIM_HORIZON")
	expect := func(message, checkpoint string) {
		t.Helper()
		r := target.cli().Run(t, "mirror", "sync-leases", "move")
		if table := target.run("table scan billing"); !strings.Contains(r.Stdout+r.Stderr, message) || !strings.Contains(table, checkpoint) {
			t.Fatalf("want %q and checkpoint %s, got\n%s%s%s", message, checkpoint, r.Stdout, r.Stderr, table)
		}
	}
	createLeaseTable(target)
	putLease(target, "LATEST")
	target.run("mirror create move --stream orders --lease-table billing --from " + origin.Cluster[0].URL())
	target.run("mirror status move --wait")
	expect("did not create", "LATEST")

	callLeaseTable(target, "DeleteTable", "")
	expect("billing", "TRIM_HORIZON")

	// A worker has taken the lease and released it.
	callLeaseTable(target, "UpdateItem", `, "Key": {"leaseKey": {"S": "shardId-000000000000"}}, "AttributeUpdates": {"leaseCounter": {"Value": {"N": "2"}}}`)
	putLease(origin, "AT_TIMESTAMP")
	expect("has used it", "TRIM_HORIZON")
	target.run("mirror promote move --quiet-for 1s")
	expect("", "TRIM_HORIZON")
}

// callLeaseTable calls DynamoDB for the table "billing", with further members in JSON.
func callLeaseTable(s *site, operation, members string) {
	s.t.Helper()
	c := awsjson.Client{
		API: awsjson.DynamoDB, Endpoint: s.Cluster[0].URL(), Region: s.region,
		HTTP:        &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
		Credentials: credentials.NewStaticCredentialsProvider(s.key.ID, s.key.Secret, ""),
	}
	must(s.t, c.Do(s.t.Context(), operation, json.RawMessage(`{"TableName": "billing"`+members+`}`), nil))
}

func createLeaseTable(s *site) {
	callLeaseTable(s, "CreateTable", `, "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "leaseKey", "KeyType": "HASH"}],
		"AttributeDefinitions": [{"AttributeName": "leaseKey", "AttributeType": "S"}]`)
}

func putLease(s *site, checkpoint string) {
	callLeaseTable(s, "PutItem", `, "Item": {"leaseKey": {"S": "shardId-000000000000"}, "leaseOwner": {"S": "worker-1"},
		"leaseCounter": {"N": "7"}, "checkpoint": {"S": "`+checkpoint+`"}}`)
}
