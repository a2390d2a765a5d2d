package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/deliverysvc"
)

// fakeEndpoint is an HTTP destination that works in simulated time. A record is a name, a space and padding.
type fakeEndpoint struct {
	mu       sync.Mutex
	rejects  func(name string) bool // nil accepts all
	received map[string]int
}

func (e *fakeEndpoint) reject(rejects func(name string) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rejects = rejects
}

func (e *fakeEndpoint) count(name string) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.received[name]
}

func nameOfRecord(data []byte) string {
	name, _, _ := strings.Cut(string(data), " ")
	return name
}

// RoundTrip rejects with status 413, which makes delivery find the rejected records by halving the request.
func (e *fakeEndpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	var body struct {
		RequestID string
		Records   []struct{ Data []byte }
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return nil, err
	}
	resp := &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(strings.NewReader(fmt.Sprintf(`{"requestId": %q, "timestamp": 1}`, body.RequestID))),
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, record := range body.Records {
		if e.rejects != nil && e.rejects(nameOfRecord(record.Data)) {
			resp.StatusCode = http.StatusRequestEntityTooLarge
			return resp, nil
		}
	}
	for _, record := range body.Records {
		e.received[nameOfRecord(record.Data)]++
	}
	return resp, nil
}

// letterCluster is three nodes that can crash, and that deliver to a fakeEndpoint.
type letterCluster struct {
	*crashCluster
	endpoint fakeEndpoint
	dirs     map[string]string // the --delivery-to of each node; none by default
	clients  map[string]*client.Client
}

func startLetterCluster(t *testing.T, edit func(*Config)) *letterCluster {
	c := &letterCluster{endpoint: fakeEndpoint{received: map[string]int{}}, dirs: map[string]string{}, clients: map[string]*client.Client{}}
	c.crashCluster = newWires(t, func(cfg *Config) {
		at, dir := cfg.Broker.Advertised.Peer, t.TempDir()
		cfg.Delivery = deliverysvc.Config{OwnBuckets: c.dirs[at] == "", HTTP: &http.Client{Transport: &c.endpoint}}
		if !cfg.Delivery.OwnBuckets {
			dir = c.dirs[at]
		}
		objects, err := directory.Open(dir)
		c.must(err)
		t.Cleanup(func() { _ = objects.Close() })
		cfg.Delivery.Place.Dir = dir
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(objects, bucket), nil }
		cfg.GRPC = testnet.Listen(t)
		cl, err := client.New(cfg.GRPC.Addr().String(), client.WithGivenNodes(), client.WithDialOptions(testnet.DialOption(t)))
		c.must(err)
		t.Cleanup(func() { _ = cl.Close() })
		c.clients[at] = cl
		edit(cfg)
	})
	for range 3 {
		c.add()
	}
	for _, n := range c.nodes {
		c.begin(n)
	}
	c.settle()
	return c
}

func (c *letterCluster) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

// alive returns a node that has not crashed.
func (c *letterCluster) alive() *crashNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if !n.life.dead {
			return n
		}
	}
	panic("all nodes have crashed")
}

func (c *letterCluster) client() *client.Client { return c.clients[c.alive().addr] }

func (c *letterCluster) kill(n *crashNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.crash(n.life)
}

// restartWith crashes all nodes, and starts each with the --delivery-to that dir returns.
func (c *letterCluster) restartWith(dir func() string) {
	for _, n := range c.nodes {
		c.kill(n)
	}
	for _, n := range c.nodes {
		c.dirs[n.addr] = dir()
		c.again(n)
	}
	c.settle()
}

// await allows for expired leases and the longest backoff.
func (c *letterCluster) await(what string, done func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); !done(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out waiting until %s; the alarms are %s", what, c.alarms())
		}
	}
}

func (c *letterCluster) alarms() string {
	var all []health.Condition
	for _, n := range c.nodes {
		if !n.life.dead {
			all = append(all, n.life.node.Broker().Cluster().Health().Conditions()...)
		}
	}
	return fmt.Sprint(all)
}

const namedErrorBucket = `"S3Configuration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::failed"},`

func toFakeEndpoint(more string) string {
	return `{"HttpEndpointDestinationConfiguration": {` + more + `"EndpointConfiguration": {"Url": "http://endpoint.test/"},
		"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}}}`
}

func (c *letterCluster) createDelivery(name string, spec client.DeliverySpec) {
	c.t.Helper()
	c.must(c.client().CreateDeliveryWith(c.ctx, name, spec))
	c.await(name+" is active", func() bool {
		d, err := c.client().DescribeDelivery(c.ctx, name)
		return err == nil && d.Status == client.StatusActive
	})
}

// put puts one record for each name, with that many random bytes.
func (c *letterCluster) put(delivery string, padding int, names ...string) {
	c.t.Helper()
	var records [][]byte
	for _, name := range names {
		data := []byte(name + " ")
		for range padding {
			data = append(data, byte(c.rng.Uint32()))
		}
		records = append(records, data)
	}
	results, err := c.client().PutDelivery(c.ctx, delivery, records)
	c.must(err)
	for _, r := range results {
		c.must(r.Err)
	}
}

// letters returns the bucket of each dead letter, by its name.
func (c *letterCluster) letters(delivery string) map[string]string {
	c.t.Helper()
	all := map[string]string{}
	for l, err := range c.client().DeadLetters(c.ctx, delivery) {
		if c.must(err); l.Unreadable {
			c.t.Fatalf("an unreadable dead letter: %s", l.Message)
		}
		all[nameOfRecord(l.Data)] = l.Bucket
	}
	return all
}

func (c *letterCluster) usage(delivery string) client.DeadLetterUsage {
	c.t.Helper()
	u, err := c.client().DeadLetterUsage(c.ctx, delivery)
	c.must(err)
	return u
}

func (c *letterCluster) retryAll(delivery string) {
	c.t.Helper()
	for which := (client.FailedRecords{}); ; {
		o, err := c.client().RetryDelivery(c.ctx, delivery, which)
		if c.must(err); o.Name == "" {
			return
		}
		which.After = o.Name
	}
}

// rows returns the first stored rows of dead letters whose keys have a prefix.
func (c *letterCluster) rows(prefix string) []kv.Item {
	c.t.Helper()
	page, err := c.alive().life.node.KV().Scan(c.ctx, "delivery/dead-letters", kv.Query{Range: kv.Prefix([]byte(prefix))})
	c.must(err)
	return page.Items
}
