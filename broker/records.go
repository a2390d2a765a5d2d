package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/stream"
)

// ReadRequest asks for a part of a shard.
type ReadRequest = fetch.ReadRequest

// Part is the result of one read of a shard. Its records alias memory shared with other readers and
// must not be modified.
type Part = fetch.Part

// Subscription reads a shard and waits for new records. Between calls of Next it holds no block and no
// goroutine. It is not safe for concurrent use.
type Subscription = fetch.Subscription

// Terms are the options of a subscription. The zero value reads from the leader, without a registered
// consumer or a rate limit.
type Terms = fetch.Terms

// SubscribeConsumer subscribes to a shard as a registered consumer, at that consumer's rate limit. A
// consumer has one subscription per shard. A second one takes over, or fails with CodeInUse if the
// first is less than five seconds old; Next on the replaced one returns CodeInUse. Subscribing more
// than once per second fails with CodeLimitExceeded. The caller must close the subscription.
func (b *Broker) SubscribeConsumer(ctx context.Context, of Resource, shard string, from From) (*Subscription, error) {
	return b.fetch.SubscribeConsumer(ctx, of, shard, from)
}

// Iterator returns a token for a position in a shard, which can be used repeatedly for five minutes.
// LATEST is resolved at the time of the call.
func (b *Broker) Iterator(ctx context.Context, name, shard string, from From) (token string, err error) {
	return b.fetch.Iterator(ctx, name, shard, from)
}

// Read returns up to limit records (and up to 10 MiB, but at least one record
// if there is one) from the place that token names, and the token of the next
// place. It charges the shard's read quota. Errors: CodeInvalidArgument,
// CodeExpiredIterator, CodeThroughputExceeded, CodeNotFound, CodeCorrupt.
func (b *Broker) Read(ctx context.Context, token string, limit int) (ReadResult, error) {
	return b.fetch.Read(ctx, token, limit)
}

// ReadUpTo is Read with a lower limit on the bytes returned.
func (b *Broker) ReadUpTo(ctx context.Context, token string, limit, maxBytes int) (ReadResult, error) {
	return b.fetch.ReadUpTo(ctx, token, limit, maxBytes)
}

// IteratorStream returns the full name of the stream that an iterator token reads. Errors are those of
// Read.
func (b *Broker) IteratorStream(ctx context.Context, token string) (name string, err error) {
	return b.fetch.IteratorStream(ctx, token)
}

// ReadCompressed is ReadUpTo for a caller that accepts compressed blocks. They yield no records until
// they are expanded, and the limits count their uncompressed size.
func (b *Broker) ReadCompressed(ctx context.Context, token string, limit, maxBytes int) (ReadResult, error) {
	return b.fetch.ReadCompressed(ctx, token, limit, maxBytes)
}

// GatherPoll may wait for up to 30 ms, so that a read which ReadPeer forwards starts together with others and
// shares their messages. Call it before reserving memory for the read. It waits only if polls are frequent
// and the iterator is much older than the wait.
func (b *Broker) GatherPoll(ctx context.Context, token string) { b.fetch.GatherPoll(ctx, token) }

// LeastRead returns how much memory a caller of ReadUpTo must reserve: the stream's maximum record
// size, because one record is always returned.
func (b *Broker) LeastRead(token string) int {
	return b.fetch.LeastRead(token)
}

// NearTail reports whether an iterator is at most a few seconds or blocks behind the end of its shard,
// so that its read should not queue behind replays. It is false if this node has no replica of the shard.
func (b *Broker) NearTail(ctx context.Context, token string) bool {
	return b.fetch.NearTail(ctx, token)
}

// ReadPeer returns a key for the node that a read with this iterator would wait for, so that callers can
// limit what they reserve for each. It is "" for this node. All groups without a leader share one key.
func (b *Broker) ReadPeer(ctx context.Context, token string) string {
	return b.fetch.ReadPeer(ctx, token)
}

// Subscribe starts reading a shard at a position. It charges no read quota.
func (b *Broker) Subscribe(ctx context.Context, name, shard string, from From) (*Subscription, error) {
	return b.fetch.Subscribe(ctx, name, shard, from)
}

// SubscribeOn is Subscribe with options.
func (b *Broker) SubscribeOn(ctx context.Context, name, shard string, from From, t Terms) (*Subscription, error) {
	return b.fetch.SubscribeOn(ctx, name, shard, from, t)
}

// Watch calls f once, in its own goroutine, when a shard is worth reading from a position: it has an
// unexpired record at or after it, is closed or deleted, or cannot be watched. It also calls f when
// ctx ends or the broker closes. A pending watch needs no goroutine, because a node sends all its
// watches for a group to the leader in one call.
//
// Each call lists all positions and is answered from the shards' state rather than from events, so
// nothing is missed between calls or during a change of leader.
func (b *Broker) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	b.fetch.Watch(ctx, name, shard, next, f)
}

// PutOnce stores a batch in one shard, atomically and idempotently: a repeated batch returns the
// results of the first. After a lost response or an unknown outcome, send the same records with the
// same Once again. A batch is never rerouted:
//
//   - CodeShardClosed means that it is not stored and must go to the shard's children.
//   - CodeForgotten means that the shard no longer remembers whether it is stored.
//   - CodeFenced means that the producer has moved on to a later epoch.
//
// An error that says that nothing was stored refers to this call only, not to earlier attempts.
func (b *Broker) PutOnce(ctx context.Context, name string, once stream.Once, records []PutRecord) ([]PutResult, error) {
	results, err := b.ingest.PutOnce(ctx, name, once, records)
	if b.onPut != nil {
		b.onPut(name, records, results, err)
	}
	return results, err
}

// Put stores records and returns when each is durable or rejected, with one result per record.
// Records of one shard keep their order: once one is rejected, the later ones of that shard are too.
// If Put itself returns an error, nothing was stored.
//
// Keys and data are never modified. They are not retained either, except that after any error they
// may still be read for a while.
func (b *Broker) Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	results, err := b.ingest.Put(ctx, name, records)
	if b.onPut != nil {
		b.onPut(name, records, results, err)
	}
	return results, err
}

// PutCodec returns the number of the codec that compresses a stream's new records, as in
// PutStreamResponse.codec. It returns 0 if there is none, or if this node does not know the stream.
func (b *Broker) PutCodec(name string) uint32 { return uint32(b.ingest.Codec(name)) }

// Place is a reader's next position in a shard.
type Place = fetch.Place

// ProgressRequest asks the leader of a group about some of its shards.
type ProgressRequest = fetch.ProgressRequest

// Progress is the response to a ProgressRequest.
type Progress = fetch.Progress

// Progress reports which shards of a group are worth reading, and a lower bound on the arrival
// times of all future records in the others. A reader needs that bound to merge shards by time.
func (b *Broker) Progress(ctx context.Context, req ProgressRequest) (Progress, error) {
	return b.fetch.Progress(ctx, req)
}

// ReadShard returns whole blocks from a place without waiting, and charges no read quota. It omits
// the blocks that arrived before sinceMs, and seeks to that time if the place's position is 0.
func (b *Broker) ReadShard(ctx context.Context, at Place, sinceMs int64, maxBytes int) (Part, error) {
	return b.fetch.ReadShard(ctx, at, sinceMs, maxBytes)
}

// ReadUnread is ReadShard that also sets Part.Expired. unreadSinceMs is a time before which no record
// from the place on arrived, or 0; it saves a search of the store.
func (b *Broker) ReadUnread(ctx context.Context, at Place, sinceMs, unreadSinceMs int64, maxBytes int) (Part, error) {
	return b.fetch.ReadUnread(ctx, at, sinceMs, unreadSinceMs, maxBytes)
}

type (
	// ExtentsRequest asks where the records of a stream are in one group.
	ExtentsRequest = fetch.ExtentsRequest
	// Extents is the response to an ExtentsRequest.
	Extents = fetch.Extents
	// PeekRequest asks for the first or last blocks in a range of a shard's positions.
	PeekRequest = fetch.PeekRequest
	// Peeked is the response to a PeekRequest.
	Peeked = fetch.Peeked
)

// Extents returns the first and last positions of a stream's shards, from the memory of a group's leader.
func (b *Broker) Extents(ctx context.Context, req ExtentsRequest) (Extents, error) {
	return b.fetch.Extents(ctx, req)
}

// Peek reads blocks for a person who inspects a stream. It charges no quota and leaves the read
// metrics alone, so that looking at old records cannot raise an alarm on iterator age.
func (b *Broker) Peek(ctx context.Context, req PeekRequest) (Peeked, error) {
	return b.fetch.Peek(ctx, req)
}
