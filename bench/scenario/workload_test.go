package scenario_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overgrpc"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/objectstore"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// samples is a source that repeats seven JSON payloads, some of them shorter than a stamp.
type samples struct {
	batch int
	next  atomic.Int64
}

func (s *samples) Next(int, time.Time) *load.Batch {
	records := make([]client.Record, s.batch)
	for i := range records {
		n := s.next.Add(1)
		records[i] = client.Record{PartitionKey: fmt.Sprint(n), Data: fmt.Appendf(nil, `{"n":"%s"}`, strings.Repeat("x", int(n%7)*3))}
	}
	return load.NewBatch(records)
}

// sampleLoad returns a load of 100 samples per second for four seconds.
func sampleLoad(t *testing.T, n *testcluster.Node, opts ...client.Option) scenario.Config {
	t.Helper()
	service, err := overgrpc.New(n.Addr(), 1, append(opts, client.WithDialOptions(testnet.DialOption(t)))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Close() })
	return scenario.Config{
		Service: service, Shards: 3, Callers: 8, Batch: 5, Pace: load.Pace{Rate: 100}, Duration: 4 * time.Second, Sizes: load.Fixed(30),
		Source:  func(_, batch int) load.Source { return &samples{batch: batch} },
		Readers: 2, Checkpoints: time.Second,
	}
}

func runLoad(ctx context.Context, t *testing.T, name string, cfg scenario.Config) (*figures.Report, error) {
	t.Helper()
	run, err := scenario.New(name, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return run.Do(ctx)
}

// mustReadAll runs a load in which every stored record must be read and timed so many times.
func mustReadAll(t *testing.T, name string, cfg scenario.Config, copies int64) *figures.Report {
	t.Helper()
	r, err := runLoad(t.Context(), t, name, cfg)
	if err != nil {
		t.Fatal(err)
	}
	if want := copies * r.Put.Records; want == 0 || r.Read.Records != want || r.Read.Latency.Count() != want || r.Read.Bytes != copies*r.Put.Bytes || r.Read.Unread != 0 {
		t.Fatalf("stored %d records of %d bytes; read %d of %d bytes, timed %d, and left %d",
			r.Put.Records, r.Put.Bytes, r.Read.Records, r.Read.Bytes, r.Read.Latency.Count(), r.Read.Unread)
	}
	return r
}

func totalOf(t *testing.T, r *figures.Report, name string) int64 {
	t.Helper()
	for _, total := range r.Totals {
		if total.Name == name {
			return total.Value
		}
	}
	t.Fatalf("no total %q in %v", name, r.Totals)
	return 0
}

func TestSourceIsTimedWithoutStamps(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		c, cfg := n.Client(t), sampleLoad(t, n)
		testcluster.Create(t, c, "s", 1)
		cfg.Stream, cfg.Idle = "s", time.Second
		r := mustReadAll(t, "mixed", cfg, 2)
		// A record waits for the next poll, which comes once a second.
		if median, longest := r.Read.Latency.At(0.5), r.Read.Latency.At(1); median < 400*time.Millisecond || median > 600*time.Millisecond || longest > 1100*time.Millisecond {
			t.Errorf("the median latency is %v, and the highest %v", median, longest)
		}
		iterator, err := c.Iterator(t.Context(), "s", stream.ShardName(0), client.Horizon())
		if err != nil {
			t.Fatal(err)
		}
		page, _, err := c.Read(t.Context(), iterator, 0)
		if err != nil {
			t.Fatal(err)
		}
		var intact int64
		for record := range page.Records() {
			if string(bytes.ReplaceAll(record.Data, []byte("x"), nil)) == `{"n":""}` {
				intact++
			}
		}
		if intact != r.Put.Records {
			t.Errorf("%d of %d records are stored as they were given", intact, r.Put.Records)
		}
		cfg.Push = true
		mustReadAll(t, "fanout", cfg, 2)
		for _, name := range []string{"queue", "verify", "soak"} {
			cfg.Stream, cfg.ReceiveBatch = "", 1
			if _, err := scenario.New(name, cfg); err == nil || !strings.Contains(err.Error(), "writes its own payloads") {
				t.Errorf("%s with a source: %v", name, err)
			}
		}
	})
}

// duringLoad calls do in the background once the first put has ended.
func duringLoad(cfg *scenario.Config, do func()) (wait func()) {
	var started atomic.Bool
	done := make(chan struct{})
	cfg.OnPut = func(*load.Call) {
		if started.CompareAndSwap(false, true) {
			go func() { defer close(done); do() }()
		}
	}
	return func() { <-done }
}

// onlyGroup returns the name of the only consumer group of the stream s.
func onlyGroup(t *testing.T, c *client.Client) string {
	groups, _, err := c.ListGroups(t.Context(), "s", "", 0)
	if err != nil || len(groups) != 1 {
		t.Errorf("groups %v: %v", groups, err)
		return ""
	}
	return groups[0].Name
}

func TestGroupAgreesWithTheServer(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		var checkpoints atomic.Int64
		count := grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if r, ok := req.(*runnelv1.CheckpointRequest); ok {
				checkpoints.Add(int64(len(r.GetCheckpoints())))
			}
			return invoke(ctx, method, req, resp, cc, opts...)
		})
		c, cfg := n.Client(t), sampleLoad(t, n, client.WithDialOptions(count))
		testcluster.Create(t, c, "s", 3)
		if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "before the load"}); err != nil {
			t.Fatal(err)
		}
		cfg.Stream = "s"
		wait := duringLoad(&cfg, func() {
			time.Sleep(2500 * time.Millisecond)
			info, err := c.DescribeGroup(t.Context(), "s", onlyGroup(t, c))
			if err != nil || len(info.MemberList) != 2 || info.MemberList[0].Shards == 0 || info.MemberList[1].Shards == 0 || info.Shards[0].Lag > 2*time.Second {
				t.Errorf("the group is %+v: %v", info, err)
			}
			if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "another writer"}); err != nil {
				t.Error(err)
			}
		})
		r := mustReadAll(t, "group", cfg, 1)
		wait()
		want := fmt.Sprintf("[{duplicates 0} {other records 1} {checkpoints %d} {rejected checkpoints 0} {shard reassignments 0}]", checkpoints.Load())
		if got := fmt.Sprint(r.Totals); got != want || checkpoints.Load() < 9 || r.Read.Latency.At(1) > 100*time.Millisecond {
			t.Errorf("got  %s with a latency of %v\nwant %s", got, r.Read.Latency.At(1), want)
		}
		if groups, _, err := c.ListGroups(t.Context(), "s", "", 0); err != nil || len(groups) > 0 {
			t.Errorf("the load has left %v: %v", groups, err)
		}
	})
}

// A reset to the start makes the group read records again.
func TestGroupCountsDuplicates(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		c, cfg := n.Client(t), sampleLoad(t, n)
		testcluster.Create(t, c, "s", 1)
		cfg.Stream, cfg.Duration = "s", 10*time.Second
		defer duringLoad(&cfg, func() {
			time.Sleep(2 * time.Second)
			if err := c.ResetGroup(t.Context(), "s", onlyGroup(t, c), client.Horizon()); err != nil {
				t.Error(err)
			}
		})()
		r := mustReadAll(t, "group", cfg, 1)
		if duplicates := totalOf(t, r, "duplicates"); duplicates < 200 || duplicates > r.Put.Records || totalOf(t, r, "shard reassignments") == 0 {
			t.Errorf("%v for %d records", r.Totals, r.Put.Records)
		}
	})
}

// A member that resumes too far ahead loses records, which no lag may hide.
func TestGroupReportsSkippedRecords(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		c := n.Client(t)
		testcluster.Create(t, c, "s", 1)
		var resetting atomic.Bool
		skip := grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			err := invoke(ctx, method, req, resp, cc, opts...)
			if r, ok := resp.(*runnelv1.HeartbeatResponse); ok && resetting.Load() && len(r.GetLeases()) > 0 {
				r.Leases[0].From = &runnelv1.From{Kind: runnelv1.From_KIND_LATEST}
				time.Sleep(time.Second)
			}
			return err
		})
		cfg := sampleLoad(t, n, client.WithDialOptions(skip))
		cfg.Stream, cfg.Duration = "s", 12*time.Second
		defer duringLoad(&cfg, func() {
			resetting.Store(true)
			if err := c.ResetGroup(t.Context(), "s", onlyGroup(t, c), client.Latest()); err != nil {
				t.Error(err)
			}
		})()
		r, err := runLoad(t.Context(), t, "group", cfg)
		if !errors.Is(err, scenario.ErrBroken) {
			t.Fatalf("the run ended with %v", err)
		}
		if missing := r.Put.Records - r.Read.Records; missing == 0 || r.Read.Unread != missing || r.Checked.Broken["skipped by the consumer group"] != int(missing) {
			t.Errorf("%d records are missing, and the report has %d unread and %v", missing, r.Read.Unread, r.Checked.Broken)
		}
		onlyGroup(t, c) // it is kept
	})
}

// directoryBuckets are the buckets in a directory, which a node delivers to.
type directoryBuckets struct{ *objectstore.Buckets }

func (d directoryBuckets) Create(_ context.Context, name string) error {
	return os.Mkdir(filepath.Join(d.Dir(), name), 0o700)
}

// Delete fails if the bucket has an object, as S3 does.
func (d directoryBuckets) Delete(_ context.Context, name string) error {
	if left := d.objects(name); len(left) > 0 {
		return fmt.Errorf("the bucket has %v", left)
	}
	return os.RemoveAll(filepath.Join(d.Dir(), name))
}

func (d directoryBuckets) Open(_ context.Context, name string) (destination.Archive, error) {
	store, err := d.Bucket(name, "")
	return store.(destination.Archive), err
}

// objects returns the size of each object of a bucket.
func (d directoryBuckets) objects(bucket string) (sizes []int64) {
	_ = filepath.Walk(filepath.Join(d.Dir(), bucket), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			sizes = append(sizes, info.Size())
		}
		return err
	})
	return sizes
}

func deliveryLoad(t *testing.T) (*client.Client, scenario.Config, directoryBuckets) {
	t.Helper()
	all, err := objectstore.Open(t.Context(), objectstore.Config{Location: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) { cfg.Delivery.Buckets = all.Bucket })
	cfg := sampleLoad(t, n)
	cfg.Delivery = scenario.Delivery{Buckets: directoryBuckets{all}, To: client.Bucket{BufferMiB: 1, BufferFor: 2 * time.Second, Compression: "GZIP"}}
	return n.Client(t), cfg, directoryBuckets{all}
}

func TestTemporaryDelivery(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c, cfg, buckets := deliveryLoad(t)
		for _, cfg.Delivery.Direct = range []bool{false, true} {
			r := mustReadAll(t, "delivery", cfg, 1)
			// Records arrive evenly, and wait for a buffer of two seconds.
			if low, high := r.Read.Latency.At(0.1), r.Read.Latency.At(0.9); low > 500*time.Millisecond || high < 1700*time.Millisecond || r.Read.Latency.At(1) > 2300*time.Millisecond {
				t.Errorf("direct %v: latencies from %v to %v, and at most %v", cfg.Delivery.Direct, low, high, r.Read.Latency.At(1))
			}
		}
		ctx, interrupt := context.WithCancel(t.Context())
		duringLoad(&cfg, interrupt)
		if r, err := runLoad(ctx, t, "delivery", cfg); err != nil || !r.Interrupted || r.Read.Records != r.Put.Records {
			t.Errorf("an interrupted run: %v", err)
		}
		deliveries, err := c.Deliveries(t.Context())
		left, _ := filepath.Glob(filepath.Join(buckets.Dir(), "bench-*"))
		if err != nil || len(deliveries) > 0 || len(left) > 0 {
			t.Errorf("the loads have left %v and %v: %v", deliveries, left, err)
		}
	})
}

func TestExistingDeliveryAgreesWithTheServer(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c, cfg, buckets := deliveryLoad(t)
		create := func(name, more string) {
			t.Helper()
			to := `{"ExtendedS3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::lake",
				"CompressionFormat": "Snappy", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 1},
				"ProcessingConfiguration": {"Enabled": true, "Processors": [` + more + `]}}}`
			if err := c.CreateDeliveryTo(t.Context(), name, "", to); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			cfg.Delivery.Name = name
		}
		create("mine", `{"Type": "AppendDelimiterToRecord"}`)
		r := mustReadAll(t, "delivery", cfg, 1)
		d, err := c.DescribeDelivery(t.Context(), "mine")
		if err != nil {
			t.Fatal(err)
		}
		var stored int64
		for _, size := range buckets.objects("lake") {
			stored += size
		}
		want := fmt.Sprintf("[{objects %d} {bytes in the bucket %d} {bytes before compression %d} {other lines 0}]", d.Node.Objects, stored, r.Put.Bytes+r.Put.Records)
		if got := fmt.Sprint(r.Totals); got != want || int64(d.Node.Records) != r.Read.Records || len(buckets.objects("lake")) != int(d.Node.Objects) {
			t.Errorf("got  %s and %d records\nwant %s and %d", got, r.Read.Records, want, d.Node.Records)
		}

		wait := duringLoad(&cfg, func() {
			if err := c.PauseDelivery(t.Context(), "mine"); err != nil {
				t.Error(err)
			}
		})
		r, err = runLoad(t.Context(), t, "delivery", cfg)
		wait()
		if err == nil || !strings.Contains(err.Error(), "is paused") || r.Read.Unread == 0 || r.Read.Unread != r.Put.Records-r.Read.Records {
			t.Errorf("a pause during the load left %d records unread: %v", r.Read.Unread, err)
		}
		if r, err := runLoad(t.Context(), t, "delivery", cfg); r != nil || err == nil || !strings.Contains(err.Error(), "it is paused") {
			t.Errorf("a paused delivery stream: %v", err)
		}
		create("splits", `{"Type": "RecordDeAggregation", "Parameters": [{"ParameterName": "SubRecordType", "ParameterValue": "JSON"}]}`)
		if r, err := runLoad(t.Context(), t, "delivery", cfg); r != nil || err == nil || !strings.Contains(err.Error(), "RecordDeAggregation processor may change them") {
			t.Errorf("a delivery stream that changes records: %v", err)
		}
	})
}
