package client_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// lateShard delays the subscription to one shard.
type lateShard struct {
	grpc.ClientStream
	shard string
}

func (s lateShard) SendMsg(m any) error {
	if req, ok := m.(*runnelv1.SubscribeRequest); ok && req.GetStart().GetShard() == s.shard {
		time.Sleep(4 * time.Second)
	}
	return s.ClientStream.SendMsg(m)
}

// delayShard gives each subscription a call of its own, so that one can be delayed alone.
func delayShard(index uint32) grpc.DialOption {
	return grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		if method == subscribeMethod {
			return nil, status.Error(codes.Unimplemented, "unknown service")
		}
		s, err := open(ctx, desc, cc, method, opts...)
		return lateShard{s, stream.ShardName(index)}, err
	})
}

// A reshard from three shards to two splits shard 1 and merges its halves with shards 0 and 2. A node that
// has missed it lists neither half, which must not pass for their expiry. For a copy, it may also list a
// greater ID from a reshard of other keys.
func TestFollowKeepsTheOrderDespiteAStaleListOfShards(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var staleLists atomic.Int32
		c := testcluster.Start(t, broker.Config{}).Client(t, client.WithDialOptions(
			grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				err := invoke(ctx, method, req, resp, cc, opts...)
				if list, ok := resp.(*runnelv1.ListShardsResponse); ok && err == nil && staleLists.Add(-1) >= 0 {
					unrelated := proto.CloneOf(list.GetShards()[0])
					unrelated.Id = stream.ShardName(99)
					list.Shards = append(list.GetShards()[:3], unrelated)
				}
				return err
			}),
			delayShard(0), delayShard(1)))
		testcluster.Create(t, c, "s", 3)
		f, err := c.Follow(t.Context(), "s", client.Horizon())
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := c.UpdateShardCount(t.Context(), "s", 2); err != nil {
			t.Fatal(err)
		}
		if _, err := c.WaitActive(t.Context(), "s"); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k"}); err != nil {
			t.Fatal(err)
		}
		staleLists.Store(2)
		var ended []string
		for {
			b, err := f.Next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if b.Len() > 0 {
				break
			}
			ended = append(ended, b.Shard)
		}
		if !slices.Contains(ended, stream.ShardName(1)) {
			t.Errorf("a record of a new shard came when only %v had ended", ended)
		}
	})
}

func TestFollowFailsWithNotFoundWhileTheStreamIsBeingDeleted(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		// The shards are gone a moment before the stream is.
		var deleting atomic.Bool
		c := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
			cfg.Refuse = func(call string) error {
				if call == "ListShards" && deleting.Load() {
					return stream.Errorf(stream.CodeInUse, "the stream is DELETING")
				}
				return nil
			}
		}).Client(t)
		testcluster.Create(t, c, "s", 1)
		f, err := c.Follow(t.Context(), "s", client.Horizon(), client.OnExpired(func(client.Expired) {}))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		deleting.Store(true)
		if err := c.DeleteStream(t.Context(), "s"); err != nil {
			t.Fatal(err)
		}
		if _, err := f.Next(t.Context()); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("got code %v: %v", stream.CodeOf(err), err)
		}
	})
}
