package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const wanted = `{"data": {"wanted": [true]}}`

// The codecs make their channels on first use, which must not be inside one test's simulation.
var _, _ = packing.Decompress(packing.Compress(make([]byte, 100)))

// sieve puts records into stream "s", and compares what a reader with the filter wanted gets with what it should.
type sieve struct {
	t *testing.T
	c *client.Client

	mu            sync.Mutex
	want, got     map[stream.Sequence]string
	skipped, seen client.Skipped
}

func newSieve(t *testing.T, c *client.Client) *sieve {
	return &sieve{t: t, c: c, want: map[stream.Sequence]string{}, got: map[stream.Sequence]string{}}
}

// put stores n records of all forms, of which the given percentage is wanted.
func (s *sieve) put(rng *rand.Rand, n, percent int) {
	s.t.Helper()
	event := func(wanted bool) []byte {
		return fmt.Appendf(nil, `{"n": %d, "wanted": %v, "text": "%s"}`, rng.Int(), wanted, strings.Repeat("x", rng.IntN(400)))
	}
	records, matches := make([]client.Record, n), make([]bool, n)
	for i := range records {
		matches[i] = rng.IntN(100) < percent
		data := event(matches[i])
		switch rng.IntN(8) {
		case 0:
			data = packing.Compress(data)
		case 1:
			data = packing.Join([]client.Record{{PartitionKey: "a", Data: event(false)}, {PartitionKey: "b", Data: data}})
		case 2:
			data, matches[i] = data[1:], false
			s.skipped.NotJSON++
		}
		records[i] = client.Record{PartitionKey: fmt.Sprint(rng.Int()), Data: data}
	}
	results, err := s.c.PutMany(s.t.Context(), "s", records)
	must(s.t, err)
	for i, r := range results {
		if must(s.t, r.Err); matches[i] {
			s.want[r.Sequence] = string(records[i].Data)
		} else {
			s.skipped.Records++
		}
	}
}

func (s *sieve) receive(r client.StoredRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, twice := s.got[r.Sequence]; twice {
		s.t.Errorf("%s came twice", r.Sequence)
	}
	s.got[r.Sequence] = string(r.Data)
}

func (s *sieve) count(more client.Skipped) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Records, s.seen.NotJSON = s.seen.Records+more.Records, s.seen.NotJSON+more.NotJSON
}

// follow reads the stream up to its end, and checks the result.
func (s *sieve) follow(c *client.Client, opts ...client.SubscribeOption) {
	s.t.Helper()
	f, err := c.Follow(s.t.Context(), "s", client.Horizon(), append(opts, client.UntilCaughtUp(), client.OnSkipped(s.count))...)
	must(s.t, err)
	defer f.Close()
	for b, err := f.Next(aMinute(s.t)); !errors.Is(err, io.EOF); b, err = f.Next(aMinute(s.t)) {
		must(s.t, err)
		for r := range b.Records() {
			s.receive(r)
		}
	}
	s.check()
}

func (s *sieve) check() {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !maps.Equal(s.got, s.want) || s.seen != s.skipped {
		s.t.Errorf("got %d records and %+v, want %d and %+v", len(s.got), s.seen, len(s.want), s.skipped)
	}
	s.got, s.seen = map[stream.Sequence]string{}, client.Skipped{}
}

func withOwnCalls() client.Option {
	return interceptStreams(func(method string, open func() (grpc.ClientStream, error)) (grpc.ClientStream, error) {
		if method == subscribeMethod {
			return nil, status.Error(codes.Unimplemented, "unknown service")
		}
		return open()
	})
}

func wantError(t *testing.T, err error, code stream.Code, text string) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func TestFilterSelectsExactlyOnEveryReadPath(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		_, err := ring.Create(keyring.DefaultAlias, time.Now())
		must(t, err)
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) { cfg.Keys, cfg.Broker.AwaitChanges = ring, true })
		c, rng := nodes[0].Client(t), rand.New(rand.NewPCG(testenv.Seed(t), 1))
		testcluster.Create(t, c, "s", 16) // enough for sweeps
		s := newSieve(t, c)
		for _, percent := range []int{1, 50, 100, 0} {
			s.put(rng, 500, percent)
		}
		must(t, nodes[0].Broker().StartEncryption(t.Context(), "s", keyring.DefaultAlias))
		s.put(rng, 500, 10)
		s.put(rng, 500, 0) // the parents end with skipped records
		reshard(t, c, 8)
		s.put(rng, 500, 10)
		s.put(rng, 500, 0)

		filter := client.WithFilter(wanted)
		s.follow(c, filter)
		s.follow(c, filter, client.WithCredit(300)) // the server often starves, and scans records again
		s.follow(c, filter, client.FromReplicas(5*time.Second), client.OnExpired(func(e client.Expired) { t.Errorf("expired: %+v", e) }))
		own := nodes[1].Client(t, withOwnCalls())
		s.follow(own, filter) // it learns the leaders; a starved subscription that moves to one would count records again
		s.follow(own, filter, client.WithCredit(2000))
		for _, n := range nodes { // empties the tail caches
			n.Stop()
			n.Restart()
		}
		s.follow(c, filter)
	})
}

func TestFilterScanThatEndsEarlyLosesNothing(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := testcluster.Start(t, broker.Config{}).Client(t)
		testcluster.Create(t, c, "s", 1)
		s, records := newSieve(t, c), make([]client.Record, 12)
		for i := range records { // one small block, which expands to several scans
			records[i] = client.Record{PartitionKey: "k", Data: packing.Compress(fmt.Appendf(nil, `{"wanted": %v}%s`, i%3 == 0, strings.Repeat(" ", 1<<20)))}
		}
		results, err := c.PutMany(t.Context(), "s", records)
		must(t, err)
		for i := 0; i < len(records); i += 3 {
			s.want[results[i].Sequence] = string(records[i].Data)
		}
		s.skipped.Records = 8
		reshard(t, c, 2)
		s.follow(c, client.WithFilter(wanted))
	})
}

func TestFilterReportsProgressWithFewMessages(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		testcluster.Create(t, n.Client(t), "s", 1)
		for _, c := range []*client.Client{n.Client(t), n.Client(t, withOwnCalls())} {
			sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.Latest(), client.WithFilter(wanted), client.WithIdle())
			must(t, err)
			last := make(chan stream.Position, 1)
			go func() {
				var stored stream.Sequence
				for range 200 {
					stored, _ = c.Put(t.Context(), "s", client.Record{PartitionKey: "k", Data: []byte("{}")})
					time.Sleep(10 * time.Millisecond)
				}
				last <- stored.Position
			}()
			messages, begun := 0, time.Now()
			for end := stream.MaxPosition; sub.Position() <= end; messages++ {
				b, err := sub.Next(aMinute(t))
				if must(t, err); b.Len() > 0 || b.MillisBehind > 100 {
					t.Errorf("%d records, %d ms behind", b.Len(), b.MillisBehind)
				}
				if len(last) > 0 {
					end = <-last
				}
			}
			if took := time.Since(begun); messages < 4 || messages > 12 || took > 10*time.Second {
				t.Errorf("passing 200 records took %d messages and %v", messages, took)
			}
			sub.Close()
		}
	})
}

func TestFiltersShareTheNodesScanRate(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const rate = 100 << 10
		n := testcluster.Start(t, broker.Config{FilterRate: rate})
		c := n.Client(t)
		testcluster.Create(t, c, "s", 2)
		s, rng := newSieve(t, c), rand.New(rand.NewPCG(testenv.Seed(t), 1))
		for range 20 {
			s.put(rng, 100, 1)
		}
		begun := time.Now()
		var readers sync.WaitGroup
		for _, c := range []*client.Client{c, n.Client(t, withOwnCalls())} {
			other := newSieve(t, c)
			other.want, other.skipped = s.want, s.skipped
			readers.Go(func() { other.follow(c, client.WithFilter(wanted), client.WithCredit(20<<10)) })
		}
		time.Sleep(time.Second)
		if f, err := c.Follow(t.Context(), "s", client.Horizon()); err == nil {
			next(t, f, 2000)
			f.Close()
		}
		if took := time.Since(begun); took > 2*time.Second {
			t.Errorf("a reader without a filter finished after %v", took)
		}
		readers.Wait()
		stats := n.Broker().Filters().Stats()[0]
		took, want := time.Since(begun).Seconds(), float64(stats.ScannedBytes)/rate
		if stats.ScannedBytes < 2*2000*200 || took < want-1 || took > want+1 || stats.Delay == 0 {
			t.Errorf("%+v took %.1f s, want %.1f", stats, took, want)
		}
	})
}

func TestFilteredGroupAdvancesAndKeepsOneFilter(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		c, ctx, rng := nodes[0].Client(t), t.Context(), rand.New(rand.NewPCG(testenv.Seed(t), 1))
		testcluster.Create(t, c, "s", 2)
		s := newSieve(t, c)
		member := func(opts ...consumer.Option) *consumer.Consumer {
			m, err := consumer.New(c, "s", "g", append(opts, consumer.WithPacked(), consumer.OnSkipped(s.count))...)
			must(t, err)
			return m
		}
		handle := func(_ context.Context, r consumer.Record) error { s.receive(r.StoredRecord); return nil }
		lag := func() (records uint64, finished int) {
			time.Sleep(8 * time.Second)
			g, err := c.DescribeGroup(ctx, "s", "g")
			must(t, err)
			for _, sh := range g.Shards {
				if records += sh.LagRecords; sh.Finished {
					finished++
				}
			}
			return records, finished
		}
		running := run(t, member(consumer.WithFilter(wanted)), handle)
		s.put(rng, 300, 10)
		s.put(rng, 300, 0)
		reshard(t, c, 1)
		s.put(rng, 300, 10)
		s.put(rng, 300, 0)
		if records, finished := lag(); records != 0 || finished != 2 {
			t.Errorf("the group is %d records behind, and has finished %d shards", records, finished)
		}
		s.check()
		const other = `{"partitionKey":["k"]}`
		wantError(t, c.SetGroupFilter(ctx, "s", "g", other), stream.CodeInUse, "has 1 members")
		running.stop(t)

		for _, n := range nodes { // a new coordinator reads the filter from the store
			n.Stop()
			n.Restart()
		}
		wantError(t, member().Run(ctx, handle), stream.CodeInvalidArgument, `has the filter {"data":{"wanted":[true]}}, but this member has no filter`)
		wantError(t, member(consumer.WithFilter(other)).Run(ctx, handle), stream.CodeInvalidArgument, "this member has the filter "+other)

		// A skipped record must not carry the checkpoint past an earlier one that is not processed.
		putInto(t, c, 0, 1, []byte(`{"wanted": true}`))
		putInto(t, c, 0, 1, []byte(`{"wanted": false}`))
		pending := make(chan consumer.Record, 1)
		respelled := consumer.WithFilter(strings.ReplaceAll(wanted, " ", "\n"))
		running = run(t, member(respelled, consumer.WithManualCheckpoints()), func(_ context.Context, r consumer.Record) error { pending <- r; return nil })
		r := <-pending
		if records, _ := lag(); records != 2 {
			t.Errorf("before the checkpoint, the group is %d records behind", records)
		}
		must(t, r.Checkpoint(ctx))
		if records, _ := lag(); records != 0 {
			t.Errorf("after the checkpoint, the group is %d records behind", records)
		}
		running.stop(t)

		must(t, c.SetGroupFilter(ctx, "s", "g", ""))
		wantError(t, member(consumer.WithFilter(wanted)).Run(ctx, handle), stream.CodeInvalidArgument, "has no filter")
		putInto(t, c, 0, 1, []byte("text"))
		running = run(t, member(), handle)
		lag()
		running.stop(t)
		if got := slices.Collect(maps.Values(s.got)); !slices.Equal(got, []string{"text"}) {
			t.Errorf("without its filter, the group got %q", got)
		}
	})
}

func TestRegisteredConsumersFilterAppliesOnEveryNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		c, ctx := nodes[0].Client(t), t.Context()
		testcluster.Create(t, c, "s", 3)
		_, err := nodes[0].Broker().RegisterConsumer(ctx, "s", "app", nil)
		must(t, err)
		s := newSieve(t, c)
		s.put(rand.New(rand.NewPCG(testenv.Seed(t), 1)), 500, 10)
		must(t, c.SetConsumerFilter(ctx, "s", "app", wanted))
		s.follow(c, client.AsConsumer("app"))
		filters, err := nodes[1].Client(t).ListFilters(ctx, "s")
		counts := client.FilterCounts{Matched: uint64(len(s.want)), Unmatched: s.skipped.Records - s.skipped.NotJSON, NotJSON: s.skipped.NotJSON}
		if want := []client.ConsumerFilter{{Consumer: "app", Pattern: `{"data":{"wanted":[true]}}`, Counts: counts}}; !slices.Equal(filters.Consumers, want) || filters.Partial {
			t.Errorf("got %+v, %v; want %+v", filters, err, want)
		}

		time.Sleep(2 * time.Second)
		sub, err := c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest(), client.AsConsumer("app"), client.WithFilter(`{"data": {"own": [1]}}`))
		must(t, err)
		defer sub.Close()
		const both, own, none = `{"own":1,"wanted":true}`, `{"own":1}`, `{"wanted":true}`
		for _, step := range [][2]string{{wanted, both}, {"", own}, {wanted, both}} {
			must(t, c.SetConsumerFilter(ctx, "s", "app", step[0]))
			time.Sleep(2 * time.Second)
			putInto(t, c, 0, 3, []byte(none))
			putInto(t, c, 0, 3, []byte(own))
			if step[1] == both {
				putInto(t, c, 0, 3, []byte(both))
			}
			if got := next(t, sub, 1); !slices.Equal(got, step[1:]) {
				t.Errorf("with the filter %q, the subscription got %q", step[0], got)
			}
		}
	})
}

func TestFiltersNeedFinalize(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionRepair })
		for _, n := range nodes {
			n.Stop()
			n.Restart(func(cfg *node.Config) { cfg.Broker.Supports = 0 })
		}
		c, ctx := nodes[0].Client(t), t.Context()
		testcluster.Create(t, c, "s", 1)
		_, err := nodes[0].Broker().RegisterConsumer(ctx, "s", "app", nil)
		must(t, err)
		must(t, nodes[0].Broker().CreateConsumerGroup(ctx, "s", "old", stream.From{Kind: stream.Latest}))
		uses := func() []error {
			return []error{
				errorOf(c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest(), client.WithFilter(wanted))),
				errorOf(c.Heartbeat(ctx, "s", client.Heartbeat{Group: "new", Member: "m", Filter: wanted})),
				c.SetConsumerFilter(ctx, "s", "app", wanted),
				c.SetGroupFilter(ctx, "s", "old", wanted),
			}
		}
		for _, err := range uses() {
			wantError(t, err, stream.CodeInvalidArgument, "runnel cluster finalize")
		}
		must(t, c.Finalize(ctx, metadata.VersionStrictAuth))
		must(t, errors.Join(uses()...))
	})
}

// filterDropper makes a node act as a released one does, which ignores the field.
type filterDropper struct{ grpc.ClientStream }

func (s filterDropper) SendMsg(m any) error {
	if req, ok := m.(*runnelv1.SubscribeShardsRequest); ok && req.GetCommands()[0].GetStart() != nil {
		req.GetCommands()[0].GetStart().Filter = ""
	}
	return s.ClientStream.SendMsg(m)
}

func TestFilterThatIsInvalidOrIgnoredFails(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, ctx := testcluster.Start(t, broker.Config{}), t.Context()
		c := n.Client(t)
		testcluster.Create(t, c, "s", 1)
		wantBoth := func(c *client.Client, pattern string, code stream.Code, text string) {
			t.Helper()
			wantError(t, errorOf(c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest(), client.WithFilter(pattern))), code, text)
			wantError(t, errorOf(c.Heartbeat(ctx, "s", client.Heartbeat{Group: "g", Member: "m", Filter: pattern})), code, text)
		}
		key := func(bytes int) string { return `{"partitionKey":["` + strings.Repeat("k", bytes-21) + `"]}` }
		wantBoth(c, `{"wanted": [true]}`, stream.CodeValidation, `put fields of the payload under "data"`)
		wantBoth(c, "\xff", stream.CodeValidation, "UTF-8")
		wantBoth(c, key(4097), stream.CodeValidation, "the limit is 4096")
		must(t, errorOf(c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest(), client.WithFilter(key(4096)))))
		wantError(t, c.SetGroupFilter(ctx, "s", stream.DeliveryGroup("d", 1), wanted), stream.CodeInvalidArgument, "cannot have a filter")
		wantError(t, c.SetGroupFilter(ctx, "s", "missing", wanted), stream.CodeNotFound, "missing")
		wantError(t, c.SetConsumerFilter(ctx, "s", "missing", wanted), stream.CodeNotFound, "missing")

		released := n.Client(t, interceptStreams(func(_ string, open func() (grpc.ClientStream, error)) (grpc.ClientStream, error) {
			call, err := open()
			return filterDropper{call}, err
		}), client.WithDialOptions(grpc.WithChainUnaryInterceptor(
			func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if beat, ok := req.(*runnelv1.HeartbeatRequest); ok {
					beat.Filter = ""
				}
				return call(ctx, method, req, reply, cc, opts...)
			})))
		wantBoth(released, wanted, stream.CodeInvalidArgument, "does not support filters")
	})
}

func TestNewSubscriptionsDoNotPileUpScans(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const rate = 1 << 20
		n, ctx := testcluster.Start(t, broker.Config{FilterRate: rate}), t.Context()
		c := n.Client(t)
		testcluster.Create(t, c, "s", 1)
		putInto(t, c, 0, 1, packing.Compress([]byte(`{"wanted": true}`+strings.Repeat(" ", rate)))) // a second's worth
		subscribe := func() *broker.Subscription {
			sub, err := n.Broker().SubscribeOn(ctx, "s", stream.ShardName(0), stream.From{Kind: stream.TrimHorizon}, broker.Terms{Filter: wanted})
			must(t, err)
			return sub
		}
		subs := make([]*broker.Subscription, 50)
		for i := range subs {
			subs[i] = subscribe()
		}
		for i, sub := range subs {
			e, err := sub.Next(ctx, 1<<20)
			must(t, err)
			if waits := len(e.Blocks) == 0 && e.MillisBehind > 0 && sub.Idle().MillisBehind > 0; waits != (i > 0) || !e.Filtered {
				t.Errorf("subscription %d got %d blocks, %d ms behind", i, len(e.Blocks), e.MillisBehind)
			}
			sub.Close()
		}
		begun := time.Now() // of the simulation
		sub, err := c.Subscribe(ctx, "s", stream.ShardName(0), client.Horizon(), client.WithFilter(wanted))
		must(t, err)
		defer sub.Close()
		if next(t, sub, 1); time.Since(begun) < time.Second/2 || time.Since(begun) > 2*time.Second {
			t.Errorf("the next subscription waited for %v, and one scan is worth a second", time.Since(begun))
		}
	})
}

func TestOnlyStoringAFilterFinalizesASingleNode(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]func(context.Context, *client.Client) error{
		"a new group": func(ctx context.Context, c *client.Client) error {
			return errorOf(c.Heartbeat(ctx, "s", client.Heartbeat{Group: "new", Member: "m", Filter: wanted}))
		},
		"a group":    func(ctx context.Context, c *client.Client) error { return c.SetGroupFilter(ctx, "s", "idle", wanted) },
		"a consumer": func(ctx context.Context, c *client.Client) error { return c.SetConsumerFilter(ctx, "s", "app", wanted) },
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				n := testcluster.StartCluster(t, 1, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionRepair })[0]
				n.Stop()
				n.Restart(func(cfg *node.Config) { cfg.Broker.Supports = 0 })
				c, b, ctx := n.Client(t), n.Broker(), t.Context()
				testcluster.Create(t, c, "s", 1)
				must(t, errorOf(b.RegisterConsumer(ctx, "s", "app", nil)))
				must(t, b.CreateConsumerGroup(ctx, "s", "idle", stream.From{Kind: stream.Latest}))
				must(t, errorOf(c.Heartbeat(ctx, "s", client.Heartbeat{Group: "busy", Member: "m"})))

				wantError(t, errorOf(c.Heartbeat(ctx, "s", client.Heartbeat{Group: "idle", Member: "m", Filter: wanted})), stream.CodeInvalidArgument, "has no filter")
				wantError(t, c.SetGroupFilter(ctx, "s", "missing", wanted), stream.CodeNotFound, "missing")
				wantError(t, c.SetGroupFilter(ctx, "s", "busy", wanted), stream.CodeInUse, "members")
				wantError(t, c.SetConsumerFilter(ctx, "s", "missing", wanted), stream.CodeNotFound, "missing")
				wantError(t, b.GroupCopier().WriteFiltered(ctx, "s", 0, "idle", wanted, nil), stream.CodeFenced, "copy")
				must(t, errorOf(b.Heartbeat(ctx, "s", "missing", broker.Heartbeat{Member: "m", Filter: wanted, Leave: true})))
				must(t, errorOf(c.Subscribe(ctx, "s", stream.ShardName(0), client.Latest(), client.WithFilter(wanted))))
				if v := b.Topology().Version; v != metadata.VersionRepair {
					t.Errorf("calls that stored no filter led to format version %d", v)
				}
				if must(t, store(ctx, c)); b.Topology().Version != metadata.VersionStrictAuth {
					t.Errorf("a filter was stored in format version %d", b.Topology().Version)
				}
			})
		})
	}
}
