// Package overgrpc loads Runnel through its own client, over gRPC.
package overgrpc

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/producer"
)

// Service is a node, or a cluster.
type Service struct {
	puts *client.Client // tries nothing twice: each put has one outcome
	rest *client.Client
}

// New makes a service of the nodes at addr, as client.New does, with so many connections for puts.
func New(addr string, connections int, opts ...client.Option) (*Service, error) {
	once := client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond}
	forPuts := append(slices.Clone(opts), client.WithConnections(connections), client.WithRetry(once), client.WithAttemptTimeout(time.Minute))
	puts, err := client.New(addr, forPuts...)
	if err != nil {
		return nil, err
	}
	rest, err := client.New(addr, opts...)
	if err != nil {
		return nil, errors.Join(err, puts.Close())
	}
	return &Service{puts, rest}, nil
}

// Close ends all calls.
func (s *Service) Close() error { return errors.Join(s.puts.Close(), s.rest.Close()) }

// Client returns the client of all calls but puts. Close closes it.
func (s *Service) Client() *client.Client { return s.rest }

// Create makes a stream and returns when it can be used.
func (s *Service) Create(ctx context.Context, name string, shards int) error {
	if err := s.rest.CreateStream(ctx, name, client.StreamSpec{Shards: shards}); err != nil {
		return err
	}
	_, err := s.rest.WaitActive(ctx, name)
	return err
}

// MaxRecordBytes returns a stream's limit on the data and key of a record.
func (s *Service) MaxRecordBytes(ctx context.Context, name string) (int, error) {
	info, err := s.rest.DescribeStream(ctx, name)
	return info.MaxRecordBytes, err
}

// Delete deletes a stream. It purges it if the node can and the caller may, so that the cluster keeps no test data.
func (s *Service) Delete(ctx context.Context, name string) error {
	if s.rest.DeleteAndPurgeStream(ctx, name) == nil {
		return nil
	}
	return s.rest.DeleteStream(ctx, name)
}

// Shards are the ids of all shards of a stream, closed ones too.
func (s *Service) Shards(ctx context.Context, name string) ([]string, error) {
	shards, err := s.rest.ListShards(ctx, name, client.ShardFilter{})
	ids := make([]string, len(shards))
	for i := range shards {
		ids[i] = shards[i].ID
	}
	return ids, err
}

// Putter puts into a stream.
func (s *Service) Putter(name string) load.Putter { return putter{s.puts, name} }

type putter struct {
	client *client.Client
	stream string
}

func (p putter) Put(ctx context.Context, b *load.Batch) ([]client.PutResult, error) {
	if len(b.Records) > 1 {
		return p.client.PutBatch(ctx, p.stream, b.Records)
	}
	seq, err := p.client.Put(ctx, p.stream, b.Records[0]) // shares messages with others
	return []client.PutResult{{Sequence: seq, Err: err}}, nil
}

// Producer puts into a stream through package producer, over as many connections as a Putter. leave
// returns when everything has its answer.
func (s *Service) Producer(name string, cfg producer.Config) (to load.Sender, leave func(context.Context) error, err error) {
	p, err := producer.New(s.puts, name, cfg)
	if err != nil {
		return nil, nil, err
	}
	return sender{p}, p.Close, nil
}

type sender struct{ *producer.Producer }

func (s sender) Send(ctx context.Context, b *load.Batch, done func([]client.PutResult, error)) {
	results := make([]client.PutResult, len(b.Records))
	var left atomic.Int64
	left.Store(int64(len(results)))
	for i := range b.Records {
		answered := func(r producer.Result) {
			results[i] = client.PutResult{Sequence: r.Sequence, Err: r.Err}
			if left.Add(-1) == 0 {
				done(results, nil)
			}
		}
		if err := s.Put(ctx, b.Records[i], answered); err != nil {
			answered(producer.Result{Err: err})
		}
	}
}

// Poller reads a stream by asking, and rests for idle when there is nothing new.
func (s *Service) Poller(name string, idle time.Duration) load.Reader {
	return load.Poll(pages{s.rest, name}, idle)
}

type pages struct {
	client *client.Client
	stream string
}

func (p pages) Iterator(ctx context.Context, shard string, from load.From) (string, error) {
	return p.client.Iterator(ctx, p.stream, shard, place(from))
}

func place(from load.From) client.From {
	switch {
	case from.After != nil:
		return client.After(*from.After)
	case from.Newest:
		return client.Latest()
	}
	return client.Horizon()
}

func (p pages) Page(ctx context.Context, iterator string) (*load.Chunk, string, error) {
	begun := time.Now()
	b, next, err := p.client.Read(ctx, iterator, 0)
	if err != nil {
		return nil, "", err
	}
	c := chunk(b)
	c.Took = time.Since(begun)
	return c, next, nil
}

func chunk(b *client.Batch) *load.Chunk {
	return &load.Chunk{Records: b.Records(), CaughtUp: b.MillisBehind == 0, Ended: b.Ended}
}

// Subscriber reads a stream by being sent what there is. Any number of them may be made; leave does nothing.
func (s *Service) Subscriber(_ context.Context, name string, _ int) (r load.Reader, leave func(context.Context) error, err error) {
	return subscriber{s.rest, name}, func(context.Context) error { return nil }, nil
}

type subscriber struct {
	client *client.Client
	stream string
}

func (s subscriber) Read(ctx context.Context, shard string, from load.From, take func(*load.Chunk) error) error {
	sub, err := s.client.Subscribe(ctx, s.stream, shard, place(from), client.WithIdle())
	if err != nil {
		return err
	}
	defer sub.Close()
	for {
		b, err := sub.Next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			return err
		}
		if err := take(chunk(b)); err != nil {
			return err
		}
	}
}
