package node_test

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// sentBytes counts the bytes of a client's messages.
type sentBytes struct{ atomic.Int64 }

func (*sentBytes) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*sentBytes) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*sentBytes) HandleConn(context.Context, stats.ConnStats)                       {}

func (n *sentBytes) HandleRPC(_ context.Context, s stats.RPCStats) {
	if out, ok := s.(*stats.OutPayload); ok {
		n.Add(int64(out.WireLength))
	}
}

// textBatch returns 500 compressible records of about 1 KB, five for each key.
func textBatch(round int) []client.Record {
	records := make([]client.Record, 500)
	for i := range records {
		records[i] = client.Record{PartitionKey: fmt.Sprint("key-", i%100), Data: fmt.Appendf(nil, "%04d %04d %990s", round, i, "")}
	}
	return records
}

func TestCompressedPuts(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) { cfg.Auth = auth.Strict })
		key, err := nodes[0].Client(t).CreateKey(t.Context(), client.KeySpec{
			User: "ann", Policies: []string{`{"Statement": {"Effect": "Allow", "Action": "kinesis:*", "Resource": "*"}}`},
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // for the leaders to spread over the nodes
		home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
		for _, test := range []struct {
			name         string
			shards       int
			options      []client.Option
			storedAsSent bool
		}{
			{"narrow", 6, nil, true},
			{"wide", 100, nil, false},
			{"forwarded", 6, []client.Option{client.WithGivenNodes()}, false},
		} {
			var sent sentBytes
			c := nodes[0].Client(t, append(test.options,
				client.WithKey(key.ID, key.Secret, ""), client.WithCompressedPuts(), client.WithDialOptions(grpc.WithStatsHandler(&sent)))...)
			name := home.Full(stream.Realm{Account: home.Account, Region: "eu-west-1"}, test.name)
			testcluster.Create(t, c, name, test.shards)

			put, lastOfKey := map[stream.Sequence]client.Record{}, map[string]stream.Position{}
			var ofFirstShard []byte
			for round := range 5 { // the client learns the leaders, connects to them, and learns the codec
				time.Sleep(time.Second)
				sent.Store(0)
				records := textBatch(round)
				results, err := c.PutMany(t.Context(), name, records)
				if err != nil {
					t.Fatal(err)
				}
				ofFirstShard = nil
				for i, r := range records {
					at := results[i].Sequence
					if at.Position <= lastOfKey[r.PartitionKey] {
						t.Fatalf("%s: record %d of round %d overtook another with its key", name, i, round)
					}
					if put[at], lastOfKey[r.PartitionKey] = r, at.Position; at.Shard == 0 {
						ofFirstShard = append(append(ofFirstShard, r.PartitionKey...), r.Data...)
					}
				}
			}
			if sent.Load() > 50_000 {
				t.Errorf("%s: the last put of 500 KB sent %d bytes", name, sent.Load())
			}
			for shard := range uint32(test.shards) {
				for r, err := range c.ReadShard(t.Context(), name, stream.ShardName(shard), client.Horizon()) {
					if want := put[r.Sequence]; err != nil || r.PartitionKey != want.PartitionKey || !bytes.Equal(r.Data, want.Data) {
						t.Fatalf("%s: %v is %.10q, want %.10q; error %v", name, r.Sequence, r.Data, want.Data, err)
					}
					delete(put, r.Sequence)
				}
			}
			if len(put) > 0 {
				t.Errorf("%s: %d records are missing", name, len(put))
			}
			if test.storedAsSent && !bytes.Contains(lastStoredBlock(t, nodes[0].Broker(), name), frames.Append(nil, frames.Fast, ofFirstShard)) {
				t.Errorf("%s: the node did not store the client's frame", name)
			}
		}
	})
}

func lastStoredBlock(t *testing.T, b *broker.Broker, name string) []byte {
	t.Helper()
	time.Sleep(time.Second) // for the read quota
	token, err := b.Iterator(t.Context(), name, stream.ShardName(0), broker.From{Kind: stream.TrimHorizon})
	if err != nil {
		t.Fatal(err)
	}
	read, err := b.ReadCompressed(t.Context(), token, stream.MaxReadRecords, stream.MaxReadBytes)
	if err != nil {
		t.Fatal(err)
	}
	return read.Blocks[len(read.Blocks)-1].Block.Encoded()
}

func TestQuotasCountWhatACompressedPutExpandsTo(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var sent sentBytes
		c := testcluster.Start(t, broker.Config{Quotas: true}).Client(t, client.WithCompressedPuts(), client.WithDialOptions(grpc.WithStatsHandler(&sent)))
		testcluster.Create(t, c, "s", 1)
		put := func(size int) error {
			results, err := c.PutBatch(t.Context(), "s", []client.Record{{PartitionKey: "k", Data: make([]byte, size)}})
			if err != nil {
				t.Fatal(err)
			}
			return results[0].Err
		}
		_ = put(1) // learns the codec
		time.Sleep(time.Second)
		first, second := put(700<<10), put(700<<10)
		if first != nil || stream.CodeOf(second) != stream.CodeThroughputExceeded || sent.Load() > 10_000 {
			t.Fatalf("two puts of 700 KiB, sent in %d bytes: %v; %v. Only the second must be throttled", sent.Load(), first, second)
		}
	})
}
