// Package source turns the records of a stream or delivery stream into timed rows. It reads all
// shards across reshards, merges them, calls the pre-processor and decodes the records. It stores
// nothing, so applications, previews and schema discovery share it.
package source

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

// NoTimer is the timer of a caller that waits only for records.
const NoTimer = math.MaxInt64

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
type Cursor struct {
	// Stream is the stream that Next refers to. One that is created again has another ID.
	Stream stream.StreamID `json:"stream,omitempty"`
	// SinceMs excludes the records that arrived earlier.
	SinceMs int64 `json:"sinceMs,omitempty"`
	// ReadMs is about the arrival time up to which records are consumed, or 0 if that is unknown.
	ReadMs int64 `json:"readMs,omitempty"`
	// Next is the position after the last record consumed, for each shard that had one.
	Next map[uint32]stream.Position `json:"next,omitempty"`
}

func (c Cursor) clone() Cursor {
	next := make(map[uint32]stream.Position, len(c.Next))
	maps.Copy(next, c.Next)
	c.Next = next
	return c
}

// StreamOf returns the stream that holds a source's records, or 0 if there is none.
func (e Env) StreamOf(from app.Resource) stream.StreamID {
	if s, err := newReader(e, from, Cursor{}, false).lookup(); err == nil {
		return s.ID
	}
	return 0
}

// Sample returns the first records that arrived at or after sinceMs, at most maxRecords and about
// 1 MiB. If there are none, it waits for some for up to wait.
func (e Env) Sample(ctx context.Context, from app.Resource, sinceMs int64, maxRecords int, wait time.Duration) ([]Record, error) {
	r := newReader(e, from, Cursor{SinceMs: sinceMs}, false)
	return r.read(ctx, maxRecords, NoTimer, time.Now().Add(wait))
}

// NoLaterThanNow lowers a time to the slowest clock among the leaders of a source. A cursor since
// that time includes every record that is put afterwards, although clocks differ between nodes.
func (e Env) NoLaterThanNow(ctx context.Context, from app.Resource, ms int64) (int64, error) {
	s, err := newReader(e, from, Cursor{}, false).lookup()
	if err != nil {
		return ms, nil // it has no leaders yet
	}
	asked := map[uint32]bool{}
	for _, sh := range s.OpenShards() {
		if asked[sh.Group] {
			continue
		}
		p, err := e.Broker.Progress(ctx, broker.ProgressRequest{Group: sh.Group})
		if err != nil {
			return 0, err
		}
		asked[sh.Group], ms = true, min(ms, p.NowMs)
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
