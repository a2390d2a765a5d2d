package main

import (
	"context"
	"errors"
	"time"

	loads "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

func (t *kafkaTopic) putter() (loads.Putter, func() error, error) {
	return kafkaPutter{t}, func() error { return nil }, nil
}

type kafkaPutter struct{ topic *kafkaTopic }

func (p kafkaPutter) Put(ctx context.Context, b *loads.Batch) ([]client.PutResult, error) {
	if err := p.topic.putAndWait(ctx, b.Records); err != nil {
		return nil, err
	}
	return make([]client.PutResult, len(b.Records)), nil
}

// follow reads as Kafka is usually read: one consumer has a fetch waiting at each broker, and no interval.
func (t *kafkaTopic) follow(ctx context.Context, _ time.Duration, in *inbox) error {
	s, err := t.subscribe(ctx)
	if err != nil {
		return err
	}
	for err == nil {
		err = s.Next(ctx, in.add)
	}
	return errors.Join(err, s.Close())
}
