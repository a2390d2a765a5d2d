// Package hiddenstream manages a stream with one shard that holds the data of a resource, such as a log
// group. Package logstore has the names.
//
// A service stores the resource before it calls Open, and calls Reconcile after a change and periodically.
// If it lists the streams before the resources, a stream without a resource is garbage.
package hiddenstream

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Stream describes a hidden stream, which need not exist. Its records are not compressed.
type Stream struct {
	Broker         *broker.Broker
	Name           string
	RetentionHours int
	MaxRecordKiB   int
	Noun           string // names the resource in errors
	Deleted        error  // is returned while the stream is being deleted
}

// Lookup returns the shard. ok is false if the stream has not been created.
func (s Stream) Lookup(ctx context.Context) (_ stream.ShardID, ok bool, _ error) {
	info, err := s.Broker.Lookup(s.Name)
	if err != nil || info.Status == stream.StatusCreating {
		info, err = s.Broker.Latest(ctx, s.Name)
	}
	switch {
	case stream.CodeOf(err) == stream.CodeNotFound:
		return stream.ShardID{}, false, nil
	case info.Status == stream.StatusDeleting:
		err = s.Deleted
	}
	return stream.ShardID{Stream: info.ID}, err == nil && info.Status != stream.StatusCreating, err
}

// Open returns the shard, and creates the stream if necessary.
func (s Stream) Open(ctx context.Context) (stream.ShardID, error) {
	for attempt := 1; ; attempt++ {
		shard, ok, err := s.Lookup(ctx)
		if ok || err != nil {
			return shard, err
		}
		if !s.Broker.Exists(s.Name) {
			// Without compression, a cap also bounds what a reader has to expand.
			err := s.Broker.CreateStream(ctx, broker.StreamSpec{
				Name: s.Name, Shards: 1, RetentionHours: s.RetentionHours, MaxRecordKiB: s.MaxRecordKiB, Compression: compression.None,
			})
			if err != nil && stream.CodeOf(err) != stream.CodeInUse {
				return shard, err
			}
		}
		if err := retry.Wait(ctx, retry.Backoff(2*time.Millisecond, 100*time.Millisecond, attempt)); err != nil {
			return shard, stream.Wrap(stream.CodeUnavailable, err, "The "+s.Noun+" is not ready yet.")
		}
	}
}

// Reconcile changes the retention of an active stream if it differs. Expiry cannot be undone, so it
// takes the new value from reread, which must read the resource again.
func (s Stream) Reconcile(ctx context.Context, reread func() (Stream, error)) error {
	if info, err := s.Broker.Lookup(s.Name); err != nil || info.Status != stream.StatusActive || info.RetentionHours == s.RetentionHours {
		return nil
	}
	current, err := reread()
	if err != nil || current.Name != s.Name {
		return err
	}
	return s.Broker.SetRetention(ctx, s.Name, current.RetentionHours, stream.RetentionSet)
}

// Delete deletes a stream if it is active.
func Delete(ctx context.Context, b *broker.Broker, name string) error {
	if info, err := b.Lookup(name); err != nil || info.Status != stream.StatusActive {
		return nil
	}
	return b.DeleteStream(ctx, name, true)
}
