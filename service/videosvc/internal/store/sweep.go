package store

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/hiddenstream"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/stream"
)

// Run sweeps once a minute on one node, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	task := jobs.Task{Schedule: jobs.Every(time.Minute), Run: s.sweep, Logger: s.env.Logger, Warning: "cannot clean up video streams; will retry"}
	task.Repeat(ctx)
}

// sweep removes what has expired, and completes interrupted deletions and changes of retention.
func (s *Store) sweep(ctx context.Context) (failed error) {
	s.commits.wakeAll() // frees the channels of deleted streams
	if !(jobs.Owner{KV: s.env.KV, Service: supervise.Video}).Owns(Partition) {
		return nil
	}
	byID, listed := map[string]*Stream{}, map[stream.Realm]bool{}
	for _, name := range s.env.Broker.Caps().VideoStores() {
		if of := logstore.Realm(name); !listed[of] {
			all, err := s.Streams.All(ctx, of)
			if err != nil {
				return err
			}
			listed[of] = true
			for _, v := range all {
				byID[v.ID] = v
			}
		}
		if v := byID[logstore.VideoID(name)]; v == nil {
			failed = errors.Join(failed, s.remove(ctx, name))
		} else {
			failed = errors.Join(failed, s.reconcile(ctx, v), s.trim(ctx, v))
		}
	}
	return failed
}

// remove deletes an index before its hidden stream, because sweep finds it only through that.
func (s *Store) remove(ctx context.Context, hiddenName string) error {
	if _, err := s.env.KV.Commit(ctx, indexOf(logstore.VideoID(hiddenName)), kv.Txn{DeleteRanges: []kv.Range{{}}}); err != nil {
		return err
	}
	return hiddenstream.Delete(ctx, s.env.Broker, hiddenName)
}

func (s *Store) reconcile(ctx context.Context, v *Stream) error {
	return s.hidden(v).Reconcile(ctx, func() (hiddenstream.Stream, error) {
		current, err := s.current(ctx, v)
		return s.hidden(cmp.Or(current, v)), err
	})
}

// expire expires the records that are older than keep, unless that is 0. It returns the permanent horizon.
func (s *Store) expire(ctx context.Context, v *Stream, keep time.Duration) (horizonMs int64, _ error) {
	shard, ok, err := s.hidden(v).Lookup(ctx)
	if !ok {
		return 0, err
	}
	horizon, err := s.env.Broker.Caps().Horizon(ctx, shard, keep, true)
	return horizon.BeforeMs, orDeleted(err)
}

// trim deletes expired pages, and reports of losses with them. It leaves the head alone, which belongs to the upload.
func (s *Store) trim(ctx context.Context, v *Stream) error {
	var keep time.Duration
	if v.RetentionHours == 0 { // a hidden stream's own retention is at least an hour
		keep = liveBuffer
	}
	horizonMs, err := s.expire(ctx, v, keep)
	if err != nil {
		return err
	}
	var txn kv.Txn
	x := index{rows: s.env.KV, partition: indexOf(v.ID)}
	for p, err := range x.scan(ctx, pageKey(0), pageKey(uint64(horizonMs)*numbersPerMs), false) {
		if err == nil && len(txn.Delete) > kv.MaxTxnOperations/2 {
			_, err = x.rows.Commit(ctx, x.partition, txn)
			txn.Delete = nil
		}
		if err != nil {
			return err
		}
		txn.Delete = append(txn.Delete, p.keys()...)
	}
	if len(txn.Delete) > 0 {
		txn.DeleteRanges = []kv.Range{{Start: lossKey(0), End: lossKey(uint64(horizonMs) * numbersPerMs)}}
		_, err = x.rows.Commit(ctx, x.partition, txn)
	}
	return err
}
