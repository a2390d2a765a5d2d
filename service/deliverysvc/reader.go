package deliverysvc

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// readBytes limits one read, after expansion, unless a single block is larger. A shard holds up to two
// reads besides its batches.
const readBytes = 256 << 10

// directReads is a Source that subscribes to the broker, because gRPC would copy every record four times.
// If that fails it falls back to the client, which retries.
type directReads struct {
	delivery.Source
	broker *broker.Broker
}

// Subscribe implements delivery.Source.
func (d directReads) Subscribe(ctx context.Context, name, shard string, from client.From) (delivery.Reader, error) {
	start := broker.From{Kind: broker.TrimHorizon}
	if from.Position() > 0 {
		start = broker.From{Kind: broker.AtPosition, Position: from.Position()}
	} else if from != (client.From{}) && from != client.Horizon() {
		return d.Source.Subscribe(ctx, name, shard, from)
	}
	brief, cancel := context.WithTimeout(ctx, directTimeout)
	defer cancel()
	sub, err := d.broker.SubscribeOn(brief, name, shard, start, broker.Terms{AcceptCompressed: true})
	if err != nil {
		return d.Source.Subscribe(ctx, name, shard, from)
	}
	return &directReader{subscription: sub, next: sub.Idle().Next}, nil
}

// subscription is the part of broker.Subscription that a directReader uses.
type subscription interface {
	Next(ctx context.Context, maxBytes int) (stream.SubscriptionEvent, error)
	Rewind(to stream.Position)
	Close()
}

// directReader implements delivery.Reader.
type directReader struct {
	subscription
	next     stream.Position
	behindMs int64
}

func (r *directReader) Position() stream.Position { return r.next }

func (r *directReader) MillisBehind() int64 { return r.behindMs }

func (r *directReader) Next(ctx context.Context) (records []delivery.Record, ended bool, err error) {
	event, err := r.await(ctx)
	if err != nil {
		return nil, false, err
	}
	if records, err = recordsOf(&event); err != nil {
		return nil, false, err
	}
	r.next, r.behindMs = event.Next, event.MillisBehind
	return records, event.Ended, nil
}

// await returns the next event. Like the client, it retries for as long as the shard is unavailable.
func (r *directReader) await(ctx context.Context) (stream.SubscriptionEvent, error) {
	for failures := 0; ctx.Err() == nil; {
		brief, cancel := context.WithTimeout(ctx, directTimeout) // a silent leader may have been replaced
		event, err := r.subscription.Next(brief, readBytes)
		idle := brief.Err() != nil && errors.Is(err, brief.Err())
		cancel()
		switch {
		case idle:
			failures = 0
		case err == nil || !stream.CodeOf(err).Retryable():
			return event, err
		default:
			failures++
			retry.Sleep(ctx, retry.Backoff(50*time.Millisecond, 2*time.Second, failures))
		}
		r.Rewind(r.next) // the next call first reads what is stored, however long that takes
	}
	return stream.SubscriptionEvent{}, ctx.Err()
}

func recordsOf(event *stream.SubscriptionEvent) ([]delivery.Record, error) {
	count := 0
	for i := range event.Blocks {
		count += int(event.Blocks[i].Block.Header().Count)
	}
	records := make([]delivery.Record, 0, count)
	for i := range event.Blocks {
		read := &event.Blocks[i]
		block, err := privateCopy(read.Block)
		if err != nil {
			return nil, err
		}
		arrivedMs := block.Header().ArrivedMs
		sequence := stream.Sequence{CreatedSec: event.Shard.Start.CreatedSec, ArrivedSec: arrivedMs / 1000, Shard: event.Shard.ID.Index}
		for position, r := range block.From(read.First) {
			if position > read.Last {
				break
			}
			sequence.Position = position
			records = append(records, delivery.Record{Data: r.Data, PartitionKey: r.PartitionKey, ArrivedMs: arrivedMs, Sequence: sequence})
		}
	}
	return records, nil
}

// privateCopy verifies a block and returns it expanded, in memory of its own. A stored block can be a small
// part of a log entry, which a batch would otherwise keep alive for its whole buffer interval.
func privateCopy(b stream.Block) (stream.Block, error) {
	if b.Compressed() {
		return b.Expand(frames.Expand)
	}
	return stream.ParseBlock(bytes.Clone(b.Encoded()))
}
