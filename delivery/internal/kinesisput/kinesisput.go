// Package kinesisput lets the stream destination write to any endpoint of the Kinesis API.
package kinesisput

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/streams"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Timeout is the time for one attempt at a batch. Records with one partition key take a round trip each.
const Timeout = 15 * time.Minute

const (
	maxRequestBytes = 4 << 20 // below the older limit of PutRecords, which emulators have
	maxThrottled    = 8       // consecutive requests that store nothing
)

// Destination is a destination.Destination.
type Destination struct {
	Client awsjson.Client
	Stream string
}

// Deliver implements destination.Destination.
func (d *Destination) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	return streams.New(&writer{client: &d.Client}, d.Stream).Deliver(ctx, b)
}

// writer implements streams.Puts for one attempt at a batch. After a failure that may be retried, it sends
// nothing more, because later records would overtake the failed ones.
type writer struct {
	client *awsjson.Client
	failed error
}

// PutMany keeps the order of each partition key. PutRecords promises no order within a request and may
// store only some of its records, so a request has at most one record of each key.
func (w *writer) PutMany(ctx context.Context, name string, records []client.Record) ([]client.PutResult, error) {
	results, pending := make([]client.PutResult, len(records)), make([]int, len(records))
	for i := range pending {
		pending[i] = i
	}
	limit, throttled := stream.MaxPutRecords, 0
	done := make([]bool, len(records))
	for len(pending) > 0 && w.failed == nil {
		request := nextRequest(records, pending, limit)
		stored, err := w.put(ctx, name, records, request)
		if stream.CodeOf(err) == stream.CodeInvalidArgument {
			// One invalid record fails the whole request. Halving finds it.
			if limit = len(request) / 2; limit > 0 {
				continue
			}
			results[request[0]].Err, stored, err, limit = err, request, nil, stream.MaxPutRecords
		}
		for _, i := range stored {
			done[i], throttled = true, 0
		}
		pending = slices.DeleteFunc(pending, func(i int) bool { return done[i] })
		if err != nil {
			throttled++
			if !awsjson.Throttled(err) || throttled == maxThrottled || !retry.Sleep(ctx, retry.Backoff(100*time.Millisecond, time.Second, throttled)) {
				w.failed = err
			}
		}
	}
	for _, i := range pending {
		results[i].Err = w.failed
	}
	return results, w.failed
}

// nextRequest selects the first pending record of each key, as far as they fit.
func nextRequest(records []client.Record, pending []int, limit int) (request []int) {
	keys, bytes := map[string]bool{}, 0
	for _, i := range pending {
		r := &records[i]
		if keys[r.PartitionKey] {
			continue
		}
		if bytes += len(r.PartitionKey) + len(r.Data); len(request) == limit || len(request) > 0 && bytes > maxRequestBytes {
			break
		}
		keys[r.PartitionKey], request = true, append(request, i)
	}
	return request
}

// put returns the part of request that was stored, and the error of the first record that was not.
func (w *writer) put(ctx context.Context, name string, records []client.Record, request []int) (stored []int, err error) {
	type entry struct {
		PartitionKey string
		Data         []byte
	}
	entries := make([]entry, len(request))
	for n, i := range request {
		if entries[n] = (entry{records[i].PartitionKey, records[i].Data}); entries[n].Data == nil {
			entries[n].Data = []byte{} // null is invalid
		}
	}
	var out struct {
		Records []struct{ SequenceNumber, ErrorCode, ErrorMessage string }
	}
	if err := w.client.Do(ctx, "PutRecords", map[string]any{"StreamName": name, "Records": entries}, &out); err != nil {
		return nil, err
	}
	if len(out.Records) != len(request) {
		return nil, stream.Errorf(stream.CodeUnknownOutcome, "PutRecords returned %d results for %d records", len(out.Records), len(request))
	}
	for n, result := range out.Records {
		if result.SequenceNumber != "" {
			stored = append(stored, request[n])
		} else {
			err = cmp.Or[error](err, stream.Errorf(stream.CodeUnavailable, "%w", awsjson.NewError("PutRecords", result.ErrorCode, result.ErrorMessage)))
		}
	}
	return stored, err
}
