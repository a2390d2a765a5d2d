package deliverysvc

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// readBytes limits one read, after expansion, unless a single block is larger.
const readBytes = 256 << 10

// leastBorrowed is the size from which a read borrows its memory. A batch keeps the buffers of all its reads,
// and a pooled buffer for a smaller read could be many times too large.
const leastBorrowed = 64 << 10

// usualReservation covers a full read, its copy and the framing of its records.
const usualReservation = 2*readBytes + readBytes/4

var (
	errNoRecords = errors.New("the shard has no new records")
	errNoMemory  = errors.New("the blocks need more memory than is reserved")
	errBadBlock  = errors.New("a block cannot be expanded")
)

// directReads is a Source that subscribes to the broker, because gRPC would copy every record four times.
// If that fails it falls back to the client, which retries.
type directReads struct {
	delivery.Source
	subscribe func(ctx context.Context, name, shard string, from broker.From, terms broker.Terms) (subscription, error)
	memory    *readMemory
}

// Subscribe implements delivery.Source.
func (d directReads) Subscribe(ctx context.Context, name, shard string, from client.From) (delivery.Reader, error) {
	start := broker.From{Kind: broker.TrimHorizon}
	if from.Position() > 0 {
		start = broker.From{Kind: broker.AtPosition, Position: from.Position()}
	} else if at, ok := from.Time(); ok {
		start = broker.From{Kind: broker.AtTimestamp, TimestampMs: at.UnixMilli()}
	} else if from != (client.From{}) && from != client.Horizon() {
		return d.Source.Subscribe(ctx, name, shard, from)
	}
	brief, cancel := context.WithTimeout(ctx, directTimeout)
	defer cancel()
	sub, err := d.subscribe(compression.AcceptVector(brief), name, shard, start, broker.Terms{AcceptCompressed: true})
	if err != nil {
		return d.Source.Subscribe(ctx, name, shard, from)
	}
	return &directReader{subscription: sub, source: d, name: name, shard: shard, next: sub.Idle().Next, reservation: usualReservation}, nil
}

// subscription is the part of broker.Subscription that a directReader uses.
type subscription interface {
	Next(ctx context.Context, maxBytes int) (stream.SubscriptionEvent, error)
	Rewind(to stream.Position)
	Idle() stream.SubscriptionEvent
	Close()
}

// readState is what a reader knows about the records at its position.
type readState int

const (
	unread      readState = iota // reserve memory, and read without waiting
	backlogged                   // reserve memory; there are records, so the read does not wait
	caughtUp                     // wait for records without a reservation
	unavailable                  // the same, for one block only, because many shards return at once with a backlog
)

// directReader implements delivery.Reader. It holds memory of the share only within Next, so a stalled
// destination holds none, and it never waits for memory while it has some. The engine counts what Next returns.
type directReader struct {
	subscription
	source      directReads
	name, shard string

	next          stream.Position
	behindMs      int64
	state         readState
	reservation   int64 // bytes for the next read of stored records
	brokerExpands bool
}

func (r *directReader) Position() stream.Position { return r.next }

func (r *directReader) MillisBehind() int64 { return r.behindMs }

// Next implements delivery.Reader.
func (r *directReader) Next(ctx context.Context) (records []delivery.Record, ended bool, err error) {
	return r.NextInto(ctx, nil)
}

// NextInto is Next with the records in memory of the arena; the engine calls it instead of Next. Like the
// client, it retries for as long as the shard is unavailable.
func (r *directReader) NextInto(ctx context.Context, arena *borrow.Arena) (records []delivery.Record, ended bool, err error) {
	for failures := 0; ctx.Err() == nil; {
		records, ended, err = r.read(ctx, arena)
		switch {
		case errors.Is(err, errNoRecords):
			r.state, failures = caughtUp, 0
		case errors.Is(err, errNoMemory):
			r.state = backlogged
		case errors.Is(err, errBadBlock):
			if err := r.resubscribeExpanded(ctx); err != nil {
				return nil, false, err
			}
		case err == nil || !stream.CodeOf(err).Retryable():
			return records, ended, err
		default:
			r.state = unavailable
			failures++
			retry.Sleep(ctx, retry.Backoff(50*time.Millisecond, 2*time.Second, failures))
		}
		r.Rewind(r.next) // the next call first reads what is stored, however long that takes
	}
	return nil, false, ctx.Err()
}

// read reads and expands one event within the memory share.
func (r *directReader) read(ctx context.Context, arena *borrow.Arena) (records []delivery.Record, ended bool, err error) {
	var reserved int64
	var keep func() bool
	if r.state == unread || r.state == backlogged {
		done, err := r.source.memory.forward(ctx, r.name, memory.PeerOf(ctx, r.subscription), r.reservation)
		if err != nil {
			return nil, false, err
		}
		defer done()
		var release func()
		if keep, release, err = r.source.memory.reserve(ctx, r.name, r.reservation); err != nil {
			return nil, false, err
		}
		defer release()
		reserved = r.reservation
	}
	event, err := r.fetch(ctx)
	if err != nil {
		return nil, false, err
	}
	share, needed := r.source.memory.share, memoryFor(&event)
	r.reservation = max(usualReservation, needed+needed/8)
	switch {
	case reserved > 0 && !keep(): // the blocks are kept, because another read could be as slow
		if err := share.Acquire(ctx, needed); err != nil {
			return nil, false, err
		}
		defer share.Release(needed)
	case needed > reserved:
		if !share.Admit(needed - reserved) {
			return nil, false, errNoMemory
		}
		defer share.Release(needed - reserved)
	}
	if records, err = recordsOf(&event, arena); err != nil {
		if !r.brokerExpands {
			err = errBadBlock
		}
		return nil, false, err
	}
	r.next, r.behindMs, r.state = event.Next, event.MillisBehind, caughtUp
	if r.behindMs > 0 {
		r.state = backlogged
	}
	return records, event.Ended, nil
}

// fetch returns the subscription's next event, or errNoRecords.
func (r *directReader) fetch(ctx context.Context) (stream.SubscriptionEvent, error) {
	wait, maxBytes := directTimeout, readBytes // a silent leader may have been replaced
	if r.state == unread {
		wait = 0
	}
	if r.state == unavailable {
		maxBytes = 1
	}
	brief, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	event, err := r.subscription.Next(brief, maxBytes)
	if brief.Err() != nil && errors.Is(err, brief.Err()) {
		err = errNoRecords
	}
	return event, err
}

// resubscribeExpanded makes the broker expand the blocks, so that the node that stores a corrupt one
// finds and reports it.
func (r *directReader) resubscribeExpanded(ctx context.Context) error {
	brief, cancel := context.WithTimeout(ctx, directTimeout)
	defer cancel()
	from := broker.From{Kind: broker.AtPosition, Position: max(1, r.next)}
	sub, err := r.source.subscribe(brief, r.name, r.shard, from, broker.Terms{StreamID: r.Idle().Shard.ID.Stream})
	if err != nil {
		return err
	}
	r.Close()
	r.subscription, r.brokerExpands, r.state = sub, true, backlogged
	return nil
}

// memoryFor returns the bytes of an event's blocks and of their expanded copies.
func memoryFor(event *stream.SubscriptionEvent) (total int64) {
	for i := range event.Blocks {
		b := &event.Blocks[i].Block
		total += int64(len(b.Encoded()) + b.ExpandedSize())
	}
	return total
}

// recordsOf verifies an event's blocks, and returns their records in memory of the arena. They never alias a
// stored block, which can be a small part of a log entry that a batch would keep alive for its whole buffer interval.
func recordsOf(event *stream.SubscriptionEvent, arena *borrow.Arena) ([]delivery.Record, error) {
	count, size := 0, 0
	for i := range event.Blocks {
		b := &event.Blocks[i].Block
		count, size = count+int(b.Header().Count), size+b.ExpandedSize()
	}
	if size < leastBorrowed {
		arena = nil
	}
	records, free := make([]delivery.Record, 0, count), arena.Bytes(size)
	for i := range event.Blocks {
		read := &event.Blocks[i]
		body, err := openInto(free, read.Block)
		if err != nil {
			return nil, err
		}
		free = free[read.Block.ExpandedSize():]
		arrivedMs := read.Block.Header().ArrivedMs
		sequence := stream.Sequence{CreatedSec: event.Shard.Start.CreatedSec, ArrivedSec: arrivedMs / 1000, Shard: event.Shard.ID.Index}
		for c := body.Cursor(); c.Position < min(read.Last, read.Block.Last()); {
			key, data := c.Next()
			if sequence.Position = c.Position; c.Position >= read.First {
				records = append(records, delivery.Record{Data: data, PartitionKey: key, ArrivedMs: arrivedMs, Sequence: sequence})
			}
		}
	}
	if len(records) < count/2 { // a read that begins late in a block must not keep all of it alive
		for i := range records {
			r := &records[i]
			r.Data, r.PartitionKey = bytes.Clone(r.Data), strings.Clone(r.PartitionKey)
		}
		arena.Release()
	}
	return records, nil
}

// openInto verifies a block and expands or copies it into dst, which has at least b.ExpandedSize() bytes.
func openInto(dst []byte, b stream.Block) (borrow.Records, error) {
	encoded := b.Encoded()
	if !b.Compressed() {
		encoded = append(dst[:0], encoded...)
	}
	b, err := stream.ParseCompressedBlock(encoded)
	if err != nil {
		return borrow.Records{}, err
	}
	return borrow.Open(dst[:borrow.BodySize(b)], b)
}
