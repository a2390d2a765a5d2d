// Package source turns the records of a stream or delivery stream into timed rows. It reads all
// shards across reshards, merges them, calls the pre-processor and decodes the records. It stores
// nothing, so applications, previews and schema discovery share it.
package source

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

// NoTimer is the timer of a caller that waits only for records.
const NoTimer = math.MaxInt64

// DefaultBufferBytes is how much a Feed reads ahead in all shards together.
const DefaultBufferBytes = 2 << 20

// Env is what a node can read. It checks no permissions.
type Env struct {
	Broker      *broker.Broker
	Home        stream.Realm
	Strict      bool                                    // policies apply, so app.Input.Upstream is enforced
	FunctionsOf func(stream.Realm) processing.Functions // those that a realm may call; nil if the node runs none
	// OpenObject opens an object on behalf of an account.
	OpenObject func(ctx context.Context, account, bucket, key string) (io.ReadCloser, error)
	Now        func() time.Time
}

// Record is a source record. Its data is shared with other readers and must not be modified.
type Record struct {
	stream.Record
	stream.Stamp
	Result Result // of the pre-processor
}

// Cursor is a position in all shards of a stream.
type Cursor = shardscan.Offsets

func (e Env) newReader(from app.Resource, upstream *string, at Cursor) *shardscan.Follower[Record] {
	name := from.FullName(e.Home)
	return &shardscan.Follower[Record]{
		Broker: e.Broker, Now: e.Now, BufferBytes: DefaultBufferBytes, Offsets: at.Clone(),
		Lookup:  func() (*metadata.Stream, error) { return e.lookup(from, name, upstream) },
		Convert: func(r stream.Record, s stream.Stamp) Record { return Record{Record: r, Stamp: s} },
	}
}

// lookup finds the stream of a source, whose full name is given, in this node's metadata. If upstream is
// set, it is the only data stream that may be read through a delivery stream.
func (e Env) lookup(from app.Resource, name string, upstream *string) (*metadata.Stream, error) {
	if from.Kind == app.Delivery {
		d, err := e.Broker.LookupDelivery(name)
		if err != nil {
			return nil, err
		}
		if !d.OwnSource && upstream != nil && d.Source != *upstream {
			return nil, stream.Errorf(stream.CodeAccessDenied, "The source %s now reads another data stream than when access was checked. Update or restart the application.", from.ARN)
		}
		name = d.Source
	}
	s, ok := e.Broker.Cluster().Metadata().Stream(name)
	if !ok || s.Status == metadata.Creating || s.Status == metadata.Deleting {
		return nil, stream.Errorf(stream.CodeNotFound, "The source %s does not exist or is not active.", from.ARN)
	}
	return s, nil
}

// StreamOf returns the stream that holds a source's records, or 0 if there is none.
func (e Env) StreamOf(from app.Resource) stream.StreamID {
	if s, err := e.lookup(from, from.FullName(e.Home), nil); err == nil {
		return s.ID
	}
	return 0
}

// Sample returns the first records that arrived at or after sinceMs, at most maxRecords and about
// 1 MiB. If there are none, it waits for some for up to wait.
func (e Env) Sample(ctx context.Context, from app.Resource, sinceMs int64, maxRecords int, wait time.Duration) ([]Record, error) {
	return e.newReader(from, nil, Cursor{SinceMs: sinceMs}).Read(ctx, maxRecords, NoTimer, time.Now().Add(wait))
}

// NoLaterThanNow lowers a time to the slowest clock among the leaders of a source. A cursor since
// that time includes every record that is put afterwards, although clocks differ between nodes.
func (e Env) NoLaterThanNow(ctx context.Context, from app.Resource, ms int64) (int64, error) {
	s, err := e.lookup(from, from.FullName(e.Home), nil)
	if err != nil {
		return ms, nil // it has no leaders yet
	}
	groups := map[uint32]bool{}
	for _, sh := range s.OpenShards() {
		groups[sh.Group] = true
		if sh.MovingTo != 0 { // once the shard is fenced, its old group's clock no longer bounds its arrival times
			groups[sh.MovingTo] = true
		}
	}
	for group := range groups {
		p, err := e.Broker.Progress(ctx, broker.ProgressRequest{Group: group})
		if err != nil {
			return 0, err
		}
		ms = min(ms, p.NowMs)
	}
	return ms, nil
}

// ObjectTooLargeError is the error of ReadObject for an object that exceeds the limit.
type ObjectTooLargeError struct{ Limit int64 }

func (e *ObjectTooLargeError) Error() string {
	return fmt.Sprintf("the object is larger than the limit of %d bytes", e.Limit)
}

// ReadObject returns the content of an object of at most maxBytes.
func (e Env) ReadObject(ctx context.Context, account string, o app.Object, maxBytes int64) ([]byte, error) {
	body, err := e.OpenObject(ctx, account, o.Bucket(), o.Key)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxBytes+1))
	if int64(len(data)) > maxBytes {
		return nil, &ObjectTooLargeError{maxBytes}
	}
	return data, err
}
