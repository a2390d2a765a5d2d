package feed

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Source is the part of a stream that a queue delivers.
type Source struct {
	Broker  *broker.Broker
	Stream  stream.StreamID
	StartMs int64 // excludes records that arrived earlier
	Start   Start
	// CreatedMs is when the queue was created. OnExpired, if set, gets the new records that expired
	// before they were read; it is called under the feed's lock.
	CreatedMs int64
	OnExpired func(Expired)

	shardStart map[uint32]stream.Position                    // replaces Start in a stream that a mirror has created
	beforeRead func(ctx context.Context, shard uint32) error // lets tests fail or delay reads
}

// Metadata returns the stream as this node knows it.
func (s Source) Metadata() (*metadata.Stream, error) {
	meta, ok := s.Broker.Cluster().Metadata().StreamByID(s.Stream)
	if !ok {
		return nil, stream.Errorf(stream.CodeNotFound, "the queue's stream has been deleted")
	}
	return meta, nil
}

// Removed reports whether a shard has expired. One that meta is too old to know has not.
func Removed(meta *metadata.Stream, index uint32) bool {
	_, exists := meta.Shard(index)
	return !exists && index < meta.NextShard
}

func (s Source) nowMs() int64 { return s.Broker.Cluster().NowMs() }

func (s Source) shardID(index uint32) stream.ShardID {
	return stream.ShardID{Stream: s.Stream, Index: index}
}

// publicMessage returns the text of an error without its private cause.
func publicMessage(err error) string {
	if e, ok := errors.AsType[*stream.Error](err); ok {
		return e.Message
	}
	return "the shard's leader did not respond"
}
