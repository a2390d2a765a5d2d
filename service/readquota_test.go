package service_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// These tests hold the table of docs/streams/quotas.md. All durations are simulated.

const (
	firstShard = "shardId-000000000000"
	// A backlog has backlogRecords records of 1 MiB. At 2 MiB/s, a burst covers two of them and the third
	// is read on credit, so the other five take pacedBacklog.
	backlogRecords = 8
	pacedBacklog   = 2500 * time.Millisecond
)

func withQuotas(cfg *node.Config)            { cfg.Broker.Quotas = true }
func limitingSubscriptions(cfg *node.Config) { cfg.LimitSubscriptions = true }

// backlog is the stream "s" with one shard, as the client of one node sees it.
type backlog struct {
	t    *testing.T
	node *testcluster.Node
	c    *client.Client
}

func newBacklog(t *testing.T, n *testcluster.Node) *backlog {
	b := &backlog{t, n, n.Client(t, client.WithGivenNodes())}
	must(t, b.c.CreateStream(t.Context(), "s", client.StreamSpec{Shards: 1, MaxRecordKiB: 10 << 10}))
	_, err := b.c.WaitActive(t.Context(), "s")
	must(t, err)
	return b
}

// fill puts JSON records of a size in MiB, within the write quota.
func (b *backlog) fill(records, mib int) *backlog {
	data := fmt.Appendf(nil, `{"N":1,"pad":"%s"}`, strings.Repeat("x", mib<<20-len(`k{"N":1,"pad":""}`)))
	for range records {
		_, err := b.c.Put(b.t.Context(), "s", client.Record{PartitionKey: "k", Data: data})
		must(b.t, err)
		time.Sleep(time.Duration(mib) * time.Second)
	}
	return b
}

func (b *backlog) stats() broker.ShardStats {
	for _, s := range b.node.Broker().ShardStats() {
		if s.StreamName == "s" {
			return s
		}
	}
	return broker.ShardStats{}
}

func (b *backlog) register(name string) (arn string) {
	info, err := b.node.Broker().RegisterConsumer(b.t.Context(), "s", name, nil)
	must(b.t, err)
	return info.ARN
}

// takes checks how long a reader needs, and then lets all allowances fill again.
func (b *backlog) takes(want time.Duration, reader string, read func()) {
	b.t.Helper()
	began := time.Now()
	if read(); (time.Since(began) - want).Abs() > 200*time.Millisecond {
		b.t.Errorf("%s took %v, want %v", reader, time.Since(began), want)
	}
	time.Sleep(2 * time.Second)
}

type batchReader interface {
	Next(context.Context) (*client.Batch, error)
}

func (b *backlog) read(from batchReader, records int) {
	for records > 0 {
		batch, err := from.Next(b.t.Context())
		if err != nil {
			b.t.Error(err)
			return
		}
		records -= batch.Len()
	}
}

// subscriber returns a function that reads the backlog with one subscription.
func (b *backlog) subscriber(opts ...client.SubscribeOption) func() {
	return func() {
		sub, err := b.c.Subscribe(b.t.Context(), "s", firstShard, client.Horizon(), opts...)
		if err != nil {
			b.t.Error(err)
			return
		}
		defer sub.Close()
		b.read(sub, backlogRecords)
	}
}

func (b *backlog) follow() {
	f, err := b.c.Follow(b.t.Context(), "s", client.Horizon())
	must(b.t, err)
	defer f.Close()
	b.read(f, backlogRecords)
}

func (b *backlog) consume() {
	group, err := consumer.New(b.c, "s", "g")
	must(b.t, err)
	ctx, stop := context.WithCancel(b.t.Context())
	defer stop()
	records := 0
	must(b.t, group.Run(ctx, func(context.Context, consumer.Record) error {
		if records++; records == backlogRecords {
			stop()
		}
		return nil
	}))
}

// wantPollQuotaUnused fails if earlier reads have put the shard's polling quota in debt.
func (b *backlog) wantPollQuotaUnused() {
	b.t.Helper()
	iterator, err := b.node.Broker().Iterator(b.t.Context(), "s", firstShard, broker.From{Kind: broker.Latest})
	must(b.t, err)
	_, err = b.node.Broker().Read(b.t.Context(), iterator, 1)
	must(b.t, err)
}

func TestPollsShareTheShardsQuota(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Off, withQuotas)
		b := newBacklog(t, n.Node).fill(backlogRecords, 1)
		c := n.Client(t, client.WithRetry(client.RetryPolicy{Attempts: 1, Base: 1, Max: 1}))
		iterator, err := c.Iterator(t.Context(), "s", firstShard, client.Horizon())
		must(t, err)
		getRecords := func(status int, part string) {
			n.expect(n.target("Kinesis_20131202.GetRecords", "1.1", `{"Limit": 6, "ShardIterator": "`+iterator+`"}`), status, part)
		}
		getRecords(200, "")
		if _, _, err := c.Read(t.Context(), iterator, 6); stream.CodeOf(err) != stream.CodeThroughputExceeded {
			t.Errorf("ReadRecords after a large GetRecords returned %v", err)
		}
		b.takes(0, "a subscription beside throttled polls", b.subscriber())
		time.Sleep(2 * time.Second)
		_, _, err = c.Read(t.Context(), iterator, 6)
		must(t, err)
		if getRecords(400, "ProvisionedThroughputExceededException"); b.stats().ReadThrottles != 2 {
			t.Errorf("got %+v, want 2 throttled reads", b.stats())
		}
	})
}

func TestRegisteredConsumersHaveTheirOwnQuota(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Off, withQuotas, limitingSubscriptions, func(cfg *node.Config) { cfg.Broker.UnlimitedConsumers = true })
		b := newBacklog(t, n.Node)
		arn := b.register("aws")
		b.register("grpc")
		b.fill(backlogRecords, 1)
		b.takes(pacedBacklog, "SubscribeToShard beside Subscribe", func() {
			var other sync.WaitGroup
			defer other.Wait()
			other.Go(b.subscriber(client.AsConsumer("grpc")))
			response, err := testnet.HTTPClient(t).Do(n.target("Kinesis_20131202.SubscribeToShard", "1.1",
				`{"ConsumerARN": "`+arn+`", "ShardId": "`+firstShard+`", "StartingPosition": {"Type": "TRIM_HORIZON"}}`))
			must(t, err)
			defer response.Body.Close()
			_, err = io.CopyN(io.Discard, response.Body, (backlogRecords<<20-1000)*4/3) // in base64
			must(t, err)
			b.wantPollQuotaUnused()
		})
		if s := b.stats(); s.ReadThrottles != 0 || s.ReadDelayMs < 2*pacedBacklog.Milliseconds()-10 {
			t.Errorf("got %+v, want the delays of two consumers and no throttled read", s)
		}
		b.takes(pacedBacklog, "a consumer on gRPC", b.subscriber(client.AsConsumer("grpc")))
		b.takes(0, "an unlimited consumer", b.subscriber(client.AsConsumer("grpc"), client.Unlimited()))
	})
}

func TestAnonymousSubscriptionsAreLimitedOnRequest(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		setting func(*node.Config)
		want    time.Duration
	}{"by default": {withQuotas, 0}, "limited": {limitingSubscriptions, pacedBacklog}} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				n := startNode(t, auth.Off, tc.setting)
				b := newBacklog(t, n.Node).fill(backlogRecords, 1)
				b.takes(tc.want, "Subscribe", b.subscriber())
				if s := b.stats(); (s.ReadThrottles > 0) != (tc.want > 0) || s.ReadDelayMs < tc.want.Milliseconds()-10 {
					t.Errorf("got %+v", s)
				}
				n.expect(n.request("GET", n.admin+"/metrics", ""), 200,
					fmt.Sprintf(`runnel_shard_read_delay_seconds_total{shard="%s",stream="s"} %v`, firstShard, float64(b.stats().ReadDelayMs)/1000))
				b.takes(tc.want, "Subscribe with less credit than a record", b.subscriber(client.WithCredit(1000)))
				b.takes(tc.want, "Follow", b.follow)
				b.takes(tc.want, "a consumer group", b.consume)
				b.takes(tc.want, "two subscriptions at once", func() {
					var other sync.WaitGroup
					other.Go(b.subscriber())
					b.subscriber()()
					other.Wait()
					b.wantPollQuotaUnused()
				})
			})
		})
	}
}

func TestSubscribingAgainEarnsNothing(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		b := newBacklog(t, startNode(t, auth.Off, withQuotas, limitingSubscriptions).Node)
		b.register("c")
		b.fill(1, 1)
		for _, name := range []string{"", "c"} {
			b.takes(pacedBacklog, fmt.Sprintf("a subscription for each record, with the consumer %q,", name), func() {
				for attempt := range uint32(backlogRecords) {
					sub, err := b.node.Broker().SubscribeOn(t.Context(), "s", firstShard, broker.From{Kind: broker.TrimHorizon},
						broker.Terms{Consumer: name, Holder: "h", Attempt: attempt, LimitAnonymous: true})
					must(t, err)
					_, err = sub.Next(t.Context(), 1)
					must(t, err)
					sub.Close()
				}
			})
		}
		b.takes(pacedBacklog, "a gRPC subscription for each record", func() {
			for range backlogRecords {
				sub, err := b.c.Subscribe(t.Context(), "s", firstShard, client.Horizon())
				must(t, err)
				b.read(sub, 1)
				sub.Close()
				time.Sleep(time.Millisecond) // a network's delay
			}
		})
	})
}

func TestLargeRecordsArePacedBetweenHeartbeats(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		b := newBacklog(t, startNode(t, auth.Off, limitingSubscriptions).Node).fill(3, 10)
		sub, err := b.c.Subscribe(t.Context(), "s", firstShard, client.Horizon(), client.WithIdle())
		must(t, err)
		defer sub.Close()
		began := time.Now()
		var arrivals []time.Duration
		for heard := began; time.Since(began) < 25*time.Second; heard = time.Now() {
			batch, err := sub.Next(t.Context())
			must(t, err)
			if batch.Len() > 0 {
				arrivals = append(arrivals, time.Since(began).Round(100*time.Millisecond))
			}
			if silence := time.Since(heard); silence > 5100*time.Millisecond || batch.MillisBehind == 0 && len(arrivals) < 3 {
				t.Errorf("after %d records and a silence of %v, the subscriber is %d ms behind", len(arrivals), silence, batch.MillisBehind)
			}
		}
		if fmt.Sprint(arrivals) != "[0s 4s 9s]" {
			t.Errorf("records of 10 MiB arrived at %v", arrivals)
		}
	})
}

func TestSubscriptionsAreLimitedOnEveryNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 4, limitingSubscriptions) // a leader, two followers and a node without a replica
		newBacklog(t, nodes[0]).fill(backlogRecords, 1)
		for i, n := range nodes {
			b := &backlog{t, n, n.Client(t, client.WithGivenNodes())}
			b.takes(pacedBacklog, fmt.Sprint("a subscription on node ", i), b.subscriber(client.FromReplicas(time.Minute)))
			if s := b.stats(); s.ReadThrottles == 0 {
				t.Errorf("node %d reports %+v", i, s)
			}
		}
	})
}

func TestTieredAndEncryptedRecordsArePaced(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		_, err := ring.Create(keyring.DefaultAlias, time.Now())
		must(t, err)
		n := startNode(t, auth.Off, limitingSubscriptions, func(cfg *node.Config) {
			cfg.Keys, cfg.TierTo, cfg.Broker.TierLocalAge, cfg.Broker.AwaitChanges = ring, t.TempDir(), time.Millisecond, true
		})
		b := newBacklog(t, n.Node)
		must(t, n.Broker().StartEncryption(t.Context(), "s", keyring.DefaultAlias))
		b.fill(backlogRecords, 1)
		testenv.Eventually(t, "the backlog is evicted", func() bool {
			evicted := 0
			for _, s := range n.Broker().TierStats() {
				evicted += int(s.EvictedBytes)
			}
			return evicted >= backlogRecords<<20
		})
		b.takes(pacedBacklog, "a subscription", b.subscriber())
		time.Sleep(time.Minute) // refills the allowance
		b.takes(pacedBacklog, "a subscription with a filter", b.subscriber(client.WithFilter(`{"data": {"N": [1]}}`)))
	})
}

func TestServicesUseNoReadQuota(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Off, withQuotas, limitingSubscriptions, newPipelines(t).configure)
		b, ctx := newBacklog(t, n.Node), t.Context()
		must(t, b.c.CreateDelivery(ctx, "d", "s", client.Bucket{Name: "lake", BufferMiB: 1}))
		time.Sleep(time.Second)
		must(t, b.c.PauseDelivery(ctx, "d"))
		time.Sleep(5 * time.Second)
		b.fill(backlogRecords, 1)

		// unpaced measures from a service's first read, because it may take a while to start.
		unpaced := func(reader string, start func()) {
			t.Helper()
			before := b.stats().OutRecords
			start()
			testenv.Eventually(t, reader+" starts", func() bool { return b.stats().OutRecords > before })
			if time.Sleep(time.Second); b.stats().OutRecords < before+backlogRecords {
				t.Errorf("%s read %d records in a second", reader, b.stats().OutRecords-before)
			}
			b.wantPollQuotaUnused()
		}
		unpaced("a delivery stream", func() { must(t, b.c.ResumeDelivery(ctx, "d")) })
		unpaced("a SQL application", func() {
			n.expect(n.target("KinesisAnalytics_20150814.CreateApplication", "1.1", `{"ApplicationName": "a",
				"ApplicationCode": "CREATE STREAM O (N INTEGER); CREATE PUMP P AS INSERT INTO O SELECT STREAM N FROM I_001;",
				"Inputs": [{"NamePrefix": "I", "InputSchema": {
					"RecordFormat": {"RecordFormatType": "JSON", "MappingParameters": {"JSONMappingParameters": {"RecordRowPath": "$"}}},
					"RecordColumns": [{"Name": "N", "SqlType": "INTEGER", "Mapping": "$.N"}]},
					"KinesisStreamsInput": {"ResourceARN": "arn:aws:kinesis:us-east-1:000000000000:stream/s", "RoleARN": "arn:aws:iam::000000000000:role/r"}}]}`), 200, "")
			_, err := b.c.SQL().StartApplication(ctx, &runnelv1.StartApplicationRequest{Application: "a", From: &runnelv1.SqlPosition{Kind: runnelv1.SqlPosition_KIND_TRIM_HORIZON}})
			must(t, err)
		})
		b.takes(0, "the console's search", func() {
			conn, err := grpc.NewClient(n.Addr(), testnet.DialOption(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
			must(t, err)
			defer conn.Close()
			search, err := runnelv1.NewBrowseServiceClient(conn).BrowseRecords(ctx, &runnelv1.BrowseRecordsRequest{Stream: "s"})
			must(t, err)
			for records := 0; records < backlogRecords; {
				found, err := search.Recv()
				must(t, err)
				records += len(found.GetRecords())
			}
			b.wantPollQuotaUnused()
		})
		b.takes(0, "a backup", func() {
			_, err := backup.Take(ctx, backup.Cluster{Calls: b.c.Backups()}, backup.Dir(t.TempDir()), backup.Options{Random: rand.Reader, Now: time.Now})
			must(t, err)
			b.wantPollQuotaUnused()
		})
		must(t, b.c.SetMode(ctx, "s", client.OnDemand))
		_, err := b.c.WaitActive(ctx, "s")
		must(t, err)
		q, err := queue.Create(ctx, b.c, "q", queue.Spec{Stream: "s", From: new(client.Horizon())})
		must(t, err)
		b.takes(0, "a queue", func() {
			for range backlogRecords {
				_, err := q.Receive(ctx, queue.ReceiveOptions{Wait: queue.MaxWait})
				must(t, err)
			}
			b.wantPollQuotaUnused()
		})
		if s := b.stats(); s.ReadThrottles != 0 || s.ReadDelayMs != 0 {
			t.Errorf("got %+v", s)
		}
	})
}
