package crawlersvc

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/stream"
)

// cluster simulates nodes around one crawler's document, so that hours pass at once and faults are exact.
// test/clients/test_crawlers.py uses real nodes.
type cluster struct {
	t                *testing.T
	nodes            [3]*testNode
	started, running atomic.Int32
	generation       atomic.Int32 // determines the cluster's ID, which is "" at first

	mu      sync.Mutex
	value   []byte
	version uint32
	logged  []string
}

type testNode struct {
	*cluster
	store             *crawler.Store
	shutDown          func()
	cut, loseResponse atomic.Bool
}

func (n *testNode) Get(context.Context, string) ([]byte, uint32, error) {
	if n.cut.Load() {
		return nil, 0, stream.Errorf(stream.CodeUnavailable, "no leader")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.value, n.version, nil
}

func (n *testNode) Values(ctx context.Context, _ string) ([][]byte, error) {
	if value, version, _ := n.Get(ctx, ""); version > 0 {
		return [][]byte{value}, nil
	}
	return nil, nil
}

func (n *testNode) SetDocument(_ context.Context, _ string, version uint32, value []byte) error {
	time.Sleep(time.Millisecond) // all competing nodes have read by then
	n.mu.Lock()
	defer n.mu.Unlock()
	if version != n.version {
		return stream.Errorf(stream.CodeFenced, "another version")
	}
	if n.value, n.version = value, version+1; n.loseResponse.Swap(false) {
		return stream.Errorf(stream.CodeUnknownOutcome, "the leader changed")
	}
	return nil
}

var id = crawler.ID{Realm: stream.Realm{Account: "111111111111", Region: "eu-west-1"}, Name: "c"}

// simulate runs a test with a crawler whose crawls take five minutes. The clock begins at midnight.
func simulate(t *testing.T, test func(ctx context.Context, c *cluster, a, b *testNode)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		for i := range c.nodes {
			ctx, cancel := context.WithCancel(t.Context())
			var done sync.WaitGroup
			n := &testNode{cluster: c, shutDown: func() { cancel(); done.Wait() }}
			n.store, c.nodes[i] = &crawler.Store{Documents: n, Now: time.Now, Strict: true}, n
			n.store.Cluster = func() string { return strings.Repeat("c", int(c.generation.Load())) }
			s := &Service{newRunner(n.store, slog.New(slog.DiscardHandler), c, c.crawl)}
			done.Go(func() { c.ok(s.Run(ctx)) })
			defer n.shutDown()
		}
		d := crawler.Definition{Name: id.Name, Role: "r", DatabaseName: "d"}
		d.Targets.S3Targets = []crawler.Target{{Path: "s3://b/"}}
		owner := crawler.Owner{AccessKeyID: "K", User: "ann", Source: netip.MustParseAddr("127.0.0.1")}
		c.ok(c.nodes[0].store.Create(t.Context(), id.Realm, d, owner, map[string]string{"a": "b"}))
		test(t.Context(), c, c.nodes[0], c.nodes[1])
	})
}

func (c *cluster) crawl(ctx context.Context, _ *crawler.Crawler) (crawler.Result, error) {
	if c.started.Add(1); c.running.Add(1) > 1 {
		c.t.Error("two crawls run at once")
	}
	defer c.running.Add(-1)
	retry.Sleep(ctx, 5*time.Minute)
	return crawler.Result{Tables: crawler.Changes{Added: 1}}, ctx.Err()
}

func (c *cluster) Write(e logsink.Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logged = append(c.logged, e.ARN+": "+e.Text)
}

func (c *cluster) ok(err error) {
	if c.t.Helper(); err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) rejected(err error, text string) {
	if c.t.Helper(); err == nil || !strings.Contains(err.Error(), text) {
		c.t.Errorf("got %v, want %s", err, text)
	}
}

// after checks the number of crawls so far, and the state and message of the latest.
func (c *cluster) after(d time.Duration, want string) *crawler.Crawler {
	c.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	stored, err := c.nodes[2].store.Get(c.t.Context(), id)
	c.ok(err)
	if got := fmt.Sprintln(c.started.Load(), stored.Crawls[0].State, stored.Crawls[0].Message); !strings.HasPrefix(got, want) {
		c.t.Errorf("got %q, want %q", got, want)
	}
	return stored
}

func TestScheduleRunsOncePerCluster(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, a, b *testNode) {
		c.ok(a.store.SetSchedule(ctx, id, "cron(0/10 * * * ? *)"))
		c.after(29*time.Minute, "2 COMPLETED")
		a.shutDown()
		c.after(10*time.Minute, "3 COMPLETED")
		c.ok(b.store.PauseSchedule(ctx, id, true))
		c.after(time.Hour, "3 COMPLETED")
		c.ok(b.store.PauseSchedule(ctx, id, false))
		b.cut.Store(true)
		c.nodes[2].cut.Store(true)
		time.Sleep(62 * time.Minute)
		c.nodes[2].cut.Store(false)
		c.after(8*time.Minute, "4 COMPLETED") // one crawl for all that were missed
	})
}

func TestStopFromAnotherNode(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, a, b *testNode) {
		c.ok(a.store.Start(ctx, id))
		c.after(3*time.Minute+jobs.PollInterval/2, "1 RUNNING")
		c.rejected(b.store.Start(ctx, id), "is running")
		c.rejected(b.store.Delete(ctx, id), "is running")
		c.rejected(b.store.Update(ctx, id, crawler.Owner{}, func(*crawler.Definition) error { return nil }), "is running")
		c.ok(b.store.Stop(ctx, id))
		c.rejected(b.store.Stop(ctx, id), "already stopping")
		crawl := c.after(2*time.Second, "1 STOPPED").Crawls[0]
		if got, want := strings.Join(c.logged, "\n"), id.ARN()+": Crawl "+crawl.ID+" has ended as STOPPED."; got != want {
			c.t.Errorf("the crawler's log is %q, want %q", got, want)
		}
	})
}

func TestLostNode(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, a, b *testNode) {
		a.loseResponse.Store(true)
		c.rejected(a.store.Start(ctx, id), "leader changed")
		c.after(time.Minute, "1 RUNNING")
		a.cut.Store(true)
		c.after(crawler.Lease, "1 FAILED The node that ran the crawl stopped responding")
		c.ok(b.store.Start(ctx, id))
		a.cut.Store(false)
		c.after(time.Minute, "2 RUNNING")
		b.shutDown()
		c.after(0, "2 FAILED the node shut down")
		c.rejected(b.store.Start(ctx, id), "shutting down")
	})
}

func TestStoredFormat(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, a, _ *testNode) {
		c.ok(a.store.SetSchedule(ctx, id, "cron(1 * * * ? *)"))
		want := `{"Format":1,"Account":"111111111111","Region":"eu-west-1","Name":"c","Role":"r","DatabaseName":"d","Schedule":"cron(1 * * * ? *)",` +
			`"Targets":{"S3Targets":[{"Path":"s3://b/"}]},"SchemaChangePolicy":{"UpdateBehavior":"UPDATE_IN_DATABASE","DeleteBehavior":"DEPRECATE_IN_DATABASE"},` +
			`"RecrawlPolicy":{"RecrawlBehavior":"CRAWL_EVERYTHING"},"Owner":{"AccessKeyID":"K","User":"ann","Source":"127.0.0.1","Secure":false},"Tags":{"a":"b"},` +
			`"Version":1,"CreatedMs":946684800000,"UpdatedMs":946684800000,"DueMs":946688460000,"Crawls":[{"ID":"` + c.after(7*time.Minute, "1 COMPLETED").Crawls[0].ID +
			`","State":"COMPLETED","StartMs":946684860100,"EndMs":946685160101,"Tables":{"Added":1,"Updated":0,"Deleted":0}}]}`
		got, version, _ := a.Get(ctx, "")
		if string(got) != want {
			c.t.Errorf("got  %s\nwant %s", got, want)
		}
		c.ok(a.SetDocument(ctx, "", version, []byte(`{"Format":2}`)))
		c.rejected(a.store.Start(ctx, id), "Upgrade the node")
	})
}

func TestStepCrawlsOnce(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, a, b *testNode) {
		var ended atomic.Int32
		var starts sync.WaitGroup
		for _, n := range c.nodes {
			n.store.StepEnded = func(context.Context) { ended.Add(1) }
			starts.Go(func() { c.ok(n.store.StartStep(ctx, id, "first")) })
		}
		starts.Wait()
		c.rejected(a.store.StartStep(ctx, id, "second"), "is running")
		c.ok(a.store.FailStep(ctx, id, "second", "busy"))
		c.ok(a.store.FailStep(ctx, id, "first", "busy"))
		c.after(6*time.Minute, "1 COMPLETED")
		c.ok(b.store.StartStep(ctx, id, "first"))
		c.ok(b.store.StartStep(ctx, id, "second"))
		if stored := c.after(time.Minute, "1 COMPLETED"); len(stored.Crawls) != 2 || stored.CrawlOf("second").Message != "busy" || ended.Load() != 1 {
			c.t.Errorf("%d steps have ended, with the crawls %+v", ended.Load(), stored.Crawls)
		}
	})
}

func TestRestorePausesSchedule(t *testing.T) {
	simulate(t, func(ctx context.Context, c *cluster, a, _ *testNode) {
		c.ok(a.store.Start(ctx, id))
		c.ok(a.store.SetSchedule(ctx, id, "cron(30 * * * ? *)")) // before format version 6
		c.generation.Add(1)
		c.after(10*time.Minute, "1 COMPLETED")
		c.generation.Add(1)
		for _, dryRun := range []bool{true, false} {
			c.after(time.Hour, "1 COMPLETED")
			if paused, err := a.store.ResumeRestored(ctx, dryRun); err != nil || len(paused) != 1 {
				c.t.Errorf("got %v and %v, want one paused schedule", paused, err)
			}
		}
		c.after(10*time.Minute, "2 COMPLETED")
	})
}
