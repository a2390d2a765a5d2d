package node

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// forgetful loses one answer of a put stream in so many, and the connection with it.
type forgetful struct {
	every int64
	heard atomic.Int64
	lost  atomic.Int64
}

type forgetfulStream struct {
	grpc.ClientStream
	f    *forgetful
	lost bool
}

func (f *forgetful) open(ctx context.Context, d *grpc.StreamDesc, conn *grpc.ClientConn, method string, begin grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := begin(ctx, d, conn, method, opts...)
	if err != nil || !strings.HasSuffix(method, "/PutStream") {
		return s, err
	}
	return &forgetfulStream{ClientStream: s, f: f}, nil
}

func (s *forgetfulStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return err
	}
	if s.f.heard.Add(1)%s.f.every == 0 {
		s.f.lost.Add(1)
		s.lost = true
		return status.Error(codes.Unavailable, "the answer was lost")
	}
	return nil
}

func (s *forgetfulStream) Trailer() metadata.MD {
	if s.lost {
		return nil
	}
	return s.ClientStream.Trailer()
}

// TestProducerStoresOnce loses answers, splits and merges shards and crashes a leader while a
// producer puts records: each is there once, and those of a key are in order.
func TestProducerStoresOnce(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const keys = 20
		records := testenv.Size(1600, 4000)
		var addrs []string
		c := newWires(t, func(cfg *Config) {
			l := testnet.Listen(t)
			addrs = append(addrs, l.Addr().String())
			cfg.GRPC, cfg.Broker.Advertised.GRPC = l, l.Addr().String()
		})
		for range 3 {
			c.add()
		}
		for _, n := range c.nodes {
			c.begin(n)
		}
		c.settle()
		c.create("s", 2)
		f := &forgetful{every: 10}
		cl, err := client.New(strings.Join(addrs, ","), client.WithDialOptions(testnet.DialOption(t), grpc.WithStreamInterceptor(f.open)))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = cl.Close() }()
		p, err := producer.New(cl, "s", producer.Config{BufferRecords: 50})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = p.Close(c.ctx) }()
		for i := range records {
			switch i {
			case records / 8:
				c.reshard(func(b *broker.Broker) error {
					return b.SplitShard(c.ctx, "s", stream.ShardName(0), stream.HashKey{Hi: 1 << 62})
				})
			case records / 4:
				leads, _ := c.leader(1)
				c.mu.Lock()
				c.crash(leads.life)
				c.mu.Unlock()
				c.again(leads)
			case records / 2:
				c.settle()
				c.reshard(func(b *broker.Broker) error {
					return b.MergeShards(c.ctx, "s", stream.ShardName(2), stream.ShardName(3))
				})
			}
			r := client.Record{PartitionKey: fmt.Sprint("key", i%keys), Data: fmt.Appendf(nil, "%d %d", i%keys, i)}
			if err := p.Put(c.ctx, r, func(res producer.Result) {
				if res.Err != nil {
					t.Errorf("record %d: %v", i, res.Err)
				}
			}); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Flush(c.ctx); err != nil {
			t.Fatal(err)
		}
		if f.lost.Load() == 0 || p.Summary().Retries == 0 {
			t.Errorf("%d answers were lost, %+v", f.lost.Load(), p.Summary())
		}
		checkOnce(t, c, cl, keys, records)
	})
}

// reshard has something done, however often it takes, while the producer goes on.
func (c *crashCluster) reshard(do func(b *broker.Broker) error) {
	c.t.Helper()
	err := poll(c.ctx, func() (bool, error) {
		err := do(c.nodes[0].life.node.Broker())
		return err == nil || stream.CodeOf(err) == stream.CodeInvalidArgument, nil // done by an earlier attempt
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

func checkOnce(t *testing.T, c *crashCluster, cl *client.Client, keys, records int) {
	t.Helper()
	shards, err := cl.ListShards(c.ctx, "s", client.ShardFilter{})
	if err != nil {
		t.Fatal(err)
	}
	if len(shards) != 5 {
		t.Errorf("%d shards", len(shards))
	}
	next := make([]int, keys)
	for i := range next {
		next[i] = i
	}
	found := 0
	for _, sh := range shards { // parents come first
		for r, err := range cl.ReadShard(c.ctx, "s", sh.ID, client.Horizon()) {
			if err != nil {
				t.Fatal(err)
			}
			var key, i int
			if _, err := fmt.Sscan(string(r.Data), &key, &i); err != nil || i != next[key] {
				t.Fatalf("%s has record %q of key %d, not %d", sh.ID, r.Data, key, next[key])
			}
			next[key] = i + keys
			found++
		}
	}
	if found != records {
		t.Errorf("%d records of %d are there", found, records)
	}
}
