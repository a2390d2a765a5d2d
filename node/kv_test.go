package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// kvRetry repeats f until it succeeds, for example across an election.
func kvRetry(t testing.TB, what string, f func(ctx context.Context) error) {
	t.Helper()
	testenv.EventuallyNoError(t, what, func() error { return f(t.Context()) })
}

// kvCreate commits a transaction that creates key, exactly once whatever responses are lost.
func kvCreate(t testing.TB, n *testcluster.Node, key string, txn kv.Txn) {
	t.Helper()
	txn.If, txn.Put = []kv.Condition{{Key: []byte(key)}}, append(txn.Put, kv.Put{Key: []byte(key), Value: []byte(key)})
	kvRetry(t, "create "+key, func(ctx context.Context) error {
		_, err := n.KV().Commit(ctx, "p", txn)
		if _, exists := errors.AsType[*kv.ConditionError](err); exists {
			return nil
		}
		return err
	})
}

func TestKVOnThreeNodes(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
			t.Fatal(err)
		}
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) { cfg.Keys = ring })
		const target = "000000000000/eu-west-1/changes" // encrypted, and in a second region
		if err := nodes[0].Broker().CreateStream(t.Context(), broker.StreamSpec{Name: target, Shards: 1}); err != nil {
			t.Fatal(err)
		}
		kvRetry(t, "encrypt", func(ctx context.Context) error {
			return nodes[0].Broker().StartEncryption(ctx, target, keyring.DefaultAlias)
		})

		kvCreate(t, nodes[0], "first", kv.Txn{})
		kvRetry(t, "wait for all voters", func(context.Context) error {
			replicas := nodes[0].Broker().Cluster().Replicas()
			for _, r := range replicas {
				if members := r.Raft.Members(); len(members) < 3 || slices.ContainsFunc(members, func(m raftlog.Member) bool { return !m.Voter }) {
					return fmt.Errorf("group %d has the members %v", r.ID, members)
				}
			}
			if want := nodes[0].Broker().Cluster().Metadata().Founded(); len(replicas) < int(want) {
				return fmt.Errorf("the first node has %d of %d groups", len(replicas), want)
			}
			return nil
		})

		// The largest transaction and the largest page must fit through the real transport.
		var large kv.Txn
		for i := range 8 {
			large.Put = append(large.Put, kv.Put{Key: fmt.Appendf(nil, "large/%d", i), Value: make([]byte, kv.MaxValueBytes-16)})
		}
		var want []string
		for i := range nodes { // whichever node leads, it is stopped once
			stopped, writer, reader := nodes[i], nodes[(i+1)%3], nodes[(i+2)%3]
			for j := range 10 {
				key, txn := fmt.Sprintf("item/%d/%d", i, j), kv.Txn{}
				if j == 0 {
					txn = large
				} else if j == 5 {
					stopped.Stop()
				}
				txn.Emit, want = []kv.Event{{Stream: target, PartitionKey: "k", Data: []byte(key)}}, append(want, key)
				kvCreate(t, writer, key, txn)
				var item kv.Item
				kvRetry(t, "get", func(ctx context.Context) (err error) {
					item, err = reader.KV().Get(ctx, "p", []byte(key))
					return err
				})
				if string(item.Value) != key {
					t.Fatalf("another node returns %q for %s", item.Value, key)
				}
			}
			stopped.Restart()
		}
		for _, n := range nodes {
			var page kv.Page
			kvRetry(t, "scan", func(ctx context.Context) (err error) {
				page, err = n.KV().Scan(ctx, "p", kv.Query{Range: kv.Prefix([]byte("large/")), Reverse: true, MaxBytes: kv.MaxPageBytes})
				return err
			})
			if len(page.Items) != 4 || string(page.Items[0].Key) != "large/7" || page.Next == nil || string(page.Next.Range.End) != "large/4" {
				t.Errorf("the page has %d items, and the next is %+v", len(page.Items), page.Next)
			}
		}

		var got []string
		kvRetry(t, "read the events", func(ctx context.Context) error {
			if backlog, err := nodes[0].KV().Backlog(ctx, "p", target); err != nil || backlog.Events > 0 {
				return errors.Join(err, fmt.Errorf("the backlog is %+v", backlog))
			}
			token, err := nodes[1].Broker().Iterator(ctx, target, stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
			if err != nil {
				return err
			}
			page, err := nodes[1].Broker().Read(ctx, token, 100)
			for stamp, r := range page.Records() {
				if got = append(got, string(r.Data)); !stamp.Encrypted {
					t.Errorf("%s is stored in clear text", r.Data)
				}
			}
			return err
		})
		if !slices.Equal(got, want) {
			t.Errorf("the stream has %v, want %v", got, want)
		}
	})
}

const versionBeforeKV = metadata.VersionKinds - 1

func supports(version uint32) func(*node.Config) {
	return func(cfg *node.Config) { cfg.Broker.Supports = version }
}

// wantEmptyAt checks that the store reads as empty, and that reading leaves the format alone.
func wantEmptyAt(t *testing.T, n *testcluster.Node, version uint32) {
	t.Helper()
	kvRetry(t, "get", func(ctx context.Context) error {
		item, err := n.KV().Get(ctx, "p", []byte("k"))
		if item.Revision != 0 {
			t.Errorf("an unused store has %+v", item)
		}
		return err
	})
	if got := n.Broker().Topology().Version; got != version {
		t.Errorf("the format version is %d, want %d", got, version)
	}
}

func TestKVUpgradesASingleNodeOnTheFirstWrite(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{}, supports(versionBeforeKV))
		n.Stop()
		n.Restart(supports(metadata.VersionKinds))
		wantEmptyAt(t, n, versionBeforeKV)
		revision, err := n.KV().Commit(t.Context(), "p", kv.Txn{Put: []kv.Put{{Key: []byte("k"), Value: []byte("v")}}})
		if version := n.Broker().Topology().Version; err != nil || version != metadata.VersionKinds {
			t.Fatalf("the first write returned %v, and the format version is %d", err, version)
		}
		n.Stop()
		n.Restart()
		if item, err := n.KV().Get(t.Context(), "p", []byte("k")); err != nil || item.Revision != revision || string(item.Value) != "v" {
			t.Errorf("after a restart, Get returns %+v, %v", item, err)
		}
	})
}

func TestKVAsksAClusterToFinalize(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3, supports(versionBeforeKV))
		for _, n := range nodes {
			n.Stop()
			n.Restart(supports(metadata.VersionKinds))
		}
		var err error
		kvRetry(t, "commit", func(ctx context.Context) error {
			if _, err = nodes[1].KV().Commit(ctx, "p", kv.Txn{Put: []kv.Put{{Key: []byte("k")}}}); stream.CodeOf(err) == stream.CodeUnavailable {
				return err
			}
			return nil
		})
		if stream.CodeOf(err) != stream.CodeInvalidArgument || !strings.Contains(err.Error(), "runnel cluster finalize") {
			t.Fatalf("a write before finalize returned %v", err)
		}
		wantEmptyAt(t, nodes[2], versionBeforeKV)
		kvRetry(t, "finalize", func(ctx context.Context) error {
			return nodes[0].Broker().Change(ctx, broker.Change{Op: broker.ChangeFinalize, Version: metadata.VersionKinds})
		})
		kvCreate(t, nodes[1], "k", kv.Txn{})
	})
}

// BenchmarkKVAgainstPuts alternates between two loads of 256 callers on three nodes with real disks:
// conditional writes of 200 bytes, and single puts of 200 bytes to a stream. Each iteration runs both
// for a second. The callers are spread over the nodes and call below the public APIs.
//
//	go test -run '^$' -bench KVAgainstPuts -benchtime 10x ./node
func BenchmarkKVAgainstPuts(b *testing.B) {
	const callers, valueBytes, values = 256, 200, 100_000
	// Equal values would be compressed within a block.
	noise := testenv.Noise("values", values*valueBytes)
	var used atomic.Int64
	value := func() []byte { return noise[used.Add(1)%values*valueBytes:][:valueBytes] }
	for _, partitions := range []int{1, callers} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			nodes := testcluster.StartCluster(b, 3, func(cfg *node.Config) { cfg.DataDir = b.TempDir() })
			testcluster.Create(b, nodes[0].Client(b), "s", 12)
			kvCreate(b, nodes[0], "first", kv.Txn{})
			revisions := make([]uint64, callers)
			write := func(caller int) error {
				key := fmt.Appendf(nil, "caller-%d", caller)
				revision, err := nodes[caller%3].KV().Commit(b.Context(), kv.Partition(fmt.Sprint(caller%partitions)), kv.Txn{
					If: []kv.Condition{{Key: key, Revision: revisions[caller]}}, Put: []kv.Put{{Key: key, Value: value()}},
				})
				if failed, ok := errors.AsType[*kv.ConditionError](err); ok { // after an unknown outcome
					revisions[caller] = failed.Revision
				} else if err == nil {
					revisions[caller] = revision
				}
				return err
			}
			put := func(caller int) error {
				results, err := nodes[caller%3].Broker().Put(b.Context(), "s", []broker.PutRecord{{PartitionKey: fmt.Sprint("caller-", caller), Data: value()}})
				if err != nil {
					return err
				}
				return results[0].Err
			}
			var writes, puts load
			for b.Loop() {
				writes.run(callers, write)
				puts.run(callers, put)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(writes.rate(), "writes/s")
			b.ReportMetric(puts.rate(), "puts/s")
			b.ReportMetric(writes.rate()/puts.rate(), "ratio")
			b.ReportMetric(float64(writes.failed.Load()+puts.failed.Load()), "errors")
		})
	}
}

// load accumulates the calls of one side of a benchmark.
type load struct {
	succeeded, failed atomic.Int64
	elapsed           time.Duration
}

func (l *load) run(callers int, call func(caller int) error) {
	begun := time.Now()
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for time.Since(begun) < time.Second {
				if call(caller) == nil {
					l.succeeded.Add(1)
				} else {
					l.failed.Add(1)
				}
			}
		})
	}
	all.Wait()
	l.elapsed += time.Since(begun)
}

func (l *load) rate() float64 { return float64(l.succeeded.Load()) / l.elapsed.Seconds() }
