package kv

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/stream"
)

// unknownAge is the age of a batch that another sender recorded. It exceeds any deduplication
// window, so a shard that does not know the producer answers CodeForgotten and stores nothing. The
// relay therefore depends on no wall clock.
const unknownAge = 365 * 24 * time.Hour

type deliveryState uint8

const (
	unsettled deliveryState = iota
	delivered               // the shard has the records
	refused                 // it does not have them and will never accept them
)

// idempotentPut is one part of a batch, ready to send.
type idempotentPut struct {
	streams Streams
	name    string
	stream  stream.StreamID // for which the batch was planned
	once    stream.Once
	records []stream.Record
	elapsed func() time.Duration // a monotonic clock that also runs while the machine sleeps
}

// delivery is what a sender knows about one part of the current batch.
type delivery struct {
	state deliveryState
	end   stream.Position // after the records, if a put returned it

	inherited bool // it may have been sent at an unknown time
	sent      bool // since the batch was recorded or last searched for
	firstSent time.Duration

	// A search resumes here, because it may take several attempts.
	searchStream stream.StreamID
	searchFrom   stream.Position
}

// settle tries once to deliver the records. It returns nil if d.state is then final.
func (d *delivery) settle(ctx context.Context, put idempotentPut) error {
	err := d.send(ctx, put)
	if stream.CodeOf(err) == stream.CodeForgotten {
		found, searchErr := d.search(ctx, put)
		if searchErr != nil {
			return searchErr
		}
		if found {
			d.state = delivered
			return nil
		}
		// No old copy exists, and the shard would recognize a recent one.
		d.inherited, d.sent = false, false
		err = d.send(ctx, put)
	}
	switch code := stream.CodeOf(err); {
	case err == nil:
		d.state = delivered
	case code == stream.CodeShardClosed:
		d.state = refused
	case code == stream.CodeForgotten:
		// Even as a new batch: the shard has expired, or has a later batch of this producer.
		d.state = refused
	case (code == stream.CodeNotFound || code == stream.CodeInvalidArgument) && put.streamReplaced():
		d.state = refused // the new stream has no such shard, or one with other keys
	default:
		return err
	}
	return nil
}

func (d *delivery) send(ctx context.Context, put idempotentPut) (err error) {
	switch {
	case d.inherited:
		put.once.Age = unknownAge
	case !d.sent:
		d.sent, d.firstSent = true, put.elapsed()
	default:
		put.once.Age = max(put.elapsed()-d.firstSent, time.Millisecond)
	}
	d.end, err = put.streams.PutOnce(ctx, put.name, put.once, put.records)
	return err
}

// search reports whether the shard contains the records, which a put stores consecutively.
func (d *delivery) search(ctx context.Context, put idempotentPut) (bool, error) {
	id, end, err := put.streams.End(ctx, put.name, put.once.Shard)
	if stream.CodeOf(err) == stream.CodeNotFound || planted.On(planted.KVNoSearch) {
		return false, nil // the shard is gone with all its records
	}
	if err != nil {
		return false, err
	}
	if id != d.searchStream { // positions of a deleted stream mean nothing in its successor
		d.searchStream, d.searchFrom = id, 0
	}
	for d.searchFrom < end {
		page, next, err := put.streams.Read(ctx, put.name, put.once.Shard, d.searchFrom)
		if err != nil || len(page) == 0 {
			return false, err
		}
		if containsRun(page, put.records) {
			return true, nil
		}
		d.searchFrom = next
	}
	return false, nil
}

func containsRun(page, run []stream.Record) bool {
	same := func(a, b stream.Record) bool { return a.PartitionKey == b.PartitionKey && bytes.Equal(a.Data, b.Data) }
	for ; len(page) >= len(run); page = page[1:] {
		if slices.EqualFunc(page[:len(run)], run, same) {
			return true
		}
	}
	return false
}

// streamReplaced reports whether the stream was deleted and created again after the batch was
// planned. Stream IDs increase, so a stale view cannot make this true.
func (put idempotentPut) streamReplaced() bool {
	id, _, err := put.streams.Route(put.name, nil)
	return err == nil && id > put.stream
}
