package node_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// rawClient calls one node without the Go client, which always accepts the vector codec.
type rawClient struct {
	*testing.T
	records runnelv1.RecordServiceClient
}

func newRawClient(t *testing.T, n *testcluster.Node) rawClient {
	conn, err := grpc.NewClient("passthrough:///"+n.Addr(), testnet.DialOption(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
	c := rawClient{t, runnelv1.NewRecordServiceClient(conn)}
	c.must(err)
	t.Cleanup(func() { c.must(conn.Close()) })
	return c
}

func (c rawClient) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

var trimHorizon = &runnelv1.From{Kind: runnelv1.From_KIND_TRIM_HORIZON}

func (c rawClient) read(shard string, acceptVector bool) []*runnelv1.Block {
	it, err := c.records.GetIterator(c.Context(), &runnelv1.GetIteratorRequest{Stream: "s", Shard: shard, From: trimHorizon})
	c.must(err)
	resp, err := c.records.ReadRecords(c.Context(), &runnelv1.ReadRecordsRequest{
		Iterator: it.GetIterator(), Limit: stream.MaxReadRecords, AcceptCompressed: true, AcceptVector: acceptVector,
	})
	c.must(err)
	return resp.GetBlocks()
}

// subscribe returns the blocks of the first event that has any.
func (c rawClient) subscribe(shard string, acceptVector bool) []*runnelv1.Block {
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	call, err := c.records.Subscribe(ctx)
	c.must(err)
	c.must(call.Send(&runnelv1.SubscribeRequest{Request: &runnelv1.SubscribeRequest_Start{Start: &runnelv1.SubscribeStart{
		Stream: "s", Shard: shard, From: trimHorizon, Credit: 4 << 20, AcceptCompressed: true, AcceptVector: acceptVector,
	}}}))
	for {
		resp, err := call.Recv()
		if c.must(err); len(resp.GetBlocks().GetBlocks()) > 0 {
			return resp.GetBlocks().GetBlocks()
		}
	}
}

// expand returns the data of the records, and whether a block uses the vector codec.
func (c rawClient) expand(blocks []*runnelv1.Block) (data [][]byte, vector bool) {
	for _, m := range blocks {
		b, err := stream.ParseCompressedBlock(m.GetEncoded())
		c.must(err)
		vector = vector || compression.UsesVector(b)
		b, err = b.Expand(frames.Expand) // which fails for a dependent block
		c.must(err)
		for _, r := range b.All() {
			data = append(data, r.Data)
		}
	}
	return data, vector
}

func TestReadersGetOnlyTheCodecsThatTheyAccept(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		clients := []rawClient{newRawClient(t, nodes[0]), newRawClient(t, nodes[1]), newRawClient(t, nodes[2])}
		testcluster.Create(t, nodes[0].Client(t), "s", 15)
		records := append(blockmix.Events("", 100), blockmix.Large("large"))
		results, err := nodes[0].Broker().Put(t.Context(), "s", records)
		time.Sleep(time.Second) // every replica applies it
		clients[0].must(errors.Join(err, blockmix.WantStored(nodes[0].Broker().Cluster().Store())))
		want, large := map[uint32][][]byte{}, results[len(results)-1].Shard
		for i, r := range results {
			want[r.Shard] = append(want[r.Shard], records[i].Data)
		}
		for _, cached := range []bool{true, false} { // only polls of cached records share a stream to the leader
			for i, c := range clients {
				for shard, want := range want {
					for name, get := range map[string]func(string, bool) []*runnelv1.Block{"ReadRecords": c.read, "Subscribe": c.subscribe} {
						for _, accept := range []bool{false, true} {
							got, vector := c.expand(get(stream.ShardName(shard), accept))
							if !slices.EqualFunc(got, want, bytes.Equal) || vector != (accept && shard == large) {
								t.Errorf("%s of shard %d through node %d, cached %t, accept_vector %t: %d of %d records, vector codec %t",
									name, shard, i, cached, accept, len(got), len(want), vector)
							}
						}
					}
				}
			}
			for _, n := range nodes {
				n.Broker().ResizeTailCache(1)
			}
		}
	})
}

func TestPutsCannotUseTheCodecsOfTheStore(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		testcluster.Create(t, n.Client(t), "s", 1)
		c, plain := newRawClient(t, n), append([]byte("k"), blockmix.Large("").Data...)
		put := func(encoded []byte) error {
			call, err := c.records.PutStream(t.Context())
			c.must(err)
			c.must(call.Send(&runnelv1.PutStreamRequest{
				Id: 1, Stream: "s", Compressed: []*runnelv1.CompressedRecords{{Sizes: []uint32{1, blockmix.VectorBytes}, Frames: encoded}},
			}))
			c.must(call.CloseSend())
			resp, err := call.Recv()
			if err == nil && resp.GetError() != nil {
				return errors.New(resp.GetError().GetMessage())
			}
			return err
		}
		c.must(put(frames.Append(nil, frames.Fast, plain)))
		dependent := frames.Append(nil, frames.Fast, plain)
		dependent[0] = 4
		for text, encoded := range map[string][]byte{"codec vector": frames.Append(nil, frames.Vector, plain), "unknown codec 4": dependent} {
			if err := put(encoded); err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("got %v, want an error with %q", err, text)
			}
		}
		if data, _ := c.expand(c.read(stream.ShardName(0), true)); len(data) != 1 {
			t.Errorf("%d records are stored, want only the first", len(data))
		}
	})
}
