//go:build faults && integration && linux

package services

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	floodStream, idleStream = "flood", "idle"
	firstShard              = "shardId-000000000000"
)

type object = map[string]any

// flood sends large requests to every service. Any of them may be refused, but each kind must keep succeeding.
type flood struct {
	*scenario
	ctx     context.Context
	cancel  context.CancelFunc
	callers sync.WaitGroup

	mu      sync.Mutex
	tallies map[string]tally
}

type tally struct {
	succeeded, failed int
	lastError         error
}

func startFlood(s *scenario) *flood {
	f := &flood{scenario: s, tallies: map[string]tally{}}
	f.ctx, f.cancel = context.WithCancel(s.t.Context())
	s.t.Cleanup(f.stop)
	workload.CreateStream(s.t, s.client, idleStream, client.StreamSpec{Shards: 1})
	workload.CreateStream(s.t, s.client, floodStream, client.StreamSpec{Shards: 4})
	f.streams()
	f.deliveries()
	f.queue()
	f.table()
	f.lake()
	f.repeat("invoke", 8, f.request("lambda", "POST /2015-03-31/functions/events/invocations", "", object{"padding": make([]byte, 1<<20)}))
	f.repeat("metrics", 1, f.request("monitoring", "POST /", "GraniteServiceVersion20100801.PutMetricData",
		object{"Namespace": "flood", "MetricData": slices.Repeat([]object{{"MetricName": "m", "Value": 1}}, 1000)}))
	return f
}

func (f *flood) streams() {
	// Noise fills the buffers of replication and the cache. Zeros take their memory only when they are read.
	zeros := make([]byte, 500_000)
	for i := range 16 {
		c, data := workload.Connect(f.t, f.nodes.Endpoint()), zeros
		if i%4 > 0 {
			data = testenv.Noise(fmt.Sprint(i), len(zeros))
		}
		f.repeat("put", 1, func() error {
			_, err := c.Put(f.ctx, floodStream, client.Record{PartitionKey: fmt.Sprint(i), Data: data})
			return err
		})
	}
	f.repeat("PutRecords", 3, f.request("kinesis", "POST /", "Kinesis_20131202.PutRecords",
		object{"StreamName": floodStream, "Records": slices.Repeat([]object{{"PartitionKey": "k", "Data": zeros}}, 8)}))
	iterator, err := f.client.Iterator(f.ctx, floodStream, firstShard, client.Horizon())
	f.check(err)
	f.repeat("GetRecords", 8, f.request("kinesis", "POST /", "Kinesis_20131202.GetRecords", object{"ShardIterator": iterator}))
	reader := workload.Connect(f.t, f.nodes.Endpoint())
	f.repeat("read", 8, func() error {
		_, _, err := reader.Read(f.ctx, iterator, 1000)
		return err
	})
	browser := runnelv1.NewBrowseServiceClient(f.dial())
	f.repeat("browse", 2, func() error {
		pages, err := browser.BrowseRecords(f.ctx, &runnelv1.BrowseRecordsRequest{Stream: floodStream, Limit: 10})
		for err == nil {
			if _, err = pages.Recv(); errors.Is(err, io.EOF) {
				return nil
			}
		}
		return err
	})
}

// deliveries starts delivery streams that buffer as much and as long as they may.
func (f *flood) deliveries() {
	for i, source := range []string{"", floodStream, floodStream} {
		name := fmt.Sprint("flood", i)
		f.check(f.client.CreateDelivery(f.ctx, name, source, client.Bucket{Name: name, BufferMiB: 128, BufferFor: 15 * time.Minute, Compression: "Snappy"}))
	}
	f.repeat("PutRecordBatch", 4, f.request("firehose", "POST /", "Firehose_20150804.PutRecordBatch",
		object{"DeliveryStreamName": "flood0", "Records": slices.Repeat([]object{{"Data": make([]byte, 500_000)}}, 4)}))
}

func (f *flood) queue() {
	c := workload.Connect(f.t, f.nodes.Endpoint())
	workload.CreateStream(f.t, c, "jobs-flood", client.StreamSpec{Mode: client.OnDemand})
	_, err := c.Queues().CreateQueue(f.ctx, &runnelv1.CreateQueueRequest{Name: "flood", Stream: "jobs-flood"})
	f.check(err)
	f.repeat("receive", 8, func() error {
		_, err := c.Put(f.ctx, "jobs-flood", client.Record{PartitionKey: "k", Data: make([]byte, 500_000)})
		if err == nil {
			_, err = c.Queues().ReceiveQueueRecords(f.ctx, &runnelv1.ReceiveQueueRecordsRequest{Queue: "flood"})
		}
		return err
	})
}

func (f *flood) table() {
	call := func(operation string, input object) func() error {
		input["TableName"] = "flood"
		return f.request("dynamodb", "POST /", "DynamoDB_20120810."+operation, input)
	}
	f.check(call("CreateTable", object{
		"BillingMode": "PAY_PER_REQUEST", "KeySchema": []object{{"AttributeName": "k", "KeyType": "HASH"}},
		"AttributeDefinitions": []object{{"AttributeName": "k", "AttributeType": "S"}},
	})())
	for i := range 16 {
		f.repeat("PutItem", 1, call("PutItem", object{"Item": object{"k": object{"S": fmt.Sprint(i)}, "v": object{"B": make([]byte, 350_000)}}}))
	}
	f.repeat("Scan", 32, call("Scan", object{}))
}

// lake uploads an object, crawls it, and queries the table that the crawler makes.
func (f *flood) lake() {
	f.check(f.request("s3", "PUT /lake", "", nil)())
	upload := f.request("s3", "PUT /lake/raw/a.json", "", object{"v": make([]byte, 500_000)})
	f.check(upload())
	f.repeat("PutObject", 4, f.request("s3", "PUT /lake/large", "", make([]byte, 2<<20)))
	f.check(f.request("glue", "POST /", "AWSGlue.CreateCrawler",
		object{"Name": "raw", "Role": "any", "DatabaseName": "lake", "Targets": object{"S3Targets": []object{{"Path": "s3://lake/raw/"}}}})())
	f.repeat("crawl", 1, f.request("glue", "POST /", "AWSGlue.StartCrawler", object{"Name": "raw"}))
	f.repeat("query", 2, func() error { return f.nodes.CLI().Run(f.t, "query", "SELECT length(v) FROM lake.raw").Err() })
}

// request returns a function that sends a request to the AWS port. The node does not verify its signature.
func (f *flood) request(service, route, target string, input any) func() error {
	var body []byte
	if input != nil {
		var err error
		body, err = json.Marshal(input)
		f.check(err)
	}
	method, path, _ := strings.Cut(route, " ")
	return func() error {
		r, err := http.NewRequestWithContext(f.ctx, method, f.nodes[0].URL()+path, bytes.NewReader(body))
		if err != nil {
			return err
		}
		now := time.Now().UTC().Format("20060102T150405Z")
		r.Header.Set("X-Amz-Date", now)
		r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=test/%s/us-east-1/%s/aws4_request, SignedHeaders=host, Signature=%064d", now[:8], service, 0))
		if target != "" {
			r.Header.Set("X-Amz-Target", target)
			r.Header.Set("Content-Type", "application/x-amz-json-"+cmp.Or(map[string]string{"dynamodb": "1.0", "monitoring": "1.0"}[service], "1.1"))
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			text, _ := io.ReadAll(resp.Body)
			return fmt.Errorf("%s: %s", resp.Status, text)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
}

// repeat starts callers. All begin a call at the same moment of each period, which makes peaks of
// memory without filling the disk.
func (f *flood) repeat(kind string, callers int, call func() error) {
	const period = 3 * time.Second
	f.count(kind, func(*tally) {}) // so that a kind that never returns is missed
	for range callers {
		f.callers.Go(func() {
			for ; f.ctx.Err() == nil; time.Sleep(time.Until(time.Now().Truncate(period).Add(period))) {
				if err := call(); err != nil {
					f.count(kind, func(t *tally) { t.failed, t.lastError = t.failed+1, err })
				} else {
					f.count(kind, func(t *tally) { t.succeeded++ })
				}
			}
		})
	}
}

func (f *flood) count(kind string, change func(*tally)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tallies[kind]
	change(&t)
	f.tallies[kind] = t
}

func (f *flood) snapshot() map[string]tally {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.tallies)
}

// awaitProgress waits until each kind of call has succeeded five more times.
func (f *flood) awaitProgress() {
	for kind, before := range f.snapshot() {
		testenv.Within(f.t, 90*time.Second, kind+" succeeds", func() error {
			if now := f.snapshot()[kind]; now.succeeded < before.succeeded+5 {
				return errors.Join(fmt.Errorf("%v", f), now.lastError)
			}
			return nil
		})
	}
}

func (f *flood) stop() {
	f.cancel()
	f.callers.Wait()
}

func (f *flood) String() string {
	var all []string
	for kind, t := range f.snapshot() {
		all = append(all, fmt.Sprintf("%s %d of %d", kind, t.succeeded, t.succeeded+t.failed))
	}
	slices.Sort(all)
	return "succeeded: " + strings.Join(all, ", ")
}
