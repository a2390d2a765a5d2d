package grpcapi

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/stream"
)

// putPart is a run of records in a forwarded batch that belong to the same SDK call, or to no SDK call.
type putPart struct {
	first, end int
	call       *invocation.Call
}

var errBadCalls = stream.Errorf(stream.CodeValidation, "the SDK calls of a forwarded batch do not match its records")

// parts divides the records of a batch by the calls that the sending node has named.
func (b *putBatch) parts() (all []putPart, err error) {
	next := 0
	for _, field := range b.wire.Calls {
		call, first, err := invocation.ParseField(field)
		if err != nil || first < next || first+len(call.Indexes) > len(b.records) {
			return nil, errBadCalls
		}
		if first > next {
			all = append(all, putPart{first: next, end: first})
		}
		next = first + len(call.Indexes)
		all = append(all, putPart{first, next, call})
	}
	if next < len(b.records) {
		all = append(all, putPart{first: next, end: len(b.records)})
	}
	return all, nil
}

// putCalls stores a forwarded batch that has records of SDK calls. Several calls share a batch only if each is a
// single record of a different caller, so they need no order, and are stored at the same time.
func (b *putBatch) putCalls(ctx context.Context, to Putter) {
	parts, err := b.parts()
	if _, fromPeer := to.(putsOnly); !fromPeer || err != nil || len(b.records) != len(b.wire.Entries) {
		b.fail(errBadCalls)
		return
	}
	results := make([]broker.PutResult, len(b.records))
	var others sync.WaitGroup
	for _, part := range parts[1:] {
		others.Go(func() { b.putPart(ctx, to, part, results) })
	}
	b.putPart(ctx, to, parts[0], results)
	others.Wait()
	b.take(b.places, results)
}

// putPart stores one part, and sets its elements of the batch's results.
func (b *putBatch) putPart(ctx context.Context, to Putter, part putPart, results []broker.PutResult) {
	if part.call != nil {
		ctx = invocation.WithCall(ctx, part.call)
	}
	got, err := to.Put(ctx, b.wire.Stream, b.records[part.first:part.end])
	if err != nil && badForm(err) && part.call == nil && part.end-part.first > 1 { // one caller must not fail the others
		for i := part.first; i < part.end; i++ {
			b.putPart(ctx, to, putPart{first: i, end: i + 1}, results)
		}
		return
	}
	for i := part.first; i < part.end; i++ {
		if results[i].Err = err; err == nil {
			results[i] = got[i-part.first]
		}
	}
}
