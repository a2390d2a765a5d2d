package client

import (
	"cmp"
	"context"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// chunkBytes is the most that one message of a PutMany carries, unless a single
// record is larger.
const chunkBytes = 1<<20 - 32<<10

// Put stores one record and returns its sequence number once it is durable. Concurrent calls are
// batched into shared requests. Records put sequentially by one goroutine keep their order.
func (c *Client) Put(ctx context.Context, name string, r Record) (stream.Sequence, error) {
	if err := checkCall(ctx, name); err != nil {
		return stream.Sequence{}, err
	}
	if err := r.Check(); err != nil {
		return stream.Sequence{}, err
	}
	// A context with a timeout would cost more than the rest of a put that succeeds.
	var deadline time.Time
	if _, has := ctx.Deadline(); !has && c.cfg.timeout > 0 {
		deadline = time.Now().Add(c.cfg.timeout)
	}
	e := entry(&r)
	seq, err := c.putOne(ctx, name, &e, deadline)
	if err == nil {
		c.budget.success()
		return seq, nil
	}
	// The way of a refused put needs timers and closures; it is not the usual one.
	ctx, cancel := until(ctx, deadline)
	defer cancel()
	first := true
	err = c.do(ctx, r.Size(), func(ctx context.Context) error {
		if first {
			first = false
			return err
		}
		seq, err = c.putOne(ctx, name, &e, time.Time{})
		return err
	})
	return seq, err
}

// PutMany stores any number of records and waits until each is durable or has failed. It returns
// one result per record, in order, and the error of the first record that failed. If it returns no
// results, nothing was sent.
//
// Records are sent in sequential requests of up to 500. Rejected records are retried before the
// next request, so records with the same key keep their order. If a record still has a retryable
// error after its retries, or its outcome is unknown, PutMany stops, and the unsent records fail
// with stream.CodeUnavailable.
func (c *Client) PutMany(ctx context.Context, name string, records []Record) ([]PutResult, error) {
	if err := checkCall(ctx, name); err != nil {
		return nil, err
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	results := make([]PutResult, len(records))
	for i := range records {
		results[i].Err = records[i].Check()
	}
	for at := 0; at < len(records); {
		n := chunk(records[at:])
		c.putChunk(ctx, name, records[at:at+n], results[at:at+n])
		undecided := firstUndecided(results[at : at+n])
		at += n
		if why := cmp.Or(ctx.Err(), undecided); why != nil {
			giveUp(results[at:], why)
			break
		}
	}
	return results, firstError(results)
}

// PutBatch makes one attempt to store up to 500 records and 10 MiB. It is for callers that
// implement their own retries. It returns one result per record, in order, or no results if it
// rejects the batch before sending. Check each result even if the error is nil. Once a record is
// rejected, later records with the same key are rejected too, to preserve their order.
func (c *Client) PutBatch(ctx context.Context, name string, records []Record) ([]PutResult, error) {
	if err := checkCall(ctx, name); err != nil {
		return nil, err
	}
	for i := range records {
		if err := records[i].Check(); err != nil {
			return nil, err
		}
	}
	if len(records) == 0 {
		return nil, nil
	}
	bytes, err := checkBatch(records)
	if err != nil {
		return nil, err
	}
	all := make([]int, len(records))
	for i := range all {
		all[i] = i
	}
	results := make([]PutResult, len(records))
	err = c.onlyAttempt(ctx, bytes, func(ctx context.Context) error { return c.attempt(ctx, name, records, all, results) })
	return results, err
}

func checkCall(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "the put was not sent")
	}
	return stream.CheckFullName(name)
}

// Check returns an error if r is too large, or its partition key is too long or not valid UTF-8.
// Put runs the same check before sending.
func (r Record) Check() error {
	if size := r.Size(); size > stream.MaxRecordBytes {
		return stream.Errorf(stream.CodeValidation, "record is %d bytes; the maximum is %d", size, stream.MaxRecordBytes)
	}
	// A message with such a key would break the connection for all who share it.
	if !utf8.ValidString(r.PartitionKey) {
		return stream.Errorf(stream.CodeValidation, "partition key %q is not valid UTF-8", r.PartitionKey)
	}
	if len(r.PartitionKey) <= stream.MaxPartitionKeyRunes {
		return nil
	}
	if n := utf8.RuneCountInString(r.PartitionKey); n > stream.MaxPartitionKeyRunes {
		return stream.Errorf(stream.CodeValidation, "partition key has %d characters; the maximum is %d", n, stream.MaxPartitionKeyRunes)
	}
	return nil
}

func checkBatch(records []Record) (bytes int, err error) {
	for i := range records {
		bytes += records[i].Size()
	}
	if len(records) > stream.MaxPutRecords || bytes > stream.MaxPutBytes {
		return 0, stream.Errorf(stream.CodeValidation, "batch has %d records and %d bytes; the maximum is %d records and %d bytes",
			len(records), bytes, stream.MaxPutRecords, stream.MaxPutBytes)
	}
	return bytes, nil
}

func entry(r *Record) wire.PutEntry {
	e := wire.PutEntry{PartitionKey: r.PartitionKey, Data: r.Data}
	if r.ExplicitHashKey != nil {
		e.HasHash, e.Hash = true, *r.ExplicitHashKey
	}
	return e
}

// chunk is how many of the records go into the next message, at least one.
func chunk(records []Record) int {
	bytes := 0
	for i := range records {
		bytes += records[i].Size()
		if i > 0 && bytes > chunkBytes || i == stream.MaxPutRecords {
			return i
		}
	}
	return len(records)
}

// putChunk puts records until each is stored or has an error for good.
func (c *Client) putChunk(ctx context.Context, name string, records []Record, results []PutResult) {
	left := make([]int, 0, len(records)) // the records that are not decided, by index
	bytes := 0
	for i := range records {
		if results[i].Err == nil {
			left = append(left, i)
			bytes += records[i].Size()
		}
	}
	if len(left) == 0 {
		return
	}
	_ = c.do(ctx, bytes, func(ctx context.Context) error {
		_ = c.attempt(ctx, name, records, left, results)
		still := left[:0]
		var retry error
		for _, i := range left {
			if e := results[i].Err; e != nil && c.retryable(stream.CodeOf(e)) {
				still = append(still, i)
				retry = e
			}
		}
		left = still
		return retry
	})
}

// part is the records of a put that go to one node.
type part struct {
	lane  *lane
	which []int
	call  *call
	err   error // it was not sent
}

// send puts some of the records once: each leader gets its own in one message, all at
// the same time. The error is that of a message that failed as a whole.
func (c *Client) send(ctx context.Context, name string, records []Record, which []int, results []PutResult) error {
	o := outgoing{stream: name, records: records, entries: make([]wire.PutEntry, len(records)), shards: c.routing.mapOf(name)}
	for _, i := range which {
		o.entries[i] = entry(&records[i])
	}
	parts := c.split(o.shards, o.entries, which)
	for k := range parts {
		p := &parts[k]
		p.call, p.err = p.lane.enqueue(ctx, &o, p.which)
	}
	var failed error
	for k := range parts {
		p := &parts[k]
		got, err := []wire.PutResult(nil), p.err
		if err == nil {
			got, err = p.lane.await(ctx, p.call)
		}
		for n, i := range p.which {
			results[i] = result(got, n, err)
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

// split tells which records go over which connection. All of one key go over one.
func (c *Client) split(m *shardMap, entries []wire.PutEntry, which []int) []part {
	if m == nil || len(m.starts) == 0 {
		return []part{{lane: c.routing.next(), which: which}}
	}
	var parts []part
	byNode := map[*endpoint]int{} // of leaders: their part
	for _, i := range which {
		e := &entries[i]
		hashKey(e)
		leader := m.leader(e.Hash)
		at, known := byNode[leader]
		if !known {
			l := c.routing.to(leader)
			at = slices.IndexFunc(parts, func(p part) bool { return p.lane.node == l.node })
			if at < 0 {
				at = len(parts)
				parts = append(parts, part{lane: l, which: make([]int, 0, len(which))})
			}
			byNode[leader] = at
		}
		parts[at].which = append(parts[at].which, i)
	}
	return parts
}

// laneOf tells over which connection a record goes.
func (c *Client) laneOf(name string, e *wire.PutEntry) *lane {
	m := c.routing.mapOf(name)
	if m == nil || len(m.starts) == 0 {
		return c.routing.next()
	}
	hashKey(e)
	return c.routing.to(m.leader(e.Hash))
}

// hashKey notes the hash of the key, which the client needs, for the server too.
func hashKey(e *wire.PutEntry) {
	if !e.HasHash {
		e.HasHash, e.Hash = true, stream.HashOf(e.PartitionKey)
	}
}

func result(got []wire.PutResult, k int, err error) PutResult {
	switch {
	case err != nil:
		return PutResult{Err: err}
	case got[k].Err != nil:
		return PutResult{Err: got[k].Err}
	}
	return PutResult{Sequence: got[k].Sequence}
}

func giveUp(results []PutResult, cause error) {
	for i := range results {
		if results[i].Err != nil {
			continue
		}
		results[i].Err = stream.Wrap(stream.CodeUnavailable, cause, "the put was not sent")
	}
}

// firstUndecided is the first error that does not tell that a record is never stored.
func firstUndecided(results []PutResult) error {
	for i := range results {
		if code := stream.CodeOf(results[i].Err); results[i].Err != nil && (code.Retryable() || code == stream.CodeInternal) {
			return results[i].Err
		}
	}
	return nil
}

func firstError(results []PutResult) error {
	for i := range results {
		if results[i].Err != nil {
			return results[i].Err
		}
	}
	return nil
}
