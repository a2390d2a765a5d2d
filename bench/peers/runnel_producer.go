package main

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/producer"
)

// producerStream is put to through one producer, which all callers share as it is meant to be.
type producerStream struct {
	*runnelStream
	producer *producer.Producer
	failed   firstError
}

func newProducerStream(s *runnelStream, l load) (topic, error) {
	var cfg producer.Config
	if l.matched {
		cfg.BufferRecords = matchedInFlight
	}
	p, err := producer.New(s.Client, s.Name, cfg)
	if err != nil {
		return nil, errors.Join(err, s.Client.Close())
	}
	return &producerStream{runnelStream: s, producer: p}, nil
}

func (s *producerStream) Writer(context.Context, int) (harness.Writer, error) { return s, nil }

func (s *producerStream) Put(ctx context.Context, records []client.Record) error {
	for _, r := range records {
		if err := s.producer.Put(ctx, r, s.answered); err != nil {
			return err
		}
	}
	return nil
}

func (s *producerStream) answered(r producer.Result) { s.failed.note(r.Err) }

func (s *producerStream) Flush(ctx context.Context) error {
	return errors.Join(s.producer.Flush(ctx), s.failed.err())
}

func (s *producerStream) drop(ctx context.Context) error {
	return errors.Join(s.producer.Close(ctx), s.runnelStream.drop(ctx))
}
