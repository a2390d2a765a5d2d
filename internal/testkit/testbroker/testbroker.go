// Package testbroker runs a real broker and key-value store in memory, without servers, so that
// tests of services can use simulated time.
package testbroker

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Home is the broker's account and region.
var Home = stream.Realm{Account: "000000000000", Region: "us-east-1"}

// Node is a standalone node with three groups of shards. Its methods fail the test on any error.
type Node struct {
	Broker *broker.Broker
	KV     *kv.Store
	Keys   *envelope.Keys // of the key ring that StartWithKeys was given
	t      testing.TB

	duringMove atomic.Pointer[func(fault.Point)]
}

// Start starts a node that ends with the test. change may alter its configuration.
func Start(t testing.TB, change ...func(*broker.Config)) *Node {
	return StartWithKeys(t, nil, change...)
}

// StartWithKeys is Start for a node with a key ring.
func StartWithKeys(t testing.TB, ring keyring.KMS, change ...func(*broker.Config)) *Node {
	const id = "000000000000000a"
	n, fs := &Node{t: t}, storage.NewCrashableMem()
	fatal := func(err error) { t.Error(err) }
	disk, err := storage.Open(storage.Config{
		Dir: "data", FS: fs, MemtableBytes: 4 << 20, BlockCacheBytes: 1 << 20, OnFatal: fatal, Fault: n.pass,
		FreeBytes: func(string) (free, total uint64, err error) { return 1 << 40, 1 << 40, nil },
	})
	n.Must(err)
	host, err := raftlog.NewHost(raftlog.Config{NodeID: id, Store: disk, FS: fs, OnFatal: fatal})
	n.Must(err)
	cfg, began := broker.Config{NodeID: id, DataGroups: 3, AwaitChanges: true, TailCacheBytes: 1 << 20}, time.Now()
	cfg = cfg.WithClock(time.Now, func() time.Duration { return time.Since(began) })
	for _, f := range change {
		f(&cfg)
	}
	n.Keys = envelope.New(ring)
	n.Broker, err = broker.Open(t.Context(), cfg,
		broker.Deps{Store: disk, Host: host, Keys: ring, Register: func(c *cluster.Cluster) { n.KV = kv.New(c, kv.Config{Keys: n.Keys}) }})
	n.Must(err)
	t.Cleanup(func() {
		n.Must(errors.Join(n.Broker.Close(context.Background()), host.Close(context.Background()), disk.Close()))
	})
	n.KV.StartRelay(n.Broker.Outbox())
	n.Must(n.Broker.Ready(t.Context()))
	return n
}

// Must ends the test unless err is nil.
func (n *Node) Must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// Create creates a stream.
func (n *Node) Create(name string, shards int) {
	n.t.Helper()
	n.Must(n.Broker.CreateStream(n.t.Context(), broker.StreamSpec{Name: name, Shards: shards}))
}

// Put stores records, whose first bytes are also their partition keys.
func (n *Node) Put(name string, data ...string) {
	n.t.Helper()
	records := make([]broker.PutRecord, len(data))
	for i, d := range data {
		records[i] = broker.PutRecord{PartitionKey: d[:min(len(d), 32)], Data: []byte(d)}
	}
	results, err := n.Broker.Put(n.t.Context(), name, records)
	n.Must(err)
	for _, r := range results {
		if r.Err != nil {
			n.t.Fatal(r.Err)
		}
	}
}

// Records returns all records of a stream's first shard.
func (n *Node) Records(name string) (all []stream.Record) {
	n.t.Helper()
	for from := stream.Position(1); ; {
		records, next, err := n.Broker.Outbox().Read(n.t.Context(), name, 0, from)
		if n.Must(err); len(records) == 0 {
			return all
		}
		all, from = append(all, records...), next
	}
}
