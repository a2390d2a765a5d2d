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

// newFor is how long a batch that was not sent yet counts as new. After a longer delay, this node
// may have been suspended while another leader delivered the batch.
const newFor = 30 * time.Second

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
	once    stream.Once
	records []stream.Record
	elapsed func() time.Duration // a monotonic clock that also runs while the machine sleeps
}

// delivery is what a sender knows about one part of the current batch.
type delivery struct {
	state deliveryState
	end   stream.Position // after the records, if a put returned it

	inherited bool          // another sender may have sent it, at an unknown time
	absentAt  time.Duration // otherwise, a time at which the shard certainly did not have it
	sent      bool          // by this sender, since absentAt

	// A search resumes here, because it may take several attempts.
	searchStream stream.StreamID
	searchFrom   stream.Position
}

// settle tries once to deliver the records. It returns nil if d.state is then final.
func (d *delivery) settle(ctx context.Context, put idempotentPut) error {
	before, _, _ := put.streams.Route(put.name, nil)
	age, err := d.send(ctx, put)
	if stream.CodeOf(err) == stream.CodeForgotten {
		searched := put.elapsed()
		found, searchErr := d.search(ctx, put)
		if searchErr != nil {
			return searchErr
		}
		if found {
			d.state = delivered
			return nil
		}
		// No old copy exists, and the shard would recognize a recent one.
		d.inherited, d.sent, d.absentAt = false, false, searched
		age, err = d.send(ctx, put)
	}
	switch code := stream.CodeOf(err); {
	case err == nil:
		d.state = delivered
	case code == stream.CodeShardClosed:
		d.state = refused
	case code == stream.CodeForgotten && age == 0:
		// Even as a new batch: the shard has expired, or has a later batch of this producer.
		d.state = refused
	case (code == stream.CodeNotFound || code == stream.CodeInvalidArgument) && put.streamIs(before):
		// The stream exists, but has no such shard or one with other keys: it was created again.
		d.state = refused
	default:
		return err
	}
	return nil
}

// send puts the records, and returns the age that it claimed for them.
func (d *delivery) send(ctx context.Context, put idempotentPut) (age time.Duration, err error) {
	switch age = max(put.elapsed()-d.absentAt, time.Millisecond); {
	case d.inherited:
		age = unknownAge
	case !d.sent && age < newFor:
		age = 0
	}
	d.sent, put.once.Age = true, age
	d.end, err = put.streams.PutOnce(ctx, put.name, put.once, put.records)
	return age, err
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

// streamIs reports whether the put's stream exists and has that ID.
func (put idempotentPut) streamIs(id stream.StreamID) bool {
	now, _, err := put.streams.Route(put.name, nil)
	return err == nil && now == id
}
