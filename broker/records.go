package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/stream"
)

// ReadRequest asks for a part of a shard.
type ReadRequest = fetch.ReadRequest

// Part is what one read of a shard gave. Its records alias memory shared with
// other readers and must not be modified.
type Part = fetch.Part

// Subscription is a reader that waits. It holds no block between two calls of
// Next and owns no goroutine: who does not call costs nothing. One goroutine
// may use it at a time.
type Subscription = fetch.Subscription

// Terms are what a subscriber may ask for beside the place. The zero value reads what
// the leader has, for nobody, at no rate.
type Terms = fetch.Terms

// SubscribeConsumer begins to read a shard as a registered consumer, at that consumer's own
// rate. One subscription reads a shard for a consumer: a second takes its place, or is refused
// with CodeInUse if the first is younger than five seconds. Next of one that has lost its place
// answers CodeInUse. Who begins more than once a second is refused with CodeLimitExceeded. Who is
// done closes the subscription.
func (b *Broker) SubscribeConsumer(ctx context.Context, of Resource, shard string, from From) (*Subscription, error) {
	return b.fetch.SubscribeConsumer(ctx, of, shard, from)
}

// Iterator makes a token for a place in a shard, good for five minutes and as
// often as one likes. LATEST is fixed at the moment of the call.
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

// ReadUpTo is Read for a caller who has memory for so many bytes only.
func (b *Broker) ReadUpTo(ctx context.Context, token string, limit, maxBytes int) (ReadResult, error) {
	return b.fetch.ReadUpTo(ctx, token, limit, maxBytes)
}

// IteratorStream is the full name of the stream that a token of Iterator reads. Errors are
// those of Read.
func (b *Broker) IteratorStream(ctx context.Context, token string) (name string, err error) {
	return b.fetch.IteratorStream(ctx, token)
}

// LeastRead is for how many bytes a caller of ReadUpTo must have memory: for one record,
// which is returned however large it is.
func (b *Broker) LeastRead(token string) int {
	return b.fetch.LeastRead(token)
}

// Subscribe begins to read a shard at a place. It charges no read quota.
func (b *Broker) Subscribe(ctx context.Context, name, shard string, from From) (*Subscription, error) {
	return b.fetch.Subscribe(ctx, name, shard, from)
}

// SubscribeOn is Subscribe on terms.
func (b *Broker) SubscribeOn(ctx context.Context, name, shard string, from From, t Terms) (*Subscription, error) {
	return b.fetch.SubscribeOn(ctx, name, shard, from, t)
}

// Watch calls f once, in a goroutine of its own, when it is worth reading a shard from a position
// on: it has a record there or behind that has not expired, is closed or gone, or nobody will tell.
// It does so too when ctx ends or the broker closes. Until then it costs no goroutine: a node asks
// the leader of a group about all its watches at once.
//
// Every question says all places and is answered by the state of the shards, not by events: what
// happens between two questions, or while leaders change, is not missed.
func (b *Broker) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	b.fetch.Watch(ctx, name, shard, next, f)
}

// PutOnce stores records of one shard, all or none, and not again if they are there: then
// the answer is that of the first time. Who has no answer, or one that leaves the outcome
// open, puts the same records with the same Once again. They are never routed anew:
//
//   - CodeShardClosed tells that they are not stored, and that the shard's children take them;
//   - CodeForgotten that the shard does not remember whether they are;
//   - CodeFenced that the producer has gone on in a later epoch.
//
// An error that says that nothing was stored speaks of this call, and not of those before it.
func (b *Broker) PutOnce(ctx context.Context, name string, once stream.Once, records []PutRecord) ([]PutResult, error) {
	return b.ingest.PutOnce(ctx, name, once, records)
}

// Put stores records and returns when each is durable or refused, one result
// per record in their order. Records of one shard keep their order; once one of
// them is refused, the later ones of that shard are refused too. The error is
// that of the whole call: then nothing was stored.
//
// Neither keys nor data are modified or kept, unless an error is returned by
// the call or for a record: then they may be read for a while yet.
func (b *Broker) Put(ctx context.Context, name string, records []PutRecord) ([]PutResult, error) {
	return b.ingest.Put(ctx, name, records)
}
