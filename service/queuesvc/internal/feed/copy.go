package feed

import (
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

// The records that a mirror has copied keep their source's positions, so the positions of a Raft group
// say nothing about them.

// shardStartVersion marks an encoded Start whose keys are shards.
const shardStartVersion = 2

// EncodeLatest returns a starting position for SetStart that excludes the records which a stream has now.
func EncodeLatest(ctx context.Context, b *broker.Broker, id stream.StreamID) ([]byte, error) {
	if !(Source{Broker: b, Stream: id}).role().Copied() {
		start, err := Latest(ctx, b, id)
		return start.Encode(), err
	}
	shards, err := b.Mirrors().Progress(ctx, id)
	start := Start{}
	for _, p := range shards {
		start[p.Shard] = p.Last.Position + 1
	}
	encoded := start.Encode()
	encoded[0] = shardStartVersion
	return encoded, err
}

// SetStart applies a result of EncodeLatest. An empty one excludes nothing.
func (s *Source) SetStart(encoded []byte) (err error) {
	if len(encoded) > 0 && encoded[0] == shardStartVersion {
		s.shardStart, err = ParseStart(append([]byte{startVersion}, encoded[1:]...))
	} else {
		s.Start, err = ParseStart(encoded)
	}
	return err
}

// Starts returns the first position to deliver in each shard that is known to have one.
func (s Source) Starts() (map[uint32]stream.Position, error) {
	meta, err := s.Metadata()
	if err != nil {
		return nil, err
	}
	starts := map[uint32]stream.Position{}
	for sh := range shardscan.Readable(meta) {
		if at, final := s.position(sh, nil); final && at > 0 {
			starts[sh.ID.Index] = at
		}
	}
	return starts, nil
}

func (s Source) role() mirror.Role {
	if meta, err := s.Metadata(); err == nil {
		return meta.Settings().Mirror
	}
	return mirror.Role{}
}

// shardEnd returns the position after a shard's last record, or 0 if the shard is gone.
func (s Source) shardEnd(ctx context.Context, sh *metadata.Shard) (stream.Position, error) {
	shards, err := s.Broker.Mirrors().Progress(ctx, s.Stream, sh.ID.Index)
	if err != nil || len(shards) == 0 {
		return 0, err
	}
	return shards[0].Last.Position + 1, nil
}
