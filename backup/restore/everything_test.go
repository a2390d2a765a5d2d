package restore_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// TestEveryKindOfStateSurvives creates every kind of row through the public APIs
// of a three-node cluster. It then inspects a node, backs up, verifies, restores
// and recovers, and compares both the rows and what the APIs return.
//
// It fails when the source code has a kind of row that it does not create. To
// cover a new kind, create it in populate, read it in describe and list it in fates.
func TestEveryKindOfStateSurvives(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		now := time.Now()
		if _, err := ring.Create(keyring.DefaultAlias, now); err != nil {
			t.Fatal(err)
		}
		configure := func(cfg *node.Config) {
			cfg.HTTP, cfg.Keys = testnet.Listen(t), ring
			cfg.Functions.Enabled = true // for CreateJob
			cfg.Broker.Packing = coalesce.Packing{Many: 4, Enough: 4}
			cfg.Broker.Now = func() time.Time { return now }
		}
		dir, place := t.TempDir(), backup.Dir(t.TempDir())
		original := startUpgraded(t, dir, configure, bucketsInDataDir(t, dir))
		objects, savedObjects := filepath.Join(dir, "delivery"), filepath.Join(t.TempDir(), "objects")
		populateVideo(t, original)
		populateTablesAndMetrics(t, original, now)
		acknowledged := populateQueues(t, original)
		populate(t, original)
		populateBuckets(t, original, objects)
		awaitBackgroundWork(t, original)
		populateDeletedName(t, original)
		want := describe(t, original)
		describeServices(t, original, now, want)
		describeVideo(t, original, want)
		m := original.backup(t, place)
		copyObjects(t, objects, savedObjects)
		check(t, os.Remove(filepath.Join(savedObjects, "empty"))) // the backup alone must bring this bucket back
		// A backup in progress has a row too.
		if _, err := (backup.Cluster{Calls: original.client.Backups()}).Freeze(t.Context(), backup.Token{1}, time.Minute); err != nil {
			t.Fatal(err)
		}
		awaitApplied(t, original)
		original.stop(t)

		report, err := inspect.Run(t.Context(), inspect.Config{Dir: dir})
		if err != nil || len(report.Findings) > 0 {
			t.Fatalf("inspect of a healthy node: %v, %+v", err, report)
		}
		verified, err := verify(t, place, m)
		if err != nil {
			t.Fatal(err)
		}
		restoredDir, res := restored(t, place, m)
		if verified.Streams != res.Streams || verified.Records != res.Records {
			t.Errorf("verify counted %+v, restore %+v", verified, res)
		}
		compareRows(t, rowsIn(t, dir), rowsIn(t, restoredDir))
		copyObjects(t, savedObjects, filepath.Join(restoredDir, "delivery"))

		if _, _, err := recovery.Run(recovery.Config{Dir: dir, Random: rand.Reader, Now: time.Now}); err != nil {
			t.Fatal(err)
		}
		for _, after := range []struct {
			name, dir  string
			accessKeys int
		}{{"restore", restoredDir, 0}, {"recover", dir, 1}} {
			c := start(t, 1, after.dir, configure, bucketsInDataDir(t, after.dir))
			got := describe(t, c)
			describeServices(t, c, now, got)
			describeVideo(t, c, got)
			for _, call := range slices.Sorted(maps.Keys(want)) {
				if got[call] != want[call] {
					t.Errorf("after %s, %s returns\n%s\nwant\n%s", after.name, call, got[call], want[call])
				}
			}
			if keys, err := c.client.Keys(t.Context()); err != nil || len(keys) != after.accessKeys {
				t.Errorf("after %s there are %d access keys, want %d: %v", after.name, len(keys), after.accessKeys, err)
			}
			checkTableWorks(t, c, now)
			checkQueuesWork(t, c, acknowledged)
			c.stop(t)
		}
	})
}

const (
	kinesis    = "kinesis Kinesis_20131202"
	firehose   = "firehose Firehose_20150804"
	glue       = "glue AWSGlue"
	pipelines  = "datapipeline DataPipeline"
	athena     = "athena AmazonAthena"
	dynamoDB   = "dynamodb DynamoDB_20120810"
	cloudWatch = "monitoring GraniteServiceVersion20100801"

	home, abroad = "us-east-1", "eu-west-1"
	ordersARN    = `"arn:aws:kinesis:us-east-1:000000000000:stream/orders"`
)

// awsCall is a request of the AWS protocol.
type awsCall struct{ region, service, operation, body string }

func (a awsCall) send(t *testing.T, c *cluster) string {
	t.Helper()
	name, prefix, _ := strings.Cut(a.service, " ")
	header := http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {prefix + "." + a.operation}}
	header.Set("Amz-Sdk-Invocation-Id", "7c1d6a0e-3f52-4b8e-9a41-5d2f8c6b0e13") // a put then leaves a row for its retries
	header.Set("Amz-Sdk-Request", "attempt=1")
	if a.service == dynamoDB || a.service == cloudWatch {
		header.Set("Content-Type", "application/x-amz-json-1.0")
	}
	body, _ := httpCall{a.region, name, http.MethodPost, "/", a.body, header}.send(t, c)
	return body
}

// httpCall is a signed request to the AWS port.
type httpCall struct {
	region, signingName, method, path, body string
	header                                  http.Header
}

func (h httpCall) send(t *testing.T, c *cluster) (body string, header http.Header) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), h.method, "http://"+c.nodes[0].Addr().HTTP+h.path, strings.NewReader(h.body))
	check(t, err)
	req.Close = true
	maps.Copy(req.Header, h.header)
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(h.body)))
	req.Header.Set("X-Amz-Content-Sha256", hash)
	dummy := aws.Credentials{AccessKeyID: "dummy", SecretAccessKey: "dummy"}
	check(t, v4.NewSigner().SignHTTP(t.Context(), dummy, req, hash, h.signingName, h.region, time.Now()))
	resp, err := testnet.HTTPClient(t).Do(req)
	check(t, err)
	defer func() { check(t, resp.Body.Close()) }()
	data, err := io.ReadAll(resp.Body)
	check(t, err)
	if resp.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s %s: %s %s", h.method, h.path, h.header.Get("X-Amz-Target"), resp.Status, data)
	}
	return string(data), resp.Header
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func populate(t *testing.T, c *cluster) {
	t.Helper()
	ctx := t.Context()
	c.create(t, "orders", 1)
	c.create(t, "packed", 16)
	testenv.Eventually(t, "the row of strict mode is written", func() bool { // the API writes it only on nodes in that mode
		return slices.ContainsFunc(c.nodes, func(n *node.Node) bool {
			_, err := n.Broker().Cluster().ProposeMetadata(ctx, &metadata.RequireStrictAuth{})
			return err == nil
		})
	})
	check(t, c.put(ctx, newLedger(), "packed", "packed", 100, 10))
	check(t, c.put(ctx, newLedger(), "orders", "plain", 5, 10))
	for _, call := range []awsCall{
		{home, kinesis, "AddTagsToStream", `{"StreamName":"orders","Tags":{"team":"shop"}}`},
		{home, kinesis, "IncreaseStreamRetentionPeriod", `{"StreamName":"orders","RetentionPeriodHours":48}`},
		{home, kinesis, "StartStreamEncryption", `{"StreamName":"orders","EncryptionType":"KMS","KeyId":"alias/aws/kinesis"}`},
		{home, kinesis, "RegisterStreamConsumer", `{"StreamARN":` + ordersARN + `,"ConsumerName":"audit"}`},
		{home, kinesis, "PutResourcePolicy", `{"ResourceARN":` + ordersARN + `,"Policy":` + fmt.Sprintf("%q", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow",`+
			`"Principal":{"AWS":"arn:aws:iam::111111111111:root"},"Action":"kinesis:GetRecords","Resource":`+ordersARN+`}]}`) + `}`},
		{home, kinesis, "UpdateAccountSettings", `{"MinimumThroughputBillingCommitment":{"Status":"ENABLED"}}`},
		{home, firehose, "CreateDeliveryStream", `{"DeliveryStreamName":"lake","Tags":[{"Key":"team","Value":"data"}],` +
			`"ExtendedS3DestinationConfiguration":{"RoleARN":"arn:aws:iam::000000000000:role/any","BucketARN":"arn:aws:s3:::lake"}}`},
		{home, glue, "CreateDatabase", `{"DatabaseInput":{"Name":"web"}}`},
		{home, glue, "CreateTable", `{"DatabaseName":"web","TableInput":{"Name":"clicks","PartitionKeys":[{"Name":"year","Type":"int"}],` +
			`"StorageDescriptor":{"Columns":[{"Name":"id","Type":"bigint"}]}}}`},
		{home, glue, "CreatePartition", `{"DatabaseName":"web","TableName":"clicks","PartitionInput":{"Values":["2026"]}}`},
		{home, glue, "CreateCrawler", `{"Name":"raw","Role":"any","DatabaseName":"web","Targets":{"S3Targets":[{"Path":"s3://files/a/"}]}}`},
		{home, athena, "CreateWorkGroup", `{"Name":"analysts","Description":"reports"}`},
		{home, glue, "CreateRegistry", `{"RegistryName":"shop"}`},
		{home, glue, "CreateSchema", `{"RegistryId":{"RegistryName":"shop"},"SchemaName":"order","DataFormat":"JSON","SchemaDefinition":"{\"type\":\"object\"}"}`},
		{abroad, glue, "CreateJob", `{"Name":"nightly","Role":"any","Command":{"ScriptLocation":"s3://files/job.py"},"DefaultArguments":{"--day":"1"}}`},
		{abroad, glue, "CreateWorkflow", `{"Name":"nightly"}`},
		{abroad, glue, "CreateTrigger", `{"Name":"start","WorkflowName":"nightly","Type":"ON_DEMAND","Actions":[{"JobName":"nightly"}]}`},
		{abroad, pipelines, "CreatePipeline", `{"name":"export","uniqueId":"1"}`},
		{abroad, glue, "CreateDatabase", `{"DatabaseInput":{"Name":"abroad"}}`},
		{abroad, kinesis, "CreateStream", `{"StreamName":"abroad","ShardCount":1}`},
	} {
		call.send(t, c)
		_, err := c.client.WaitActive(ctx, "orders")
		check(t, err)
	}
	once := stream.Once{Producer: stream.ProducerID{1}, Epoch: 1, Sequence: 1}
	_, err := c.client.PutOnce(ctx, "orders", once, []client.Record{{PartitionKey: "k", Data: []byte("encrypted, with a producer ID")}})
	check(t, err)

	// Signing out writes such a document, but needs strict mode.
	check(t, c.nodes[0].Broker().SetDocument(ctx, "console/signed-out/RNLKEY", 0, []byte(`{"through":4102444800}`)))

	// After finalize, a page of partitions remains only if one of them is too long for a row.
	const oldTable = "/000000000000/us-east-1/web/old"
	check(t, c.nodes[0].Broker().SetDocument(ctx, "catalog/table"+oldTable, 0,
		[]byte(`{"Format":1,"Table":{"ID":"OLD","Versions":[{"Name":"old","PartitionKeys":[{"Name":"k"}]}]}}`)))
	check(t, c.nodes[0].Broker().SetDocument(ctx, "catalog/partitions"+oldTable+"/old/00", 0,
		fmt.Appendf(nil, `{"Format":1,"Partitions":[{"Values":["%020000d"]}]}`, 1)))
	time.Sleep(6 * time.Second) // the catalog records that in a row, which must be in the backup

	// The event stays in its outbox, because the stream does not exist.
	txn := kv.Txn{
		If: []kv.Condition{{Key: []byte("k")}}, Put: []kv.Put{{Key: []byte("k"), Value: []byte("v")}},
		Emit: []kv.Event{{Stream: "missing", PartitionKey: "k", Data: []byte("undelivered")}},
	}
	_, err = c.nodes[0].KV().Commit(ctx, "p", txn)
	check(t, err)

	var leases client.Leases
	testenv.Eventually(t, "a lease", func() bool {
		leases, err = c.client.Heartbeat(ctx, "orders", client.Heartbeat{Group: "billing", Member: "one", Start: client.Horizon()})
		return err == nil && len(leases.Leases) == 1
	})
	errs, err := c.client.Checkpoint(ctx, "orders", "billing", "one", []client.ShardCheckpoint{{HeldLease: leases.Leases[0].HeldLease, Next: 3, Note: []byte("note")}})
	if err != nil || errs[0] != nil {
		t.Fatal(err, errs)
	}
	_, err = c.client.Heartbeat(ctx, "orders", client.Heartbeat{Group: "billing", Member: "one", Leave: true})
	check(t, err)

	_, err = c.client.UpdateShardCount(ctx, "orders", 2)
	check(t, err)
	_, err = c.client.WaitActive(ctx, "orders")
	check(t, err)
	_, err = c.client.CreateKey(ctx, client.KeySpec{User: "ann"})
	check(t, err)
	check(t, c.client.SetUndoPeriod(ctx, time.Hour))
	c.create(t, "kept", 1)
	check(t, c.put(ctx, newLedger(), "kept", "kept", 5, 10))
	check(t, c.client.DeleteStream(ctx, "kept"))
	check(t, c.client.WaitDeleted(ctx, "kept"))
	testenv.Eventually(t, "the start of delivery", func() bool {
		d, err := c.client.DescribeDelivery(ctx, "lake")
		return err == nil && len(d.Shards) > 0 && !slices.ContainsFunc(d.Shards, func(s client.DeliveryShard) bool { return s.Node == "" })
	})
	check(t, c.client.PauseDelivery(ctx, "lake"))
	awsCall{home, firehose, "PutRecord", `{"DeliveryStreamName":"lake","Record":{"Data":"dW5kZWxpdmVyZWQ="}}`}.send(t, c)
	testenv.Eventually(t, "the end of all changes", func() bool {
		return !strings.Contains(fmt.Sprint(describe(t, c)), "CREATING")
	})
}

// populateDeletedName leaves the row of a deleted stream's name. A name gets one only if its stream is created and
// deleted within the same second. Any stream that is created or deleted in a later second removes the row, so this
// must be the last change to the streams.
func populateDeletedName(t *testing.T, c *cluster) {
	t.Helper()
	ctx := t.Context()
	testenv.Eventually(t, "the row of a deleted stream's name", func() bool {
		c.create(t, "deleted", 1)
		check(t, c.client.DeleteAndPurgeStream(ctx, "deleted"))
		check(t, c.client.WaitDeleted(ctx, "deleted"))
		check(t, c.nodes[0].Broker().Cluster().ReadBarrier(ctx))
		_, row, err := c.nodes[0].Broker().Cluster().Store().Get(key.MetaName("deleted"))
		return err == nil && row.Close() == nil
	})
}

// describe returns what the APIs say about the state that populate creates.
func describe(t *testing.T, c *cluster) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, call := range []awsCall{
		{home, kinesis, "ListStreams", `{}`},
		{home, kinesis, "DescribeStream", `{"StreamName":"orders"}`},
		{home, kinesis, "ListTagsForStream", `{"StreamName":"orders"}`},
		{home, kinesis, "ListStreamConsumers", `{"StreamARN":` + ordersARN + `}`},
		{home, kinesis, "GetResourcePolicy", `{"ResourceARN":` + ordersARN + `}`},
		{home, kinesis, "DescribeAccountSettings", `{}`},
		{home, firehose, "DescribeDeliveryStream", `{"DeliveryStreamName":"lake"}`},
		{home, firehose, "ListTagsForDeliveryStream", `{"DeliveryStreamName":"lake"}`},
		{home, glue, "GetDatabases", `{}`},
		{home, glue, "GetTable", `{"DatabaseName":"web","Name":"clicks"}`},
		{home, glue, "GetPartitions", `{"DatabaseName":"web","TableName":"clicks"}`},
		{home, glue, "GetCrawler", `{"Name":"raw"}`},
		{home, athena, "GetWorkGroup", `{"WorkGroup":"analysts"}`},
		{home, glue, "GetRegistry", `{"RegistryId":{"RegistryName":"shop"}}`},
		{home, glue, "GetSchemaVersion", `{"SchemaId":{"RegistryName":"shop","SchemaName":"order"},"SchemaVersionNumber":{"LatestVersion":true}}`},
		{abroad, glue, "GetJob", `{"JobName":"nightly"}`},
		{abroad, glue, "GetWorkflow", `{"Name":"nightly","IncludeGraph":true}`},
		{abroad, pipelines, "ListPipelines", `{}`},
		{abroad, glue, "GetDatabases", `{}`},
		{abroad, kinesis, "ListStreams", `{}`},
		{abroad, kinesis, "DescribeStreamSummary", `{"StreamName":"jobs"}`},
		{abroad, kinesis, "ListTagsForResource", `{"ResourceARN":"` + queueARN("failing") + `"}`},
		queueCall("DescribeQueue", "failing", ""),
	} {
		all[call.operation+" in "+call.region] = call.send(t, c)
	}
	for _, name := range []string{"orders", "packed", "changes", "old-rows", "old-packs"} {
		all["reading "+name] = fmt.Sprint(c.read(t, name))
	}
	kept, err := c.client.ListKept(t.Context(), "")
	check(t, err)
	all["ListKept"] = fmt.Sprintf("%+v", kept)
	group, err := c.client.DescribeGroup(t.Context(), "orders", "billing")
	check(t, err)
	var positions bytes.Buffer
	for _, s := range group.Shards {
		s.Lag = 0 // grows with the clock
		fmt.Fprintf(&positions, "%+v\n", s)
	}
	all["DescribeGroup"] = positions.String()
	item, err := c.nodes[0].KV().Get(t.Context(), "p", []byte("k"))
	check(t, err)
	backlog, err := c.nodes[0].KV().Backlog(t.Context(), "p", "missing")
	check(t, err)
	all["the key-value store"] = fmt.Sprintf("%+v, %d events of %d bytes", item, backlog.Events, backlog.Bytes)
	return all
}

// awaitApplied waits until the first node has applied all that any node has. The end of the log is no
// measure of that, because the entries that begin a leader's term are never applied.
func awaitApplied(t *testing.T, c *cluster) {
	t.Helper()
	testenv.Eventually(t, "the first node to catch up", func() bool {
		s, err := c.client.ClusterStatus(t.Context())
		n, _ := s.Node(c.nodes[0].ID())
		return err == nil && !slices.ContainsFunc(s.Groups, func(g client.GroupStatus) bool {
			r, _ := n.Replica(g.ID)
			return g.Leader == "" || slices.ContainsFunc(c.nodes, func(peer *node.Node) bool {
				status, _ := s.Node(peer.ID())
				other, _ := status.Replica(g.ID)
				return r.Applied < other.Applied
			})
		})
	})
}
