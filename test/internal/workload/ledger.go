package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/bench/checker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// Ledger puts and reads the records of one stream, and reports all of them to a checker. It is safe
// for concurrent use. Its clients must not retry.
type Ledger struct {
	Checker  *checker.Checker
	Stream   string
	Random   *rand.Rand
	Followed atomic.Int64 // records that Follow has received

	mu         sync.Mutex
	unexpected []error
}

// NewLedger returns the ledger of an empty stream. random must be safe for concurrent use.
func NewLedger(name string, random *rand.Rand) *Ledger {
	return &Ledger{Checker: checker.New(random.Uint64()), Stream: name, Random: random}
}

// Put puts one record or a small batch into a shard, and returns nil if all are acknowledged.
func (l *Ledger) Put(ctx context.Context, c *client.Client, key string, shard client.ShardInfo) error {
	key, count := CompressibleKey(key), 1
	if l.Random.IntN(4) == 0 {
		count += l.Random.IntN(20)
	}
	puts, records := make([]checker.Put, count), make([]client.Record, count)
	for i := range puts {
		puts[i] = l.Checker.Begin(l.Stream, key, 100+l.Random.IntN(900))
		records[i] = client.Record{PartitionKey: key, Data: puts[i].Data, ExplicitHashKey: &shard.Range.Start}
	}
	results, err := c.PutBatch(ctx, l.Stream, records)
	if results == nil { // Nothing was sent, which only the end of the load can explain.
		if ctx.Err() == nil {
			l.fail(err)
		}
		for _, p := range puts {
			p.Refused()
		}
		return err
	}
	for i, r := range results {
		if r.Err == nil {
			puts[i].Acked(r.Sequence)
			continue
		}
		switch err = r.Err; stream.CodeOf(err) {
		case stream.CodeUnavailable, stream.CodeOverloaded, stream.CodeDiskFull:
			puts[i].Refused()
		case stream.CodeUnknownOutcome:
		default:
			l.fail(err)
			return err
		}
	}
	return err
}

func (l *Ledger) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unexpected = append(l.unexpected, err)
}

// Follow reads new records until ctx ends or the subscription fails. What it receives must stay in
// the stream, whether or not its put is acknowledged.
func (l *Ledger) Follow(ctx context.Context, c *client.Client, from client.From) {
	f, err := c.Follow(ctx, l.Stream, from)
	if err != nil {
		return // The node is down.
	}
	defer f.Close()
	passes := map[string]*checker.Reader{}
	for {
		b, err := f.Next(ctx)
		if err != nil {
			return
		}
		if passes[b.Shard] == nil {
			index, err := stream.ParseShardName(b.Shard)
			if err != nil {
				l.fail(err)
				return
			}
			passes[b.Shard] = l.Checker.Reader(l.Stream, index)
		}
		for r := range b.Records() {
			passes[b.Shard].Served(r.Sequence, r.ArrivedMs, r.PartitionKey, r.Data)
			l.Followed.Add(1)
		}
	}
}

// ErrMaybeMore means that a node has served all that it has, but no leader confirms that this is all.
var ErrMaybeMore = errors.New("there may be more")

// Read reads a shard from its oldest record to its newest.
func (l *Ledger) Read(ctx context.Context, c *client.Client, shard client.ShardInfo) error {
	return l.read(ctx, c, shard, false)
}

// ReadLone is Read for a node that has no quorum, and must have every record nevertheless.
func (l *Ledger) ReadLone(ctx context.Context, c *client.Client, shard client.ShardInfo) error {
	return l.read(ctx, c, shard, true)
}

func (l *Ledger) read(ctx context.Context, c *client.Client, shard client.ShardInfo, lone bool) error {
	pass := l.Checker.Reader(l.Stream, shard.Index)
	iterator, err := c.Iterator(ctx, l.Stream, shard.ID, client.Horizon())
	if err != nil {
		return err
	}
	for iterator != "" {
		var b *client.Batch
		if b, iterator, err = c.Read(ctx, iterator, stream.MaxReadRecords); err != nil {
			return err
		}
		for r := range b.Records() {
			pass.Served(r.Sequence, r.ArrivedMs, r.PartitionKey, r.Data)
		}
		if b.MillisBehind == 0 {
			break
		}
		if b.Stale && b.Len() == 0 {
			if !lone {
				return ErrMaybeMore
			}
			break
		}
	}
	pass.Complete()
	return nil
}

// Err compares what was read with what was put. Every shard must have been read since the last put.
func (l *Ledger) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.Checker.Check().Err()
	if len(l.unexpected) > 0 {
		return errors.Join(err, fmt.Errorf("%d errors that no client should get, the first: %w", len(l.unexpected), l.unexpected[0]))
	}
	return err
}
