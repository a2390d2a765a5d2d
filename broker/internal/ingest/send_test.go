package ingest

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type node struct {
	*Service
	node  *testnode.Node
	reads *fetch.Service
}

// start returns a node with a stream "s" of one shard.
func start(t *testing.T, lower testnode.Config, cfg Config) *node {
	t.Helper()
	cfg.InFlightBytes, cfg.ParkedBytes = 1<<20, cmp.Or(cfg.ParkedBytes, 1<<20)
	n := &node{}
	n.node = testnode.Start(t, lower, func(l *testnode.Node) {
		n.Service = New(l.Groups, l.Throttle, l.Keys, cfg)
		n.reads = fetch.New(l.Groups, l.Throttle, l.Keys, fetch.Config{})
	})
	n.node.Create("s", 1)
	return n
}

// startSplitting returns a node whose split of "s" is held at a fault point until resume is called.
func startSplitting(t *testing.T, at string, cfg Config) (n *node, resume func()) {
	t.Helper()
	var reached atomic.Bool
	resumed := make(chan struct{})
	n = start(t, testnode.Config{Control: control.Config{Fault: func(point string) error {
		if point == at {
			reached.Store(true)
			<-resumed
		}
		return nil
	}}}, cfg)
	n.node.Append(n.node.Active("s").OpenShards()[0], "1")
	if err := n.node.Control.SplitShard(clustertest.Context(t), "s", "0", stream.HashKey{Hi: 1 << 63}); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the split reaches "+at, reached.Load)
	return n, func() { close(resumed) }
}

// readAll returns the data of all records in "s", once it is active.
func (n *node) readAll(t *testing.T) (data string) {
	t.Helper()
	for _, sh := range n.node.Active("s").Shards() {
		part, err := n.reads.ReadLocal(clustertest.Context(t), fetch.ReadRequest{Shard: sh.ID, From: 1, MaxRecords: 1000, MaxBytes: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range (stream.ReadResult{Blocks: part.Blocks}).Records() {
			data += string(r.Data)
		}
	}
	return data
}

// A put that meets a closed shard waits for its children and is stored there.
func TestAPutFollowsAReshard(t *testing.T) {
	for _, at := range []string{"reshard: closed", "reshard: flipped"} {
		t.Run(at, func(t *testing.T) {
			n, resume := startSplitting(t, at, Config{ReshardTimeout: clustertest.Timeout})
			stored := make(chan []stream.PutResult)
			go func() {
				var records []stream.PutRecord
				for i := range 50 {
					key := fmt.Sprint(i)
					records = append(records, stream.PutRecord{PartitionKey: key, Data: []byte(key + ",")})
				}
				results, err := n.Put(clustertest.Context(t), "s", records)
				if err != nil {
					t.Error(err)
				}
				stored <- results
			}()
			testenv.Eventually(t, "a put that waits", func() bool { return n.parked.used.Load() > 0 })
			select {
			case r := <-stored:
				t.Fatalf("answered before the children take records: %+v", r)
			default:
			}
			resume()
			seen := map[uint32]bool{}
			for _, r := range <-stored {
				if r.Err != nil {
					t.Fatal(r.Err)
				}
				seen[r.Shard] = true
			}
			if len(seen) != 2 || seen[0] {
				t.Fatalf("stored in shards %v", seen)
			}
			if n.parked.used.Load() != 0 || !n.inFlight.free.TryAcquire(n.inFlight.limit) {
				t.Fatal("bytes are still counted")
			}
			if got := strings.Count(n.readAll(t), ","); got != 50 {
				t.Fatalf("%d records", got)
			}
		})
	}
}

// It does not wait for ever, and what waits is bounded.
func TestAPutThatWaitsForAReshardIsRefused(t *testing.T) {
	n, resume := startSplitting(t, "reshard: closed", Config{ReshardTimeout: 20 * time.Millisecond, ParkedBytes: 10_000})
	put := func(ctx context.Context, size int) error {
		results, err := n.Put(ctx, "s", []stream.PutRecord{{PartitionKey: "a", Data: make([]byte, size)}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Err
	}
	clustertest.WantCode(t, put(clustertest.Context(t), 10), stream.CodeUnavailable, "is being resharded")
	clustertest.WantCode(t, put(clustertest.Context(t), 20_000), stream.CodeUnavailable, "too many records are queued")
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if err := put(gone, 10); err == nil || !stream.CodeOf(err).Retryable() {
		t.Fatal(err)
	}
	if n.parked.used.Load() != 0 {
		t.Fatal("bytes are still counted")
	}
	resume()
	n.node.Active("s")
	if err := put(clustertest.Context(t), 20_000); err != nil {
		t.Fatal(err)
	}
}

// Records that a node refuses because it leads no more go elsewhere the next time.
func TestPutForgetsWhoLeadsNoMore(t *testing.T) {
	for what, send := range map[string]groupSend{
		"the call":   {err: cluster.ErrNoLeader},
		"one record": {answers: []stream.PutResult{{Err: cluster.ErrNoLeader}}},
		"nobody":     {answers: []stream.PutResult{{}}},
	} {
		c := clustertest.Bystander(t, clustertest.Silent)
		c.RememberLeader(1, "a")
		svc := &Service{cluster: c}
		p := svc.newPut([]stream.PutRecord{{PartitionKey: "k"}})
		send.id, send.node, send.which = 1, "a", []int32{0}
		p.takeAnswers(&send)
		if got, kept := c.KnownLeader(1), what == "nobody"; (got == "a") != kept {
			t.Errorf("%s was refused: %q is believed to lead", what, got)
		}
	}
}

// Who waits for a key holds no room that puts to other streams need.
func TestKeysAreAskedForBeforeThereIsRoom(t *testing.T) {
	ring := &keyring.Ring{}
	master, err := ring.Create(keyring.DefaultAlias, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	n := start(t, testnode.Config{Keys: ring}, Config{})
	n.node.Set(&metadata.SetEncryption{Name: "s", On: true, KeyID: keyring.DefaultAlias})
	n.node.Active("s")
	master.State = keyring.Disabled
	held, err := n.inFlight.acquire(clustertest.Context(t), n.cluster.NodeID(), n.inFlight.limit)
	if err != nil {
		t.Fatal(err)
	}
	defer n.inFlight.release(n.cluster.NodeID(), held)
	_, err = n.Put(clustertest.Context(t), "s", []stream.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
	clustertest.WantCode(t, err, stream.CodeKeyDisabled, "disabled")
}
