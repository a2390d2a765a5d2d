package liveness

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

const (
	streamName = "orders"
	partition  = kv.Partition("liveness")
	// allGroups stands for the groups of a call that can need any of them.
	allGroups = ^uint32(0)
)

// operation is a call that a user can make through any node.
type operation struct {
	name  string
	group uint32 // that it needs besides the metadata group
	call  func(ctx context.Context, s *server) error
}

// ledger holds the outcome of every put.
type ledger struct {
	mu   sync.Mutex
	puts []put
}

type put struct {
	data   string
	result broker.PutResult
	done   bool
}

func (w *world) createResources(ctx context.Context) error {
	s := w.servers[0]
	if err := s.Broker().CreateStream(ctx, broker.StreamSpec{Name: streamName, Shards: len(w.servers)}); err != nil {
		return err
	}
	if _, err := s.KV().Commit(ctx, partition, kv.Txn{Put: []kv.Put{{Key: []byte("k")}}}); err != nil {
		return err
	}
	toBucket := definition.Definition{S3: &definition.S3{Bucket: "b", BufferMiB: 1, Compression: "UNCOMPRESSED"}}
	encoded, err := toBucket.Encode()
	if err != nil {
		return err
	}
	return s.Broker().CreateDelivery(ctx, broker.DeliverySpec{Name: "archive", Source: streamName, Definition: encoded})
}

// operations returns a put and a read for each shard, and calls of the metadata, the keys, the key-value
// store and a consumer group.
func (w *world) operations(ctx context.Context) []operation {
	_, kvGroup, _ := w.servers[0].KV().Locate(partition)
	all := []operation{
		{"change of the metadata", raftlog.MetadataGroup, func(ctx context.Context, s *server) error {
			return s.Broker().ChangeStreamTags(ctx, streamName, []broker.Tag{{Key: "by", Value: s.ID()}}, nil)
		}},
		{"list of access keys", raftlog.MetadataGroup, func(ctx context.Context, s *server) error {
			_, err := s.Broker().Keys(ctx)
			return err
		}},
		{"key-value transaction", kvGroup, func(ctx context.Context, s *server) error {
			_, err := s.KV().Commit(ctx, partition, kv.Txn{Put: []kv.Put{{Key: []byte(s.ID())}}})
			return err
		}},
		{"heartbeat of a consumer", allGroups, func(ctx context.Context, s *server) error {
			_, err := s.Broker().Heartbeat(ctx, streamName, "readers", broker.Heartbeat{Member: s.ID(), Session: 10 * time.Second, Start: broker.From{Kind: stream.Latest}})
			return err
		}},
	}
	shards, _ := w.servers[0].Broker().Route(ctx, streamName)
	for _, shard := range shards {
		name := stream.ShardName(shard.ID.Index)
		all = append(all,
			operation{"put to " + name, shard.Group, func(ctx context.Context, s *server) error { return w.ledger.put(ctx, s, shard) }},
			operation{"read of " + name, shard.Group, func(ctx context.Context, s *server) error { return readLatest(ctx, s, name) }},
		)
	}
	return all
}

func readLatest(ctx context.Context, s *server, shard string) error {
	token, err := s.Broker().Iterator(ctx, streamName, shard, broker.From{Kind: stream.Latest})
	if err != nil {
		return err
	}
	result, err := s.Broker().Read(ctx, token, 1)
	if err == nil && result.Stale {
		return errors.New("the read was stale")
	}
	return err
}

func (l *ledger) put(ctx context.Context, s *server, shard *metadata.Shard) error {
	l.mu.Lock()
	i := len(l.puts)
	data := fmt.Sprintln("record", i)
	l.puts = append(l.puts, put{data: data})
	l.mu.Unlock()

	results, err := s.Broker().Put(ctx, streamName, []broker.PutRecord{{PartitionKey: "k", ExplicitHashKey: &shard.Range.Start, Data: []byte(data)}})
	result := broker.PutResult{Err: err}
	if err == nil {
		result = results[0]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.puts[i].result, l.puts[i].done = result, true
	return result.Err
}

// acknowledged returns the records that have been acknowledged so far.
func (l *ledger) acknowledged() (records []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.puts {
		if p.done && p.result.Err == nil {
			records = append(records, p.data)
		}
	}
	return records
}

// audit checks that every acknowledged record is stored once, no rejected one is stored, and none twice.
func (l *ledger) audit(ctx context.Context, s *server, counts tally) error {
	stored := map[string]int{}
	for shard := range uint32(len(s.Broker().Topology().Nodes)) {
		token, err := s.Broker().Iterator(ctx, streamName, stream.ShardName(shard), broker.From{Kind: stream.TrimHorizon})
		for more := true; more && err == nil; {
			var page broker.ReadResult
			page, err = s.Broker().Read(ctx, token, stream.MaxReadRecords)
			token, more = page.NextToken, page.MillisBehind > 0
			for _, record := range page.Records() {
				stored[string(record.Data)]++
				more = true
			}
		}
		if err != nil {
			return fmt.Errorf("read shard %d: %w", shard, err)
		}
	}
	for _, p := range l.puts {
		copies, unknown := stored[p.data], stream.CodeOf(p.result.Err) == stream.CodeUnknownOutcome
		switch {
		case copies > 1, copies == 0 && p.result.Err == nil, copies == 1 && p.result.Err != nil && !unknown:
			return fmt.Errorf("%q is stored %d times, and its put returned %v", p.data, copies, p.result.Err)
		case unknown:
			counts["puts with an unknown outcome"]++
		}
		counts["records stored"] += copies
	}
	return nil
}
