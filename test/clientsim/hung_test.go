package clientsim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
)

const (
	httpPort  = 3
	adminPort = 4

	hungStream = "s"
	laggards   = 36 // subscriptions
	// smallHeap is that of a container with 256 MiB, the least that the manual allows.
	smallHeap = 204 << 20
)

// hang is a cluster whose callers all use one node, beside another that is about to hang.
type hang struct {
	*cluster
	via, hung  *server
	host       *testnet.Host
	web        *http.Client
	shards     map[*server]client.ShardInfo // one that each node leads
	partitions map[*server]kv.Partition     // the same
	iterators  map[*server]string
	lagging    chan *client.Subscription // to the shard of hung; each waits for credit for a large record

	puts, largePuts, reads, subscriptions *client.Client
}

func newHangCluster() *cluster {
	c := newCluster()
	c.configure = func(s *server, cfg *node.Config) (err error) {
		cfg.Heap, cfg.Broker.DataGroups, cfg.Broker.Quotas = smallHeap, 3, false
		if cfg.HTTP, err = s.host.Listen(httpPort); err == nil {
			cfg.Admin, err = s.host.Listen(adminPort)
		}
		return err
	}
	return c
}

// A callKind is one kind of call about what a node leads. If heavy is set, it takes much memory.
type callKind struct {
	name  string
	flood int // heavy calls that together use up its memory or slots
	do    func(ctx context.Context, leader *server, heavy bool) error
}

func TestCallsBesideAHungNode(t *testing.T) {
	withCluster(t, newHangCluster, func(t *testing.T, c *cluster) {
		h := &hang{cluster: c, via: c.servers[0], hung: c.servers[1], host: c.fabric.AddHost()}
		h.prepare(t)
		defer h.web.CloseIdleConnections()
		reads := []callKind{{"GetRecords", 60, h.getRecords}, {"gRPC read", 60, h.read}, {"subscription", laggards, h.subscribe}}
		writes := []callKind{{"PutRecords", 60, h.putRecords}, {"put stream's slots", 40, h.put}, {"put stream's memory", 40, h.largePut}, {"transaction", 30, h.commit}}
		usual := h.measure(t, slices.Concat(reads, writes))
		if got := h.metrics(t); !strings.Contains(got, "runnel_ready 1\n") || failedCalls.MatchString(got) {
			t.Errorf("the metrics of a healthy node:\n%s", got)
		}

		for _, s := range []*server{h.via, c.servers[2]} {
			c.fabric.Set(s.host, h.hung.host, testnet.Silent)
			c.fabric.Set(h.hung.host, s.host, testnet.Silent)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		var floods sync.WaitGroup
		defer floods.Wait()
		var named atomic.Bool // PutRecords has named the hung node
		namesHung := regexp.MustCompile(`"ErrorCode":"InternalFailure","ErrorMessage":"[^"]*node ` + h.hung.node.ID())
		beside := func(calls []callKind, after time.Duration) {
			for _, c := range calls {
				for range c.flood {
					floods.Go(func() {
						if err := c.do(ctx, h.hung, true); c.name == "PutRecords" && namesHung.MatchString(fmt.Sprint(err)) {
							named.Store(true)
						}
					})
				}
			}
			time.Sleep(after)
			for name, took := range h.measure(t, calls) {
				if took > 2*usual[name]+20*time.Millisecond { // the fabric's delays vary
					t.Errorf("%s took %v beside a hung node, and %v before", name, took, usual[name])
				}
			}
		}
		beside(reads, 50*time.Millisecond)
		beside(writes, memory.StallAfter+250*time.Millisecond)
		beside([]callKind{{"GetRecords", 0, h.getRecords}, {"gRPC read", 0, h.read}}, 0) // the writes have emptied the pool
		floods.Wait()

		if !named.Load() {
			t.Error("no record's error names the hung node")
		}
		if got := h.metrics(t); len(failedCalls.FindAllString(got, -1)) != 2 {
			t.Errorf("both APIs should have counted failed calls:\n%s", got)
		}
		c.fabric.Set(h.via.host, c.servers[2].host, testnet.Rejecting)
		time.Sleep(10 * time.Second)
		if got := h.metrics(t); !strings.Contains(got, "runnel_ready 0\n") {
			t.Errorf("the metrics of a node without a quorum:\n%s", got)
		}
	})
}

var failedCalls = regexp.MustCompile(`runnel_api_failed_calls_total\{.*\} [1-9]`)

func (h *hang) metrics(t *testing.T) string {
	resp, err := h.web.Get("http://" + h.via.host.Addr(adminPort) + "/metrics")
	check(t, err)
	text, err := io.ReadAll(resp.Body)
	check(t, errors.Join(err, resp.Body.Close()))
	return strings.Join(regexp.MustCompile(`(?m)^runnel_(api_|ready).*\n`).FindAllString(string(text), -1), "")
}

func (h *hang) prepare(t *testing.T) {
	ctx := t.Context()
	h.web = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		return h.host.Dial(ctx, addr)
	}}}
	for _, c := range []**client.Client{&h.puts, &h.largePuts, &h.reads, &h.subscriptions} {
		opts := []client.Option{client.WithGivenNodes(), client.WithDialOptions(grpc.WithContextDialer(h.host.Dial))}
		if c == &h.largePuts {
			opts = append(opts, client.WithConnections(8)) // each carries only 16 MB/s
		}
		var err error
		*c, err = client.New(h.via.host.Addr(grpcPort), opts...)
		check(t, err)
		h.clients = append(h.clients, *c)
	}
	check(t, h.puts.CreateStream(ctx, hungStream, client.StreamSpec{Shards: 6}))
	_, err := h.puts.WaitActive(ctx, hungStream)
	check(t, err)
	shards, err := h.puts.ListShards(ctx, hungStream, client.ShardFilter{})
	check(t, err)
	_, err = h.via.node.KV().Commit(ctx, "first", kv.Txn{Put: []kv.Put{{Key: []byte("k")}}}) // creates the store's groups
	check(t, err)
	check(t, h.puts.Balance(ctx))
	time.Sleep(20 * time.Second)
	h.shards, h.partitions, h.iterators = map[*server]client.ShardInfo{}, map[*server]kv.Partition{}, map[*server]string{}
	for _, shard := range shards {
		h.shards[h.leaderOf(hungStream, shard.ID)] = shard
	}
	for i := range 100 {
		p := kv.Partition(fmt.Sprint("p", i))
		for _, s := range h.servers {
			if s.node.KV().Leads(p) {
				h.partitions[s] = p
			}
		}
	}
	for _, s := range h.servers {
		if h.shards[s].ID == "" || h.partitions[s] == "" {
			t.Fatalf("%s leads no shard or no partition: %v, %v", s.name, h.shards, h.partitions)
		}
		check(t, h.put(ctx, s, false))
		h.iterators[s], err = h.reads.Iterator(ctx, hungStream, h.shards[s].ID, client.Horizon())
		check(t, err)
	}
	for range 3 {
		check(t, h.largePut(ctx, h.hung, true))
	}
	h.lagging = make(chan *client.Subscription, laggards)
	for range laggards {
		sub, err := h.subscriptions.Subscribe(ctx, hungStream, h.shards[h.hung].ID, client.AtPosition(2), client.WithCredit(1<<20))
		check(t, err)
		_, err = sub.Next(ctx)
		check(t, err)
		h.lagging <- sub
	}
	time.Sleep(time.Second)
}

// measure makes each call for the shards of the two healthy nodes, and returns how long the slower took.
func (h *hang) measure(t *testing.T, calls []callKind) map[string]time.Duration {
	took := map[string]time.Duration{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, c := range calls {
		for _, leader := range []*server{h.via, h.servers[2]} {
			all.Go(func() {
				begun := time.Now()
				if err := c.do(t.Context(), leader, false); err != nil {
					t.Errorf("%s for %s: %v", c.name, leader.name, err)
				}
				mu.Lock()
				defer mu.Unlock()
				took[c.name] = max(took[c.name], time.Since(begun))
			})
		}
	}
	all.Wait()
	return took
}

var megabyte = make([]byte, 1000<<10)

func payload(heavy bool, bytes int) []byte {
	if heavy {
		return megabyte[:bytes]
	}
	return megabyte[:10]
}

func (h *hang) kinesis(ctx context.Context, operation string, input any) error {
	body, err := json.Marshal(input)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+h.via.host.Addr(httpPort), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	req.Header.Set("X-Amz-Target", "Kinesis_20131202."+operation)
	req.Header.Set("X-Amz-Date", time.Now().UTC().Format("20060102T150405Z"))
	req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=dummy/"+time.Now().UTC().Format("20060102")+
		"/us-east-1/kinesis/aws4_request, SignedHeaders=host, Signature="+strings.Repeat("0", 64))
	resp, err := h.web.Do(req)
	if err != nil {
		return err
	}
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK || bytes.Contains(answer, []byte("ErrorCode")) {
		err = fmt.Errorf("status %d: %s", resp.StatusCode, answer)
	}
	return errors.Join(err, resp.Body.Close())
}

func (h *hang) getRecords(ctx context.Context, leader *server, _ bool) error {
	return h.kinesis(ctx, "GetRecords", map[string]any{"ShardIterator": h.iterators[leader], "Limit": 1})
}

func (h *hang) putRecords(ctx context.Context, leader *server, heavy bool) error {
	record := map[string]any{"PartitionKey": "k", "ExplicitHashKey": h.shards[leader].Range.Start.String(), "Data": payload(heavy, 500<<10)}
	return h.kinesis(ctx, "PutRecords", map[string]any{"StreamName": hungStream, "Records": []any{record}})
}

func (h *hang) read(ctx context.Context, leader *server, _ bool) error {
	_, _, err := h.reads.Read(ctx, h.iterators[leader], 1)
	return err
}

func (h *hang) subscribe(ctx context.Context, leader *server, heavy bool) error {
	if heavy {
		sub := <-h.lagging
		defer sub.Close()
		_, err := sub.Next(ctx)
		return err
	}
	sub, err := h.subscriptions.Subscribe(ctx, hungStream, h.shards[leader].ID, client.AtPosition(1))
	if err != nil {
		return err
	}
	defer sub.Close()
	_, err = sub.Next(ctx)
	return err
}

func (h *hang) put(ctx context.Context, leader *server, _ bool) error {
	return h.putThrough(ctx, h.puts, leader, payload(false, 0))
}

func (h *hang) largePut(ctx context.Context, leader *server, heavy bool) error {
	if !heavy { // on the connections of the flood, it would wait for the wire
		return h.putThrough(ctx, h.reads, leader, payload(false, 0))
	}
	return h.putThrough(ctx, h.largePuts, leader, megabyte)
}

func (h *hang) putThrough(ctx context.Context, c *client.Client, leader *server, data []byte) error {
	results, err := c.PutBatch(ctx, hungStream, []client.Record{{PartitionKey: "k", ExplicitHashKey: new(h.shards[leader].Range.Start), Data: data}})
	if err != nil {
		return err
	}
	return results[0].Err
}

func (h *hang) commit(ctx context.Context, leader *server, heavy bool) error {
	_, err := h.via.node.KV().Commit(ctx, h.partitions[leader], kv.Txn{Put: []kv.Put{{Key: []byte("k"), Value: payload(heavy, len(megabyte))}}})
	return err
}
