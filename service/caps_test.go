package service_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	capBytes    = 1 << 20
	capRecords  = 32 // fill a cap
	homeAccount = "000000000000"
)

// capUser writes numbered records through one node, and sets caps.
type capUser struct {
	t    *testing.T
	node *testcluster.Node
	c    *client.Client
	next uint32
	data func(seed string, size int) []byte
}

func newCapUser(t *testing.T, n *testcluster.Node) *capUser {
	return &capUser{t: t, node: n, c: n.Client(t), data: testenv.Noise}
}

func (u *capUser) must(_ any, err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func capRequest(name string, bytes int64, expire bool) *runnelv1.SetCapRequest {
	req := &runnelv1.SetCapRequest{Subject: &runnelv1.SetCapRequest_Stream{Stream: name}, MaxBytes: &bytes, Expire: &expire}
	if caps.CheckAccount(name) == nil {
		req.Subject = &runnelv1.SetCapRequest_Account{Account: name}
	}
	return req
}

func (u *capUser) setCap(name string, bytes int64, expire bool) {
	u.t.Helper()
	u.must(u.c.Caps().SetCap(u.t.Context(), capRequest(name, bytes, expire)))
}

// put stores up to n records, each in a millisecond of its own, and returns how many no cap throttled.
func (u *capUser) put(name string, n int) int {
	u.t.Helper()
	for i := range n {
		data := u.data(fmt.Sprint(u.next), capBytes/capRecords)
		binary.BigEndian.PutUint32(data, u.next)
		results, err := u.node.Broker().Put(u.t.Context(), name, []broker.PutRecord{{PartitionKey: fmt.Sprint(u.next), Data: data}})
		u.must(nil, err)
		if caps.IsStorageError(results[0].Err) {
			return i
		}
		u.must(nil, results[0].Err)
		u.next++
		time.Sleep(5 * time.Millisecond)
	}
	return n
}

func (u *capUser) wantRoom(name string, least, most int) {
	u.t.Helper()
	if got := u.put(name, most+1); got < least || got > most {
		u.t.Fatalf("%s accepted %d records, want %d to %d", name, got, least, most)
	}
}

// numbers returns the sorted numbers of the readable records.
func (u *capUser) numbers(names ...string) (all []uint32) {
	u.t.Helper()
	for _, name := range names {
		shards, err := u.c.ListShards(u.t.Context(), name, client.ShardFilter{})
		u.must(nil, err)
		for _, s := range shards {
			for r, err := range u.c.ReadShard(u.t.Context(), name, s.ID, client.Horizon()) {
				u.must(nil, err)
				all = append(all, binary.BigEndian.Uint32(r.Data))
			}
		}
	}
	slices.Sort(all)
	return all
}

// wantNewest checks that early expiry leaves the newest records, with no gap, and nearly a cap of them.
func (u *capUser) wantNewest(names ...string) {
	u.t.Helper()
	time.Sleep(3 * time.Second)
	if got := u.numbers(names...); len(got) < capRecords*15/16 || len(got) > capRecords || got[0] != u.next-uint32(len(got)) {
		u.t.Fatalf("of %d records, these remain: %v", u.next, got)
	}
}

func (u *capUser) wantCondition(want bool) {
	u.t.Helper()
	time.Sleep(2 * time.Second)
	all := u.node.Broker().Cluster().Health().Conditions()
	if got := slices.ContainsFunc(all, func(c health.Condition) bool { return c.Kind == health.StorageCap }); got != want {
		u.t.Fatalf("conditions = %v, want a storage cap: %t", all, want)
	}
}

func TestCapCountsCompressedBytes(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		u := newCapUser(t, testcluster.Start(t, broker.Config{}))
		testcluster.Create(t, u.c, "s", 1)
		u.setCap("s", capBytes, false)
		u.data = blockmix.Data
		stored := 0
		for range 30 { // A put counts in full until the next measurement.
			stored += u.put("s", capRecords)
			time.Sleep(2 * time.Second)
		}
		if stored < 3*capRecords || stored > 4*capRecords {
			t.Errorf("a cap for %d plain records took %d that shrink to a quarter", capRecords, stored)
		}
		u.wantCondition(true)
	})
}

func TestSizesAndCapsCountDependentAndVectorBlocks(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		u := newCapUser(t, testcluster.Start(t, broker.Config{DataGroups: 1}))
		for name, batch := range map[string][]broker.PutRecord{"dependent": blockmix.Events("", 500), "vector": {blockmix.Large("large")}} {
			testcluster.Create(t, u.c, name, 100)
			u.setCap(name, capBytes, false)
			var put int64
			for full := false; !full && put < 10*capBytes; time.Sleep(2 * time.Second) { // A put counts in full until the next measurement.
				results, err := u.node.Broker().Put(t.Context(), name, batch)
				u.must(nil, err)
				for i, r := range results {
					if full = full || caps.IsStorageError(r.Err); r.Err == nil {
						put += int64(len(batch[i].PartitionKey) + len(batch[i].Data))
					}
				}
			}
			resp, err := u.c.Caps().GetStreamSize(t.Context(), &runnelv1.GetStreamSizeRequest{Stream: name})
			u.must(nil, err)
			size := resp.GetSize()
			if put < capBytes*3/2 || size.GetBytes() < capBytes*7/8 || size.GetBytes() > capBytes*9/8 {
				t.Errorf("%s: a cap of %d bytes took records of %d bytes, which are stored in %d", name, capBytes, put, size.GetBytes())
			}
			if plain := size.GetUncompressedBytes(); plain < put || plain > put*9/8 {
				t.Errorf("%s: records of %d bytes have the uncompressed size %d", name, put, plain)
			}
		}
		u.must(nil, blockmix.WantStored(u.node.Broker().Cluster().Store()))
	})
}

func TestCapThrottlesUntilThereIsRoom(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var ahead atomic.Int64
		began := time.Now()
		elapsed := func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) }
		n := testcluster.Start(t, broker.Config{}.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed))
		u := newCapUser(t, n)
		testcluster.Create(t, u.c, "s", 1)
		testcluster.Create(t, u.c, "free", 1)
		putOnce := func(sequence uint64) error {
			once := stream.Once{Producer: stream.ProducerID{1}, Epoch: 1, Sequence: sequence}
			results, err := n.Broker().PutOnce(t.Context(), "s", once, []broker.PutRecord{{PartitionKey: "k", Data: []byte("once")}})
			u.must(nil, err)
			return results[0].Err
		}
		u.must(nil, putOnce(1))
		u.put("s", 10)
		u.setCap("s", capBytes, false)
		u.wantRoom("s", capRecords-10, capRecords-10)
		u.wantCondition(true)
		if retried, fresh := putOnce(1), putOnce(2); retried != nil || !caps.IsStorageError(fresh) {
			t.Errorf("at the cap, a stored batch gets %v and a new one %v", retried, fresh)
		}
		if u.put("free", 1) != 1 {
			t.Error("the cap throttles another stream")
		}

		n.Stop()
		n.Restart()
		u.wantRoom("s", 0, 0)
		ahead.Add(int64(time.Hour))
		u.setCap("s", 2*capBytes, false)
		u.wantCondition(false)
		u.wantRoom("s", capRecords, capRecords)

		// An outbox waits for a day, until the first half of the records has expired.
		u.must(n.KV().Commit(t.Context(), "test", kv.Txn{Emit: []kv.Event{{Stream: "s", PartitionKey: "k", Data: []byte("event")}}}))
		u.wantCondition(true)
		if got := len(u.numbers("s")); got != 2*capRecords+1 {
			t.Fatalf("%d records at the cap, want %d", got, 2*capRecords+1)
		}
		ahead.Add(int64(23*time.Hour + 30*time.Minute))
		u.wantCondition(false)
		testenv.Eventually(t, "the event arrives", func() bool { return len(u.numbers("s")) == capRecords+1 })
		u.wantRoom("s", capRecords, capRecords)

		u.must(nil, n.Broker().DeleteStream(t.Context(), "s", false))
		u.wantCondition(false)
		testcluster.Create(t, u.c, "s", 1)
		u.wantRoom("s", 2*capRecords, 2*capRecords)
	})
}

func TestCapsAcrossReshardingAndFailover(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		leader := slices.IndexFunc(nodes, func(n *testcluster.Node) bool { return n.Broker().Cluster().LeadsMetadata() })
		u := newCapUser(t, nodes[(leader+1)%3])
		const tenant, east, west = "111122223333", "111122223333/us-east-1/s", "111122223333/eu-west-1/s"
		for _, name := range []string{"logs", east, west} {
			testcluster.Create(t, u.c, name, 3)
		}
		u.setCap(tenant, capBytes, false)
		u.put(east, 20)
		u.wantRoom(west, capRecords-20, capRecords-20+8) // 8 puts take two pauses between measurements
		u.wantCondition(true)

		u.put("logs", 3*capRecords)
		u.setCap("logs", capBytes, true)
		u.wantNewest("logs")
		u.must(u.c.UpdateShardCount(t.Context(), "logs", 6))
		u.must(u.c.WaitActive(t.Context(), "logs"))
		u.put("logs", capRecords/2)
		u.wantNewest("logs")

		nodes[leader].Stop()
		u.wantRoom(east, 0, 0)
		u.put("logs", capRecords)
		u.wantNewest("logs")
		nodes[leader].Restart()
		u.node = nodes[leader]
		u.wantRoom(west, 0, 0)

		u.setCap(tenant, capBytes, true)
		u.wantCondition(false)
		u.put(west, 25)
		u.put(east, 25)
		u.wantNewest(east, west)
	})
}

func TestCapsWaitForFinalize(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionJournal })
		u := newCapUser(t, nodes[0])
		testcluster.Create(t, u.c, "s", 3)
		u.put("s", capRecords)
		if _, err := u.c.Caps().SetCap(t.Context(), capRequest("s", capBytes, true)); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("a cap at format version 5: %v", err)
		}
		resp, err := u.c.Caps().GetStreamSize(t.Context(), &runnelv1.GetStreamSizeRequest{Stream: "s"})
		if got := resp.GetSize(); err != nil || got.GetPartial() || got.GetBytes() < capBytes || got.GetBytes() > capBytes*101/100 {
			t.Errorf("size = %v, %v; want about %d bytes", got, err, capBytes)
		}
	})
}

func TestCapExpiresRecordsThatAQueueHasInFlight(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		u := newCapUser(t, testcluster.Start(t, broker.Config{AwaitChanges: true}))
		u.must(nil, u.node.Broker().CreateStream(t.Context(), broker.StreamSpec{Name: "s", OnDemand: true}))
		queues := u.c.Queues()
		u.must(queues.CreateQueue(t.Context(), &runnelv1.CreateQueueRequest{Name: "q", Stream: "s"}))
		time.Sleep(3 * time.Second)
		u.put("s", 1)
		u.must(queues.ReceiveQueueRecords(t.Context(), &runnelv1.ReceiveQueueRecordsRequest{Queue: "q", Limit: 1, WaitMs: 5000, VisibilityTimeoutSeconds: new(uint32(3600))}))
		u.setCap("s", capBytes, true)
		u.put("s", 2*capRecords)
		time.Sleep(30 * time.Second)
		stats, err := queues.GetQueueStats(t.Context(), &runnelv1.GetQueueStatsRequest{Queue: "q"})
		if err != nil || stats.GetExpired() != 1 || stats.GetInFlight() != 0 {
			t.Errorf("stats = %v, %v; want the received record to have expired", stats, err)
		}
	})
}
