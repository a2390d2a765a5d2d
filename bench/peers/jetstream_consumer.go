package main

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// natsPrefetch is how many bytes a consumer asks for ahead, as many as a subscriber of Runnel.
const natsPrefetch = 4 << 20

func (t *natsTopic) readAll(ctx context.Context) (read harness.Tally, err error) {
	s, err := t.leader.Stream(ctx, t.name)
	if err != nil {
		return read, err
	}
	state := s.CachedInfo().State
	c, err := t.consume(ctx, max(1, natsPrefetch*state.Msgs/max(state.Bytes, 1)))
	if err != nil {
		return read, err
	}
	return readRecords(ctx, c, int64(state.Msgs))
}

func (t *natsTopic) subscribe(ctx context.Context) (harness.Subscriber, error) {
	const eventBytes = 530
	return t.consume(ctx, natsPrefetch/eventBytes)
}

// consume returns the cheapest kind of consumer: in memory, unreplicated, without acknowledgements, and read at
// the server that runs it. It keeps a pull for so many messages open, so the server sends each as it is stored.
func (t *natsTopic) consume(ctx context.Context, prefetch uint64) (harness.Subscriber, error) {
	c, err := t.leader.CreateConsumer(ctx, t.name, jetstream.ConsumerConfig{
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: time.Minute,
	})
	if err != nil {
		return nil, err
	}
	conn, local, err := connectNATS(t.urls[c.CachedInfo().Cluster.Leader])
	if err != nil {
		return nil, err
	}
	var messages jetstream.MessagesContext
	if c, err = local.Consumer(ctx, t.name, c.CachedInfo().Name); err == nil {
		messages, err = c.Messages(jetstream.PullMaxMessages(prefetch))
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return natsConsumer{conn, messages}, nil
}

type natsConsumer struct {
	conn     *nats.Conn
	messages jetstream.MessagesContext
}

func (c natsConsumer) Next(ctx context.Context, take func([]byte)) error {
	m, err := c.messages.Next(jetstream.NextContext(ctx))
	if err == nil {
		take(m.Data())
	}
	return err
}

func (c natsConsumer) Close() error {
	c.messages.Stop()
	c.conn.Close()
	return nil
}
