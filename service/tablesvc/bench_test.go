//go:build integration

package tablesvc_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node/testcluster"
)

// The benchmarks run real processes on the disk and time themselves. Use -benchtime 1x.

const (
	benchConnections = 64
	benchRounds      = 3
	benchRound       = 3 * time.Second
)

// process is a server in its own process, which ends with the benchmark.
type process struct {
	caller
	node *processes.Node // nil for another server than Runnel
}

func startRunnel(b *testing.B, runnel processes.Program) *process {
	n := processes.StartDev(b, runnel)
	return &process{caller{t: b, url: n.URL()}, n}
}

// ensureTable creates a table once the server is up, whatever the outcome of earlier attempts.
func (p *process) ensureTable(name string, keys ...string) {
	p.await("CreateTable", newTable(name, keys...), "ResourceInUseException")
	p.await("DescribeTable", on(name), `"TableStatus":"ACTIVE"`)
}

// connection is a minimal HTTP client. net/http would take as much CPU as the server under test.
type connection struct {
	net.Conn
	in      *bufio.Reader
	out     []byte
	id      int
	counter int // of the connection's lease
}

func connect(b *testing.B, p *process, count int) []*connection {
	all := make([]*connection, count)
	for i := range all {
		all[i] = &connection{id: i}
		check(b, all[i].dial(strings.TrimPrefix(p.url, "http://")))
		b.Cleanup(func() { all[i].Close() })
	}
	return all
}

func (c *connection) dial(addr string) (err error) {
	c.Conn, err = net.Dial("tcp", addr)
	c.in = bufio.NewReaderSize(c.Conn, 64<<10)
	return err
}

// call requires a successful response that contains want.
func (c *connection) call(operation, body, want string) error {
	c.out = fmt.Appendf(c.out[:0], "POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Date: 20260101T000000Z\r\n"+
		"Authorization: AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0\r\n"+
		"X-Amz-Target: DynamoDB_20120810.%s\r\nContent-Length: %d\r\n\r\n%s", operation, len(body), body)
	if _, err := c.Write(c.out); err != nil {
		return err
	}
	ok, length := false, 0
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		if line = bytes.TrimSpace(line); len(line) == 0 {
			break
		}
		ok = ok || bytes.HasPrefix(line, []byte("HTTP/1.1 200"))
		if n, found := bytes.CutPrefix(line, []byte("Content-Length: ")); found {
			length, _ = strconv.Atoi(string(n))
		}
	}
	if reply, err := c.in.Peek(length); err != nil || !ok || !bytes.Contains(reply, []byte(want)) {
		return fmt.Errorf("%s: %.300s, %v", operation, reply, err)
	}
	_, err := c.in.Discard(length)
	return err
}

// leaseHolders returns connections that each own an item like a lease of the Kinesis Client Library.
func leaseHolders(b *testing.B, p *process) []*connection {
	p.ensureTable("leases", "id:S")
	p.fill("leases", benchConnections, func(i int) item {
		return itemOf("id", fmt.Sprint("shard-", i), "n", 0, "leaseOwner", "worker-1", "checkpoint", strings.Repeat("4", 56), "endingHashKey", strings.Repeat("3", 39))
	})
	return connect(b, p, benchConnections)
}

func (c *connection) get() error {
	return c.call("GetItem", fmt.Sprintf(`{"TableName":"leases","Key":{"id":{"S":"shard-%d"}},"ConsistentRead":true}`, c.id), "leaseOwner")
}

func (c *connection) renew() error { return c.renewAt(time.Now()) }

func (c *connection) renewAt(at time.Time) error {
	c.counter++
	return c.call("UpdateItem", fmt.Sprintf(`{"TableName":"leases","Key":{"id":{"S":"shard-%d"}},"ConditionExpression":"n = :old",`+
		`"UpdateExpression":"SET n = :new, sentUs = :at","ExpressionAttributeValues":{":old":{"N":"%d"},":new":{"N":"%d"},":at":{"N":"%d"}}}`,
		c.id, c.counter-1, c.counter, at.UnixMicro()), "{")
}

// rate returns the calls per second that the connections achieve.
func rate(b *testing.B, connections []*connection, d time.Duration, call func(*connection) error) float64 {
	for _, c := range connections { // a server may have closed an idle one
		c.Close()
		check(b, c.dial(c.RemoteAddr().String()))
	}
	var g errgroup.Group
	var calls atomic.Int64
	began := time.Now()
	for _, c := range connections {
		g.Go(func() (err error) {
			for ; err == nil && time.Since(began) < d; calls.Add(1) {
				err = call(c)
			}
			return err
		})
	}
	check(b, g.Wait())
	return float64(calls.Load()) / time.Since(began).Seconds()
}

func quantile(values []float64, q float64) float64 {
	slices.Sort(values)
	return values[int(q*float64(len(values)))]
}

// alternate returns the medians of two measurements and of their ratio, after a round of warm-up.
func alternate(first, second func() float64) (a, b, ratio float64) {
	var as, bs, ratios []float64
	for range 1 + benchRounds {
		a, b := first(), second()
		as, bs, ratios = append(as, a), append(bs, b), append(ratios, a/b)
	}
	return quantile(as[1:], .5), quantile(bs[1:], .5), quantile(ratios[1:], .5)
}

// Runnel syncs every write. dynalite stores its items in LevelDB, and does not sync.
func BenchmarkAgainstDynalite(b *testing.B) {
	dynalite, err := exec.LookPath("dynalite")
	if err != nil {
		testenv.Missing(b, "dynalite", "npm install --global dynalite@4")
	}
	addr, err := freeport.Addr()
	check(b, err)
	host, port, _ := net.SplitHostPort(addr)
	processes.Program{Binary: dynalite}.Spawn(b, "--host", host, "--port", port, "--path", b.TempDir())
	theirs := leaseHolders(b, &process{caller: caller{t: b, url: "http://" + addr}})
	ours := leaseHolders(b, startRunnel(b, processes.Runnel(b)))
	compare := func(call func(*connection) error) func(*testing.B) {
		return func(b *testing.B) {
			runnel, peer, ratio := alternate(
				func() float64 { return rate(b, ours, benchRound, call) }, func() float64 { return rate(b, theirs, benchRound, call) })
			b.ReportMetric(runnel, "runnel/s")
			b.ReportMetric(peer, "dynalite/s")
			b.ReportMetric(ratio, "ratio")
		}
	}
	b.Run("UpdateItem", compare((*connection).renew))
	b.Run("GetItem", compare((*connection).get))
}

// The latency runs from the moment an update is due to be sent until a subscriber has its record, at half
// the highest rate of captured updates. write-p99-ms ends at the update's response, so it excludes the relay.
func BenchmarkChangeLatency(b *testing.B) {
	p := startRunnel(b, processes.Runnel(b))
	writers, streams := leaseHolders(b, p), connectTo(b, p.node)
	testcluster.Create(b, streams, "changes", 1)
	p.do("EnableKinesisStreamingDestination", destination("leases", "changes"))
	sub, err := streams.Subscribe(b.Context(), "changes", "shardId-000000000000", client.Horizon())
	check(b, err)
	defer sub.Close()

	var loads, medians, tails, writeTails []float64
	received := 0
	for range benchRounds {
		load := rate(b, writers, benchRound, (*connection).renew) / 2
		written := 0
		for _, c := range writers {
			written += c.counter
		}
		receive(b, sub, written-received)

		var g errgroup.Group
		count, began := int(load*benchRound.Seconds()), time.Now()
		writes := make([]float64, count)
		for _, c := range writers {
			g.Go(func() (err error) {
				for i := c.id; i < count && err == nil; i += len(writers) {
					due := began.Add(benchRound * time.Duration(i) / time.Duration(count))
					time.Sleep(time.Until(due))
					err = c.renewAt(due)
					writes[i] = time.Since(due).Seconds() * 1000
				}
				return err
			})
		}
		latencies := receive(b, sub, count)
		check(b, g.Wait())
		received = written + count
		writeTails = append(writeTails, quantile(writes, .99))
		loads, medians, tails = append(loads, load), append(medians, quantile(latencies, .5)), append(tails, quantile(latencies, .99))
	}
	b.ReportMetric(quantile(loads, .5), "updates/s")
	b.ReportMetric(quantile(medians, .5), "p50-ms")
	b.ReportMetric(quantile(tails, .5), "p99-ms")
	b.ReportMetric(quantile(writeTails, .5), "write-p99-ms")
}

// receive returns the latencies of the next count records, in milliseconds.
func receive(b *testing.B, sub *client.Subscription, count int) (latencies []float64) {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	for len(latencies) < count {
		batch, err := sub.Next(ctx)
		check(b, err)
		now := time.Now().UnixMicro()
		for r := range batch.Records() {
			_, digits, _ := bytes.Cut(r.Data, []byte(`"sentUs":{"N":"`)) // NewImage comes first
			digits, _, _ = bytes.Cut(digits, []byte(`"`))
			sent, err := strconv.ParseInt(string(digits), 10, 64)
			check(b, err)
			latencies = append(latencies, float64(now-sent)/1000)
		}
	}
	return latencies
}

const itemsPerHashKey = 500

// The large table has 10 million items with RUNNEL_FULL, and 1 million without. The small one has 1,000, on
// a node of its own. Pages have 100 items and start at random keys. They are measured twice: cold, right
// after loading, and warm, after a scan of the whole table. disk-KiB is what the large node read from its
// disk per page, background work included.
func BenchmarkLargeTable(b *testing.B) {
	const few = 1000
	random := testenv.Rand(b)
	many, runnel := testenv.Size(1_000_000, 10_000_000), processes.Runnel(b)
	small, large := startRunnel(b, runnel), startRunnel(b, runnel)
	load(b, small, few)
	began := time.Now()
	load(b, large, many)
	b.ReportMetric(float64(many)/time.Since(began).Seconds(), "loaded/s")
	compare := func(operation, state string) {
		pages := map[*process]float64{}
		before, _ := large.procValue("io", "read_bytes")
		pageUs := func(p *process, items int) func() float64 {
			one := connect(b, p, 1)
			return func() float64 {
				return 1e6 / rate(b, one, time.Second, func(c *connection) error {
					pages[p]++
					return c.readPage(random, operation, items)
				})
			}
		}
		us, _, ratio := alternate(pageUs(large, many), pageUs(small, few))
		b.ReportMetric(us, state+"-"+operation+"-µs")
		b.ReportMetric(ratio, state+"-"+operation+"-ratio")
		if after, ok := large.procValue("io", "read_bytes"); ok {
			b.ReportMetric((after-before)/1024/pages[large], state+"-"+operation+"-disk-KiB")
		}
	}
	compare("Query", "cold")
	large.pages("Scan", on("readings", "Select", "COUNT"))
	compare("Query", "warm")
	compare("Scan", "warm")
	if kib, ok := large.procValue("status", "VmHWM"); ok {
		b.ReportMetric(kib/1024, "peak-RSS-MiB")
	}
}

// procValue returns a number from one of the process's files in /proc, on systems that have it.
func (p *process) procValue(file, name string) (float64, bool) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.node.PID(), file))
	match := regexp.MustCompile(name + `:\s*(\d+)`).FindSubmatch(text)
	if err != nil || match == nil {
		return 0, false
	}
	value, err := strconv.ParseFloat(string(match[1]), 64)
	return value, err == nil
}

func (c *connection) readPage(random *rand.Rand, operation string, items int) error {
	const limit = 100
	id := fmt.Sprintf(`{"S":"sensor-%d"}`, random.IntN(items/itemsPerHashKey))
	body := fmt.Sprintf(`{"TableName":"readings","Limit":%d,"ExclusiveStartKey":{"id":%s,"n":{"N":"%d"}}`, limit, id, random.IntN(itemsPerHashKey-limit))
	if operation == "Query" {
		body += `,"KeyConditionExpression":"id = :id","ExpressionAttributeValues":{":id":` + id + "}"
	}
	return c.call(operation, body+"}", `"Count":100`)
}

func load(b *testing.B, p *process, items int) {
	const batch = 25
	p.ensureTable("readings", "id:S", "n:N")
	var g errgroup.Group
	var taken atomic.Int64
	for _, c := range connect(b, p, 16) {
		g.Go(func() error {
			for end := int(taken.Add(batch)); end <= items; end = int(taken.Add(batch)) {
				var puts []byte
				for i := end - batch; i < end; i++ {
					puts = fmt.Appendf(puts, `,{"PutRequest":{"Item":{"id":{"S":"sensor-%d"},"n":{"N":"%d"},"reading":{"S":"%070d"}}}}`, i/itemsPerHashKey, i%itemsPerHashKey, i)
				}
				if err := c.call("BatchWriteItem", `{"RequestItems":{"readings":[`+string(puts[1:])+`]}}`, `"UnprocessedItems":{}`); err != nil {
					return err
				}
			}
			return nil
		})
	}
	check(b, g.Wait())
	p.do("DescribeTable", on("readings"), fmt.Sprintf(`"ItemCount":%d,`, items))
}
