package restore_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/stream"
)

// This file is the part of TestEveryKindOfStateSurvives that covers tables, buckets and custom metrics.

// bucketsInDataDir keeps the buckets inside a data directory, as a node does by default.
func bucketsInDataDir(t *testing.T, dataDir string) func(*node.Config) {
	t.Helper()
	dir := filepath.Join(dataDir, "delivery")
	check(t, os.MkdirAll(dir, 0o700))
	buckets, err := directory.Open(dir)
	check(t, err)
	t.Cleanup(func() { check(t, buckets.Close()) })
	return func(cfg *node.Config) {
		cfg.Delivery.Place.Dir = dir
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(buckets, bucket), nil }
	}
}

// copyObjects is the procedure in docs/operations/backup.md. The quick tests may need only coreutils, so it uses cp if tar is missing.
func copyObjects(t *testing.T, from, to string) {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "objects.tar")
	check(t, os.MkdirAll(to, 0o700))
	commands := [][]string{{"tar", "--xattrs", "--format=posix", "-cf", archive, "-C", from, "."}, {"tar", "--xattrs", "-xf", archive, "-C", to}}
	if _, err := exec.LookPath("tar"); err != nil {
		commands = [][]string{{"cp", "-a", from + "/.", to}}
	}
	for _, command := range commands {
		if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
}

func putCart(id string, expires time.Time) awsCall {
	return awsCall{home, dynamoDB, "PutItem", fmt.Sprintf(`{"TableName":"carts","Item":{"id":{"S":%q},"owner":{"S":"ann"},`+
		`"total":{"N":"12345678901234567890.5"},"expires":{"N":"%d"}}}`, id, expires.Unix())}
}

var queryCartsByOwner = awsCall{home, dynamoDB, "Query", `{"TableName":"carts","IndexName":"by-owner",` +
	`"KeyConditions":{"owner":{"ComparisonOperator":"EQ","AttributeValueList":[{"S":"ann"}]}}}`}

func populateTablesAndMetrics(t *testing.T, c *cluster, now time.Time) {
	t.Helper()
	const definition = `{"TableName":"carts","BillingMode":"PAY_PER_REQUEST","Tags":[{"Key":"team","Value":"shop"}],` +
		`"AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"},{"AttributeName":"owner","AttributeType":"S"}],` +
		`"KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],"GlobalSecondaryIndexes":[{"IndexName":"by-owner",` +
		`"KeySchema":[{"AttributeName":"owner","KeyType":"HASH"}],"Projection":{"ProjectionType":"KEYS_ONLY"}}]}`
	c.create(t, "changes", 1)
	for _, call := range []awsCall{
		// The first sample is saved at once; one that follows stream traffic waits for the next batch.
		{abroad, cloudWatch, "PutMetricData", `{"Namespace":"Shop","MetricData":[{"MetricName":"Sales","Value":4711}]}`},
		{home, dynamoDB, "CreateTable", definition},
		{home, dynamoDB, "UpdateTimeToLive", `{"TableName":"carts","TimeToLiveSpecification":{"Enabled":true,"AttributeName":"expires"}}`},
		{home, dynamoDB, "EnableKinesisStreamingDestination", `{"TableName":"carts","StreamArn":"arn:aws:kinesis:us-east-1:000000000000:stream/changes"}`},
		putCart("before-backup", now.Add(time.Hour)),
		{abroad, dynamoDB, "CreateTable", definition},
		{abroad, dynamoDB, "PutItem", `{"TableName":"carts","Item":{"id":{"S":"abroad"}}}`},
	} {
		call.send(t, c)
	}
}

// awaitBackgroundWork waits until the rows of tables and metrics stop changing, so that they can be
// compared with those in a backup.
func awaitBackgroundWork(t *testing.T, c *cluster) {
	t.Helper()
	ctx, store := t.Context(), c.nodes[0].KV()
	testenv.Eventually(t, "the metric to be saved", func() bool {
		page, err := store.Scan(ctx, "cloudwatch", kv.Query{})
		return err == nil && len(page.Items) > 0
	})
	testenv.Eventually(t, "the backfill of the time to live", func() bool {
		page, err := store.Scan(ctx, "tables/home", kv.Query{})
		return err == nil && !slices.ContainsFunc(page.Items, func(row kv.Item) bool { return bytes.Contains(row.Value, []byte(`"backfilling"`)) })
	})
	awaitChanges(t, c)
}

func awaitChanges(t *testing.T, c *cluster) {
	t.Helper()
	testenv.Eventually(t, "the table's changes to reach the stream", func() bool {
		backlog, err := c.nodes[0].KV().Backlog(t.Context(), "tables/home", "changes")
		return err == nil && backlog.Events == 0
	})
}

func populateBuckets(t *testing.T, c *cluster, dir string) {
	t.Helper()
	put := func(region, path, body string, header http.Header) {
		httpCall{region, "s3", http.MethodPut, path, body, header}.send(t, c)
	}
	put(home, "/files", "", nil)
	put(abroad, "/empty", "<CreateBucketConfiguration><LocationConstraint>"+abroad+"</LocationConstraint></CreateBucketConfiguration>", nil)
	put(abroad, "/empty?tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>data</Value></Tag></TagSet></Tagging>", nil)
	put(home, "/files/a/report.csv", "a,b\n", http.Header{"Content-Type": {"text/csv"}, "X-Amz-Meta-Author": {"ann"}, "X-Amz-Tagging": {"kind=report"}})
	put(home, "/files/folder/", "", nil)
	long := strings.Repeat("x", 1900) // twice this does not fit in an extended attribute
	put(home, "/files/sidecar", "data", http.Header{"X-Amz-Meta-Long": {long}, "Content-Disposition": {long}})
	if sidecars, _ := filepath.Glob(filepath.Join(dir, ".s3", "metadata", "*", "*")); len(sidecars) == 0 {
		t.Fatal("no object has its metadata in a sidecar file")
	}
}

// metricGap is what a restored cluster adds to the label of a metric that was in use during the backup.
var metricGap = regexp.MustCompile(` \(partial: samples from \S+ to \S+ may be lost[^;)]*\)`)

// describeServices adds what the APIs say about tables, metrics and buckets to all.
func describeServices(t *testing.T, c *cluster, now time.Time, all map[string]string) {
	t.Helper()
	add := func(name, response, wanted string) {
		if all[name] = response; !strings.Contains(response, wanted) {
			t.Errorf("%s lacks %s: %s", name, wanted, response)
		}
	}
	const carts = `{"TableName":"carts"}`
	statistics := fmt.Sprintf(`{"Namespace":"Shop","MetricName":"Sales","Statistics":["Sum"],"Period":60,"StartTime":%d,"EndTime":%d}`, now.Unix()-600, now.Unix()+600)
	for wanted, call := range map[string]awsCall{
		"by-owner":               {home, dynamoDB, "DescribeTable", carts},
		"ENABLED":                {home, dynamoDB, "DescribeTimeToLive", carts},
		"ACTIVE":                 {home, dynamoDB, "DescribeKinesisStreamingDestination", carts},
		"shop":                   {home, dynamoDB, "ListTagsOfResource", `{"ResourceArn":"arn:aws:dynamodb:us-east-1:000000000000:table/carts"}`},
		"12345678901234567890.5": {home, dynamoDB, "Scan", carts},
		"before-backup":          queryCartsByOwner,
		"abroad":                 {abroad, dynamoDB, "Scan", carts},
		"Sales":                  {abroad, cloudWatch, "ListMetrics", `{"Namespace":"Shop"}`},
		"4711":                   {abroad, cloudWatch, "GetMetricStatistics", statistics},
	} {
		add(call.operation+" in "+call.region, metricGap.ReplaceAllString(call.send(t, c), ""), wanted)
	}
	for path, wanted := range map[string]string{
		"/":                           "empty",
		"/empty?location":             abroad,
		"/empty?tagging":              "team",
		"/files?list-type=2":          "folder/",
		"/files/a/report.csv":         "text/csv ann",
		"/files/a/report.csv?tagging": "report",
		"/files/sidecar":              "xxx",
	} {
		response, header := httpCall{home, "s3", http.MethodGet, path, "", nil}.send(t, c)
		for _, name := range []string{"ETag", "Last-Modified", "Content-Type", "X-Amz-Meta-Author", "X-Amz-Meta-Long"} {
			response += " " + header.Get(name)
		}
		add("GET "+path, response, wanted)
	}
}

// checkTableWorks checks that the index, the time to live and change capture apply to new writes, and
// that no earlier change is repeated.
func checkTableWorks(t *testing.T, c *cluster, now time.Time) {
	t.Helper()
	putCart("after-backup", now.Add(time.Hour)).send(t, c)
	putCart("overdue", now.Add(-time.Hour)).send(t, c)
	testenv.Eventually(t, "the index to have the new item but not the expired one", func() bool {
		items := queryCartsByOwner.send(t, c)
		return strings.Contains(items, "after-backup") && !strings.Contains(items, "overdue")
	})
	awaitChanges(t, c)
	var got []string
	for r, err := range c.client.ReadShard(t.Context(), "changes", stream.ShardName(0), client.Horizon()) {
		check(t, err)
		var change struct {
			EventName string
			DynamoDB  struct{ Keys map[string]struct{ S string } }
		}
		check(t, json.Unmarshal(r.Data, &change))
		got = append(got, change.EventName+" "+change.DynamoDB.Keys["id"].S)
	}
	if want := []string{"INSERT before-backup", "INSERT after-backup", "INSERT overdue", "REMOVE overdue"}; !slices.Equal(got, want) {
		t.Errorf("the stream has the changes %q, want %q", got, want)
	}
}
