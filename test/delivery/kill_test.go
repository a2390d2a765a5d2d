//go:build faults

package delivery

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// aside is the configuration of a bucket below which records are set aside.
const aside = `{"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::aside", "Prefix": "http/"}`

const toParquet = `{"ExtendedS3DestinationConfiguration": {
  "RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::rows", "ErrorOutputPrefix": "failed/",
  "BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 0},
  "DataFormatConversionConfiguration": {
    "SchemaConfiguration": {"DatabaseName": "test", "TableName": "rows", "RoleARN": "any"},
    "InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {}}},
    "OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}
  }
}}`

const toLarge = `{"ExtendedS3DestinationConfiguration": {
  "RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::plain", "Prefix": "large/", "CompressionFormat": "GZIP",
  "BufferingHints": {"SizeInMBs": 24, "IntervalInSeconds": 3}
}}`

func kills(t *testing.T) int {
	t.Helper()
	text := os.Getenv("RUNNEL_DELIVERY_KILLS")
	if text == "" {
		return testenv.Size(12, 40)
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("RUNNEL_DELIVERY_KILLS=%q is not a number of kills", text)
	}
	return n
}

func TestKill(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "buckets")
	kill(t, kills(t), dir, directory(dir))
}

// TestKillOnS3 does so a quarter as often while objects go to a server of S3, large ones in parts.
func TestKillOnS3(t *testing.T) {
	url := deliverytest.SeaweedFS(t)
	at := server{deliverytest.ClientOf(url)}
	for _, name := range bucketNames {
		testenv.EventuallyNoError(t, "a bucket is created", func() error { // it serves S3 before it can store
			_, err := at.client.CreateBucket(t.Context(), &awss3.CreateBucketInput{Bucket: &name})
			return err
		})
	}
	kill(t, (kills(t)+3)/4, "s3://?region=us-east-1&endpoint="+url, at)
}

// kill kills nodes that deliver at random moments: while they gather records, convert them,
// write objects, send requests, store checkpoints, and while they start. Some buckets have no
// buffer, so that there is always an object on its way; those of "large" are sent in parts.
func kill(t *testing.T, total int, buckets string, in place) {
	table := newWarehouse(t)
	credentials := []string{"AWS_ACCESS_KEY_ID=" + deliverytest.BucketKey, "AWS_SECRET_ACCESS_KEY=" + deliverytest.BucketSecret}
	c := processes.StartCluster(t, processes.Runnel(t, credentials...), 3, "--delivery-to", buckets, "--delivery-local=on")
	to, random := workload.Connect(t, c.Endpoint(), client.WithTimeout(20*time.Second)), testenv.Rand(t)
	e := newEndpoint(t)
	w := &writer{client: to, random: random, accepted: map[string]map[string]bool{}}
	w.create(t, e.server.URL, table.configuration())
	w.putOne(t, "warehouse")

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	seen := newObjects(in)
	var all sync.WaitGroup
	defer all.Wait()
	for _, name := range []string{"plain", "plain", "rows", "http", "large", "warehouse"} {
		all.Go(func() { w.write(ctx, name) })
	}
	watched := make(chan error, 1)
	watching, unwatch := context.WithCancel(t.Context())
	defer unwatch()
	go func() { watched <- seen.watch(watching) }()

	sleepUpTo := func(d time.Duration) { time.Sleep(time.Duration(random.Int64N(int64(d)))) }
	for i := range total {
		sleepUpTo(2 * time.Second) // the clock, because nothing that a node does may choose the moment
		n := c[random.IntN(len(c))]
		n.Kill()
		if i%4 == 3 { // others take its shards, if it stays away
			sleepUpTo(time.Second)
		}
		n.Launch()
		if i%5 == 4 {
			sleepUpTo(300 * time.Millisecond)
			n.Kill()
			n.Launch()
		}
		n.WaitReady()
	}
	stop()
	all.Wait()
	delivering, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	err := testenv.Poll(delivering, func() error {
		if err := seen.look(); err != nil {
			t.Fatal(err)
		}
		if missing := cmp.Or(w.missing(seen, e), table.missing(t, w.accepted["warehouse"], seen)); missing != "" {
			return errors.New(missing)
		}
		return nil
	})
	if err != nil {
		t.Errorf("not delivered: %v", err)
	}
	unwatch()
	if err := <-watched; err != nil {
		t.Error(err)
	}
	for _, problem := range seen.repeated() {
		t.Error(problem)
	}
	t.Logf("%d kills; accepted %s; %d objects, %d requests", total, w, len(seen.byName), e.requests.Load())
}

// writer puts records, and knows which were accepted.
type writer struct {
	client *client.Client
	random *rand.Rand

	mu       sync.Mutex
	made     int
	accepted map[string]map[string]bool // by delivery stream
}

func (w *writer) create(t *testing.T, endpoint, toWarehouse string) {
	t.Helper()
	ctx := t.Context()
	if err := w.client.CreateStream(ctx, "orders", client.StreamSpec{Shards: 4}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.client.PutSchema(ctx, client.Schema{Database: "test", Table: "rows", Columns: []client.Column{{Name: "id", Type: "string"}}}); err != nil {
		t.Fatal(err)
	}
	workload.Create(t, "the delivery stream plain", func() error {
		return w.client.CreateDelivery(ctx, "plain", "orders", client.Bucket{Name: "plain", BufferMiB: 1, Compression: "GZIP"})
	})
	for name, where := range map[string]string{"rows": toParquet, "large": toLarge, "warehouse": toWarehouse, "http": `{"HttpEndpointDestinationConfiguration": {
		"EndpointConfiguration": {"Url": "` + endpoint + `"}, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 1}, "S3Configuration": ` + aside + `}}`} {
		if err := w.client.CreateDeliveryTo(ctx, name, "", where); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"plain", "rows", "http", "large", "warehouse"} {
		workload.AwaitDelivery(t, w.client, name)
	}
}

// record is a new one: "bad" ones are no JSON, and have to be set aside by rows.
func (w *writer) record(name string) (id string, data []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.made++
	id = fmt.Sprintf("%s-%d", name, w.made)
	if name == "rows" && w.made%20 == 0 {
		id = "bad-" + id
		return id, []byte(id)
	}
	if name == "large" {
		fill := make([]byte, 300_000)
		for i := 0; i < len(fill); i += 8 {
			binary.LittleEndian.PutUint64(fill[i:], w.random.Uint64())
		}
		return id, fmt.Appendf(nil, "{\"id\":%q,\"fill\":%q}\n", id, base64.StdEncoding.EncodeToString(fill))
	}
	return id, fmt.Appendf(nil, "{\"id\":%q}\n", id)
}

// write puts each record once: what is answered with an error may be there or not.
func (w *writer) write(ctx context.Context, name string) {
	for ctx.Err() == nil {
		var ids []string
		var records [][]byte
		pause := 40 * time.Millisecond
		if name == "large" {
			pause = time.Second
		}
		for range 1 + w.random.IntN(20) {
			id, data := w.record(name)
			ids, records = append(ids, id), append(records, data)
		}
		for i, ok := range w.put(ctx, name, records) {
			if ok {
				w.accept(name, ids[i])
			}
		}
		select {
		case <-time.After(time.Duration(w.random.Int64N(int64(pause)))):
		case <-ctx.Done():
		}
	}
}

// putOne puts records until one is accepted, so that there is something to check however the kills fall.
func (w *writer) putOne(t *testing.T, name string) {
	testenv.Eventually(t, name+" accepts a record", func() bool {
		id, data := w.record(name)
		ok := slices.Contains(w.put(t.Context(), name, [][]byte{data}), true)
		if ok {
			w.accept(name, id)
		}
		return ok
	})
}

func (w *writer) put(ctx context.Context, name string, records [][]byte) (ok []bool) {
	var results []client.PutResult
	var err error
	if name == "plain" {
		put := make([]client.Record, len(records))
		for i := range records {
			put[i] = client.Record{PartitionKey: strconv.Itoa(w.random.Int()), Data: records[i]}
		}
		results, err = w.client.PutMany(ctx, "orders", put)
	} else {
		results, err = w.client.PutDelivery(ctx, name, records)
	}
	if err != nil {
		return nil
	}
	for i := range results {
		ok = append(ok, results[i].Err == nil)
	}
	return ok
}

func (w *writer) accept(name, id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.accepted[name] == nil {
		w.accepted[name] = map[string]bool{}
	}
	w.accepted[name][id] = true
}

// missing tells of records that were accepted and are nowhere.
func (w *writer) missing(o *objects, e *endpoint) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, ids := range w.accepted {
		n, example := 0, ""
		for id := range ids {
			there := o.has(name, id) || name == "http" && e.has(id)
			if !there {
				n, example = n+1, id
			}
		}
		if n > 0 {
			return fmt.Sprintf("%d of %d records of %s, %s for example", n, len(ids), name, example)
		}
	}
	return ""
}

func (w *writer) String() string {
	return fmt.Sprintf("%d records of plain, %d of rows, %d of http, %d of large, %d of warehouse",
		len(w.accepted["plain"]), len(w.accepted["rows"]), len(w.accepted["http"]), len(w.accepted["large"]), len(w.accepted["warehouse"]))
}
