package service_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// memberCluster has the stream "s", with one shard at first, which delivery streams and triggers read.
type memberCluster struct {
	t      *testing.T
	nodes  []*testcluster.Node
	client *client.Client
	bucket *pipelines
	sent   []string

	mu       sync.Mutex
	received map[string][]string // by function, or by the name of another reader
}

func startMemberCluster(t *testing.T) *memberCluster {
	c := &memberCluster{t: t, bucket: newPipelines(t), received: map[string][]string{}}
	c.nodes = testcluster.StartCluster(t, 3, c.configure)
	c.client = c.nodes[0].Client(t)
	testcluster.Create(t, c.client, "s", 1)
	time.Sleep(5 * time.Second) // the nodes learn of each other
	return c
}

func (c *memberCluster) configure(cfg *node.Config) {
	c.bucket.configure(cfg)
	cfg.Delivery.Functions = c
}

func (*memberCluster) Has(processing.Function) bool { return true }
func (*memberCluster) Close() error                 { return nil }

func (c *memberCluster) Invoke(_ context.Context, f processing.Function, payload []byte) ([]byte, error) {
	var event struct {
		Records []struct{ Kinesis struct{ Data []byte } }
	}
	err := json.Unmarshal(payload, &event)
	for _, r := range event.Records {
		c.receive(f.Name, r.Kinesis.Data)
	}
	return []byte("null"), err
}

func (c *memberCluster) receive(reader string, data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received[reader] = append(c.received[reader], strings.Fields(string(data))...)
}

func (c *memberCluster) deliver(name, source string) {
	must(c.t, c.client.CreateDelivery(c.t.Context(), name, source, client.Bucket{Name: "lake", Prefix: name + "/", BufferMiB: 1}))
	testenv.Eventually(c.t, "the delivery stream is active", func() bool {
		d, err := c.client.DescribeDelivery(c.t.Context(), name)
		return err == nil && d.Status == client.StatusActive
	})
}

func (c *memberCluster) trigger(function string) {
	_, err := c.client.Functions().CreateTrigger(c.t.Context(), &runnelv1.CreateTriggerRequest{
		Function: function, Source: "s", From: &runnelv1.From{Kind: runnelv1.From_KIND_TRIM_HORIZON},
	})
	must(c.t, err)
}

// consume runs a member of a consumer group until the test ends.
func (c *memberCluster) consume(group string) {
	member, err := consumer.New(c.client, "s", group)
	must(c.t, err)
	var running sync.WaitGroup
	c.t.Cleanup(running.Wait)
	running.Go(func() {
		err := member.Run(c.t.Context(), func(_ context.Context, r consumer.Record) error {
			c.receive(group, r.Data)
			return nil
		})
		if c.t.Context().Err() == nil {
			c.t.Errorf("consumer %s: %v", group, err)
		}
	})
}

func (c *memberCluster) put() (data []byte) {
	c.sent = append(c.sent, fmt.Sprintf("%04d", len(c.sent)))
	data = []byte(c.sent[len(c.sent)-1] + "\n")
	_, err := c.client.Put(c.t.Context(), "s", client.Record{PartitionKey: "k", Data: data})
	must(c.t, err)
	return data
}

// awaitRecords waits until that many readers have each record once and, except in the bucket, in order.
func (c *memberCluster) awaitRecords(readers int) {
	c.t.Helper()
	testenv.Within(c.t, time.Minute, "all records have arrived", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		got := maps.Clone(c.received)
		for name, content := range c.bucket.objects.Range {
			reader, _, _ := strings.Cut(name.(string), "/")
			got[reader] = append(got[reader], strings.Fields(content.(string))...)
			slices.Sort(got[reader])
		}
		for reader, records := range got {
			if !slices.Equal(records, c.sent) {
				return fmt.Errorf("of %d records, %s has %v", len(c.sent), reader, records)
			}
		}
		if len(got) != readers {
			return fmt.Errorf("only %v have records", slices.Sorted(maps.Keys(got)))
		}
		return nil
	})
}

// members counts, by node, the members of the consumer groups of s that hold a shard, and those that hold none.
func (c *memberCluster) members() (working, idle map[string]int) {
	b, working, idle := c.nodes[0].Broker(), map[string]int{}, map[string]int{}
	groups, _, err := b.ConsumerGroups(c.t.Context(), "s", "", 100)
	must(c.t, err)
	for _, g := range groups {
		state, err := b.ConsumerGroup(c.t.Context(), "s", g.Name)
		must(c.t, err)
		for _, m := range state.Members {
			if m.Shards > 0 {
				working[m.ID]++
			} else {
				idle[m.ID]++
			}
		}
	}
	return working, idle
}

// goroutinesIn counts the goroutines of the process that are in a function.
func goroutinesIn(t *testing.T, function string) int {
	var stacks strings.Builder
	must(t, pprof.Lookup("goroutine").WriteTo(&stacks, 2))
	return strings.Count(stacks.String(), function+"(")
}

// It is not parallel, because it counts goroutines.
func TestOnlyNodesWithShardsAreMembers(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		const each = 4
		c, ctx := startMemberCluster(t), t.Context()
		for i := range each {
			c.deliver("d"+strconv.Itoa(i), "s")
			c.trigger("f" + strconv.Itoa(i))
		}
		check := func(when string, shards int) map[string]int {
			t.Helper()
			time.Sleep(15 * time.Second)
			c.put()
			c.awaitRecords(2 * each)
			time.Sleep(time.Second) // for the checkpoints
			working, idle := c.members()
			total := 0
			for _, count := range working {
				total += count
			}
			if total != 2*each*shards || len(idle) > 0 {
				t.Fatalf("%s: members with shards %v, and without %v", when, working, idle)
			}
			return working
		}
		check("at first", 1)
		if got := goroutinesIn(t, "poller.(*member).run"); got != each {
			t.Errorf("%d goroutines run %d triggers", got, each)
		}
		c.nodes[1].Stop()
		check("with a node down", 1)
		c.nodes[1].Restart(disable(supervise.Delivery), func(cfg *node.Config) { cfg.Delivery.Functions = nil })
		_, err := c.client.UpdateShardCount(ctx, "s", 2)
		must(t, err)
		if working := check("after a split, with an unable node", 2); working[c.nodes[1].ID()] > 0 {
			t.Errorf("the unable node has shards: %v", working)
		}

		joined := testcluster.Start(t, broker.Config{}, c.configure, func(cfg *node.Config) {
			cfg.Broker.Advertised.Peer, cfg.Join = testnet.Addr(t), []string{c.nodes[0].Broker().Cluster().Self().Peer}
		})
		check("after a node has joined", 2)
		c.checkCoordinatorsAfterGrowth(joined)
		must(t, c.client.Drain(ctx, c.nodes[2].ID()))
		if working := check("after a drain", 2); working[joined.ID()] != 2*each || working[c.nodes[2].ID()] > 0 {
			t.Errorf("the new node has not replaced the drained one: %v", working)
		}
	})
}

// checkCoordinatorsAfterGrowth checks that the consumer groups of a new stream are the same through an old
// node and a new one.
func (c *memberCluster) checkCoordinatorsAfterGrowth(joined *testcluster.Node) {
	const count = 8
	t, old := c.t, c.nodes[0].Broker()
	testcluster.Create(t, c.client, "new", 1)
	if s, _ := old.Cluster().Metadata().Stream("new"); s.Settings().LastCoordinator == 0 {
		t.Error("the new stream uses only the founding groups")
	}
	for _, b := range []*broker.Broker{old, joined.Broker()} {
		for i := range count {
			must(t, b.CreateConsumerGroup(t.Context(), "new", strconv.Itoa(i), broker.From{Kind: broker.Latest}))
		}
		if groups, _, err := b.ConsumerGroups(t.Context(), "new", "", 100); err != nil || len(groups) != count {
			t.Errorf("got %v, %v", groups, err)
		}
	}
}

// rotate moves each shard of the streams to the next of the three groups.
func (c *memberCluster) rotate(streams []string) (err error) {
	b := c.nodes[1].Broker()
	for _, name := range streams {
		s, _ := b.Cluster().Metadata().Stream(name)
		var moves []spans.Move
		for _, sh := range s.OpenShards() {
			moves = append(moves, spans.Move{Shard: sh.ID.Index, To: sh.Group%3 + 1})
		}
		err = errors.Join(err, b.MoveShards(c.t.Context(), s.ID, moves))
	}
	return err
}

func TestGroupMembersFollowMoves(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, ctx := startMemberCluster(t), t.Context()
		streams := []string{"s"}
		for _, pace := range []string{"live", "late"} {
			c.deliver(pace+"-stream", "s")
			c.deliver(pace+"-direct", "")
			d, err := c.nodes[0].Broker().LookupDelivery(pace + "-direct")
			must(t, err)
			streams = append(streams, d.Source)
		}
		c.trigger("live-function")
		c.consume("live-consumer")
		time.Sleep(time.Second)
		late := []string{"late-stream", "late-direct"}
		for _, name := range late {
			must(t, c.client.PauseDelivery(ctx, name))
		}
		putWhileMoving := func() {
			moved := make(chan error, 1)
			for i := range 8 {
				if i == 2 {
					go func() { moved <- c.rotate(streams) }()
				}
				data := c.put()
				for _, name := range []string{"live-direct", "late-direct"} {
					if results, err := c.client.PutDelivery(ctx, name, [][]byte{data}); err != nil || results[0].Err != nil {
						t.Fatal(results, err)
					}
				}
			}
			must(t, <-moved)
			time.Sleep(time.Second)
		}
		for range 4 { // each shard returns to two groups
			putWhileMoving()
		}
		c.awaitRecords(4)
		time.Sleep(20 * time.Second) // the live readers become idle
		must(t, c.rotate(streams))
		for _, name := range late {
			d, err := c.client.DescribeDelivery(ctx, name)
			must(t, err)
			lag := 0
			for _, sh := range d.Shards {
				lag += int(sh.LagRecords)
			}
			if lag != len(c.sent) {
				t.Errorf("%s lags by %d records, want %d", name, lag, len(c.sent))
			}
			must(t, c.client.ResumeDelivery(ctx, name))
		}
		c.trigger("late-function")
		c.consume("late-consumer")
		putWhileMoving()
		c.awaitRecords(8)
		for _, n := range c.nodes {
			through := n.Client(t)
			for _, name := range append(late, "live-stream", "live-direct") {
				if d, err := through.DescribeDelivery(ctx, name); err != nil || d.Node.LastError != "" {
					t.Errorf("%s noticed a move: %+v, %v", name, d.Node, err)
				}
			}
		}
	})
}
