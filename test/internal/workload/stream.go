package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Stream puts records into every shard of a stream and follows it through every node. No
// acknowledged record may be lost, and none repeated, reordered or changed.
type Stream struct {
	*Ledger
	clients *clients
	nodes   []*client.Client // each stays with one node
	shards  []client.ShardInfo
	acked   []atomic.Int64        // calls, by shard
	failure atomic.Pointer[error] // of the latest put that failed
}

// StartStream creates a stream and starts its load.
func StartStream(t testing.TB, nodes processes.Cluster, name string, shards int, opts ...client.Option) *Stream {
	t.Helper()
	admin, writer := Connect(t, nodes.Endpoint(), opts...), Connect(t, nodes.Endpoint(), append(opts, NoRetries())...)
	CreateStream(t, admin, name, client.StreamSpec{Shards: shards})
	s := &Stream{Ledger: NewLedger(name, testenv.Rand(t)), acked: make([]atomic.Int64, shards)}
	var err error
	if s.shards, err = admin.ListShards(t.Context(), name, client.ShardFilter{}); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		s.nodes = append(s.nodes, Connect(t, n.GRPC, append(opts, client.WithGivenNodes())...))
	}
	s.clients = newClients(t)
	for i, shard := range s.shards {
		s.clients.repeat(func(ctx context.Context) time.Duration {
			if err := s.Put(ctx, writer, shard.ID, shard); err == nil {
				s.acked[i].Add(1)
			} else if ctx.Err() == nil {
				s.failure.Store(new(fmt.Errorf("a put to %s failed at %s: %w", shard.ID, time.Now().Format(time.StampMilli), err)))
			}
			return time.Duration(s.Random.IntN(100)) * time.Millisecond
		})
	}
	for _, c := range s.nodes {
		s.clients.repeat(func(ctx context.Context) time.Duration {
			s.Follow(ctx, c, client.Latest())
			return 100 * time.Millisecond
		})
	}
	return s
}

// AwaitProgress waits until every shard has acknowledged new puts, and followers have received more.
func (s *Stream) AwaitProgress(ctx context.Context) error {
	const more = 3
	followed, acked := int(s.Followed.Load()), make([]int, len(s.shards))
	for i := range acked {
		acked[i] = int(s.acked[i].Load())
	}
	return testenv.Poll(ctx, func() error {
		err := atLeast("followed records", int(s.Followed.Load()), followed+more)
		for i, shard := range s.shards {
			err = errors.Join(err, atLeast("puts to "+shard.ID, int(s.acked[i].Load()), acked[i]+more))
		}
		return err
	})
}

// TakeFailure returns an error if a put has failed since the last call. Puts are not retried.
func (s *Stream) TakeFailure() error {
	if err := s.failure.Swap(nil); err != nil {
		return *err
	}
	return nil
}

// Drain implements Workload.
func (s *Stream) Drain(context.Context) error {
	s.clients.stop()
	return nil
}

// Check reads the whole stream through each node, including the shards that a reshard has added.
func (s *Stream) Check(ctx context.Context) error {
	for i, c := range s.nodes {
		var shards []client.ShardInfo
		err := duringElections(ctx, func() (err error) {
			shards, err = c.ListShards(ctx, s.Stream, client.ShardFilter{})
			return err
		})
		if err != nil {
			return fmt.Errorf("list the shards through node %d: %w", i, err)
		}
		for _, first := range s.shards {
			if !slices.ContainsFunc(shards, func(listed client.ShardInfo) bool { return listed.ID == first.ID }) {
				return fmt.Errorf("node %d does not list %s", i, first.ID)
			}
		}
		for _, shard := range shards {
			if err := duringElections(ctx, func() error { return s.Read(ctx, c, shard) }); err != nil {
				return fmt.Errorf("read %s through node %d: %w", shard.ID, i, err)
			}
		}
	}
	return s.Err()
}

func (s *Stream) String() string {
	return fmt.Sprintf("puts %+v, %d records followed", s.Checker.Counts(), s.Followed.Load())
}
