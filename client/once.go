package client

import (
	"context"

	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// PutOnce idempotently stores a batch of records in one shard: the shard deduplicates repeated
// attempts. It makes one attempt. Most programs should use package producer, which is built on it;
// see stream.Once for the rules that a direct caller must follow.
//
// All records share one outcome. Success, stream.CodeShardClosed, stream.CodeFenced and
// stream.CodeForgotten are final for the batch. Any other error describes only this attempt, and an
// earlier attempt may have stored the batch.
func (c *Client) PutOnce(ctx context.Context, name string, once stream.Once, records []Record) ([]PutResult, error) {
	if err := checkCall(ctx, name); err != nil {
		return nil, err
	}
	if err := once.Check(); err != nil {
		return nil, err
	}
	bytes, err := checkBatch(records)
	if err != nil || len(records) == 0 {
		return nil, err
	}
	entries, all := make([]wire.PutEntry, len(records)), make([]int, len(records))
	for i := range records {
		if err := records[i].Check(); err != nil {
			return nil, err
		}
		entries[i], all[i] = entry(&records[i]), i
	}
	l := c.laneOf(name, &entries[0])
	var results []PutResult
	err = c.onlyAttempt(ctx, bytes, func(ctx context.Context) error {
		ctx, done := c.cfg.hooks.begin(ctx, Call{Method: "Put", Stream: name, Records: len(records), Bytes: bytes})
		sent, err := l.enqueue(ctx, &outgoing{stream: name, once: &once, records: records, entries: entries}, all)
		var got []wire.PutResult
		if err == nil {
			got, err = l.await(ctx, sent)
		}
		if err == nil {
			results = make([]PutResult, len(records))
			for i := range results {
				results[i] = result(got, i, nil)
			}
			err = firstError(results)
		}
		done(err)
		return err
	})
	return results, err
}
