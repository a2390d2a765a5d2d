package nodetest

import (
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// rawReader reads the first shard of "s" from a simulated node, and leaves the blocks as they are sent.
type rawReader struct {
	runnelv1.RecordServiceClient
	t *testing.T
}

func newRawReader(t *testing.T, n *testcluster.Node) rawReader {
	t.Helper()
	// With a fixed window, what the reader has not received stays in the node's memory.
	conn, err := grpc.NewClient(n.Addr(), testnet.DialOption(t), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(64<<10))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return rawReader{runnelv1.NewRecordServiceClient(conn), t}
}

func (r rawReader) subscribe(at stream.Sequence, credit uint64, acceptCompressed bool) subscription {
	r.t.Helper()
	sub, err := r.Subscribe(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	send(r.t, sub, &runnelv1.SubscribeRequest{Request: &runnelv1.SubscribeRequest_Start{Start: &runnelv1.SubscribeStart{
		Stream: "s", Shard: firstShard, Credit: credit, AcceptCompressed: acceptCompressed,
		From: &runnelv1.From{Kind: runnelv1.From_KIND_AT_SEQUENCE, Sequence: at.String()},
	}}})
	receive(r.t, sub)
	return sub
}

func (r rawReader) wantOneBlock(blocks []*runnelv1.Block, at stream.Sequence, compressed bool) {
	r.t.Helper()
	if len(blocks) != 1 {
		r.t.Fatalf("got %d blocks, want 1", len(blocks))
	}
	if b, err := stream.ParseCompressedBlock(blocks[0].GetEncoded()); b.Last() != at.Position || b.Compressed() != compressed {
		r.t.Fatalf("got block %d of %d bytes, want block %d with compressed = %t: %v", b.Last(), len(b.Encoded()), at.Position, compressed, err)
	}
}

// Two of the nodes forward. Credit counts expanded bytes, in whichever form the blocks are sent.
func TestCompressedBlocksGoOnlyToReadersThatAsk(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const size = 100_000
		const expanded = size + 1 + stream.BlockOverhead + stream.BlockRecordOverhead
		nodes := testcluster.StartCluster(t, 3)
		c := nodes[0].Client(t)
		testcluster.Create(t, c, "s", 1)
		first, second := put(t, c, "s", "k", size), put(t, c, "s", "k", size)
		iterator, err := c.Iterator(t.Context(), "s", firstShard, horizon)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			r := newRawReader(t, n)
			for _, accept := range []bool{false, true} {
				read, err := r.ReadRecords(t.Context(), &runnelv1.ReadRecordsRequest{Iterator: iterator, Limit: 1, AcceptCompressed: accept})
				if err != nil {
					t.Fatal(err)
				}
				r.wantOneBlock(read.GetBlocks(), first, accept)

				sub := r.subscribe(first, 2*expanded-1, accept)
				r.wantOneBlock(receive(t, sub).GetBlocks().GetBlocks(), first, accept)
				if needed := receive(t, sub).GetStarved().GetNeeded(); needed != expanded {
					t.Fatalf("the node asks for a credit of %d bytes, want %d", needed, expanded)
				}
				send(t, sub, grant(1))
				r.wantOneBlock(receive(t, sub).GetBlocks().GetBlocks(), second, accept)
			}
		}
	})
}

// A client that counted other bytes than the node would stall.
func TestClientRenewsCreditForCompressedBlocks(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const blockBytes = 16 << 10 // divides the credit, so the node runs out of it without asking for more
		c := testcluster.Start(t, broker.Config{}).Client(t)
		testcluster.Create(t, c, "s", 1)
		sub, err := c.Subscribe(t.Context(), "s", firstShard, horizon, client.WithCredit(4*blockBytes))
		if err != nil {
			t.Fatal(err)
		}
		defer sub.Close()
		began := time.Now()
		for _, size := range append(slices.Repeat([]int{blockBytes}, 20), 40*blockBytes, blockBytes) {
			size -= 1 + stream.BlockOverhead + stream.BlockRecordOverhead
			want := put(t, c, "s", "k", size)
			batch, err := sub.Next(testContext(t))
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.Collect(batch.Records()); len(got) != 1 || got[0].Sequence != want || len(got[0].Data) != size {
				t.Fatalf("got %d records, want the one at %v", len(got), want)
			}
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the subscription stalled for %v of simulated time", took)
		}
	})
}

func heapInUse() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The stream takes a few KiB on disk. Each reader needs another block expanded, and none receives it. The
// test measures the heap, so it must not be parallel.
func TestReadersOfCompressedBlocksStayWithinTheMemoryPlan(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		const size, readers = 1_000_000, 300
		n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) { cfg.Heap = memory.Least })
		c := n.Client(t)
		testcluster.Create(t, c, "s", 1)
		var all []stream.Sequence
		for range readers {
			all = append(all, put(t, c, "s", "k", size))
		}
		before := heapInUse()
		var subs []subscription
		for some := range slices.Chunk(all, 50) {
			r := newRawReader(t, n)
			for _, at := range some {
				subs = append(subs, r.subscribe(at, size+100, false))
			}
		}
		time.Sleep(time.Second)
		if grown := heapInUse() - before; grown > memory.Least {
			t.Errorf("the readers hold %d MiB, but the node's whole plan has %d MiB", grown>>20, memory.Least>>20)
		}
		var receivers sync.WaitGroup
		for i, sub := range subs {
			receivers.Go(func() {
				m, err := sub.Recv()
				if blocks := m.GetBlocks().GetBlocks(); len(blocks) != 1 || len(blocks[0].GetEncoded()) < size {
					t.Errorf("reader %d did not get its expanded block: %v", i, err)
				}
			})
		}
		receivers.Wait()
	})
}
