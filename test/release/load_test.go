//go:build release

package release

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/checker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	loadStream = "ledger"
	loadShards = 6
)

// load puts records into every shard through every node, and follows the stream
// through every node. Its checker finds records that were lost, duplicated,
// reordered or changed.
type load struct {
	cluster *cluster
	checker *checker.Checker
	stop    func()

	// stored counts, by node, the puts that stored a record in every shard.
	// followed counts the records that the node's follower received.
	stored, followed []atomic.Int64
}

func (c *cluster) startLoad() *load {
	c.t.Helper()
	s := c.connect(0)
	s.settled(loadStream, s.CreateStream(s.ctx, loadStream, client.StreamSpec{Shards: loadShards}))
	shards, err := s.ListShards(s.ctx, loadStream, client.ShardFilter{})
	check(c.t, err)
	ctx, cancel := context.WithCancel(c.t.Context())
	var workers sync.WaitGroup
	l := &load{
		cluster: c, checker: checker.New(1), stop: func() { cancel(); workers.Wait() },
		stored: make([]atomic.Int64, len(c.nodes)), followed: make([]atomic.Int64, len(c.nodes)),
	}
	c.t.Cleanup(l.stop)
	for i, n := range c.nodes {
		// Without retries, each put has exactly one outcome.
		s := n.connect(c.admin, client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond}))
		random := rand.New(rand.NewPCG(1, uint64(i)))
		workers.Go(func() { repeat(ctx, func() { l.put(ctx, s, i, shards, random) }) })
		workers.Go(func() { repeat(ctx, func() { l.follow(ctx, s, i) }) })
	}
	return l
}

// repeat calls f at the load's pace until ctx ends.
func repeat(ctx context.Context, f func()) {
	for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
		f()
	}
}

func (l *load) put(ctx context.Context, s *session, node int, shards []client.ShardInfo, random *rand.Rand) {
	var puts []checker.Put
	var records []client.Record
	for _, shard := range shards {
		for range 1 + random.IntN(3) {
			key := workload.CompressibleKey(fmt.Sprint("node-", node, "-", shard.ID))
			put := l.checker.Begin(loadStream, key, 100+random.IntN(900))
			puts, records = append(puts, put), append(records, client.Record{PartitionKey: key, Data: put.Data, ExplicitHashKey: &shard.Range.Start})
		}
	}
	results, err := s.PutBatch(ctx, loadStream, records)
	if ctx.Err() != nil {
		return // The outcomes stay unknown.
	}
	if results == nil {
		s.t.Errorf("a put through node %d was not sent: %v", node, err)
		return
	}
	for i, r := range results {
		switch {
		case r.Err == nil:
			puts[i].Acked(r.Sequence)
			continue
		case !isTransient(r.Err):
			s.t.Errorf("a put through node %d failed with an error that a restart cannot explain: %v", node, r.Err)
		case stream.CodeOf(r.Err) != stream.CodeUnknownOutcome:
			puts[i].Refused()
		}
		err = r.Err
	}
	if err == nil {
		l.stored[node].Add(1)
	}
}

// follow reads new records until the subscription fails. Whatever it receives must
// be in the stream at the end, even if its put was not acknowledged.
func (l *load) follow(ctx context.Context, s *session, node int) {
	follower, err := s.Follow(ctx, loadStream, client.Latest())
	if err != nil {
		return
	}
	defer follower.Close()
	readers := map[string]*checker.Reader{}
	for {
		batch, err := follower.Next(ctx)
		if err != nil {
			return
		}
		for r := range batch.Records() {
			if readers[batch.Shard] == nil {
				readers[batch.Shard] = l.checker.Reader(loadStream, r.Sequence.Shard)
			}
			readers[batch.Shard].Served(r.Sequence, r.ArrivedMs, r.PartitionKey, r.Data)
			l.followed[node].Add(1)
		}
	}
}

// waitForProgress waits until puts and subscriptions work through each of the nodes.
func (l *load) waitForProgress(nodes ...int) {
	l.cluster.t.Helper()
	for _, node := range nodes {
		// The next put to finish may have started before this call.
		stored, followed := l.stored[node].Load()+2, l.followed[node].Load()+1
		testenv.EventuallyNoError(l.cluster.t, "the load makes progress", func() error {
			if l.stored[node].Load() < stored {
				return fmt.Errorf("no put succeeds through node %d", node)
			}
			if l.followed[node].Load() < followed {
				return fmt.Errorf("no record arrives through node %d", node)
			}
			return nil
		})
	}
}

// readAll reads the whole stream through one node, for the checker. It returns
// the number of records.
func (l *load) readAll(s *session) (records int) {
	s.t.Helper()
	for shard := range uint32(loadShards) {
		reader := l.checker.Reader(loadStream, shard)
		for r, err := range s.ReadShard(s.ctx, loadStream, stream.ShardName(shard), client.Horizon()) {
			check(s.t, err)
			reader.Served(r.Sequence, r.ArrivedMs, r.PartitionKey, r.Data)
			records++
		}
		reader.Complete()
	}
	return records
}
