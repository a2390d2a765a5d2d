package kinesissource

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/stream"
)

// consumer is a registered consumer in a response.
type consumer struct{ ConsumerName, ConsumerARN, ConsumerStatus string }

// register returns the ARN of the mirror's consumer once it is active. Several nodes may register it at once.
func (r *remote) register(ctx context.Context, streamARN string) (string, error) {
	const maxPolls = 30
	return r.consumerARN.get(ctx, time.Hour, func() (string, error) {
		in := input{"StreamARN": streamARN, "ConsumerName": r.source.cfg.Consumer}
		for range maxPolls {
			var out struct{ ConsumerDescription consumer }
			err := r.call(ctx, "DescribeStreamConsumer", in, &out)
			if awsjson.Is(err, "ResourceNotFound") {
				err = r.call(ctx, "RegisterStreamConsumer", in, nil)
			}
			switch c := out.ConsumerDescription; {
			case awsjson.Is(err, "UnknownOperation"):
				return "", invalid("the source does not support enhanced fan-out; create the mirror without it")
			case err != nil && !awsjson.Is(err, "ResourceInUse"):
				return "", err
			case c.ConsumerStatus == "ACTIVE":
				return c.ConsumerARN, nil
			}
		}
		return "", unavailable("consumer %s of the source's stream %s is not active yet", r.source.cfg.Consumer, r.name)
	})
}

// Deregister removes the mirror's consumer of a stream, if there is one. AWS charges for it until then.
func (s *Source) Deregister(ctx context.Context, name string) error {
	if s.cfg.Consumer == "" {
		return nil
	}
	r := s.remote(name)
	current, err := r.summary(ctx, time.Hour)
	if err == nil {
		err = r.call(ctx, "DeregisterStreamConsumer", input{"StreamARN": current.StreamARN, "ConsumerName": s.cfg.Consumer}, nil)
	}
	if stream.CodeOf(err) == stream.CodeNotFound || awsjson.Is(err, "UnknownOperation") {
		return nil
	}
	return err
}
