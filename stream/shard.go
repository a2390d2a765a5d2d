package stream

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// StreamID identifies one incarnation of a stream. A cluster never reuses an ID, so a stream
// recreated under the same name shares nothing with its predecessor.
type StreamID uint64

// ShardID identifies a shard within a cluster. Index numbers all shards ever created in the stream,
// from 0.
type ShardID struct {
	Stream StreamID `json:"Stream"`
	Index  uint32   `json:"Index"`
}

// Name returns the shard's public ID, which is unique only within its stream.
func (s ShardID) Name() string { return ShardName(s.Index) }

// String returns the stream ID and the shard's public ID, separated by a slash.
func (s ShardID) String() string { return fmt.Sprintf("%d/%s", s.Stream, s.Name()) }

// ShardName returns the public ID of the shard with the given index, such as shardId-000000000007.
func ShardName(index uint32) string {
	name := [20]byte([]byte("shardId-000000000000"))
	for i := len(name) - 1; index > 0; i-- {
		name[i] += byte(index % 10)
		index /= 10
	}
	return string(name[:])
}

// ParseShardName returns the index in a shard's public ID. It is as lenient as Kinesis: the text
// after the first hyphen, or the whole name if it has none, must be a number up to 2^31-1.
func ParseShardName(name string) (uint32, error) {
	digits := name
	if _, after, found := strings.Cut(name, "-"); found {
		digits = after
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || n > math.MaxInt32 {
		return 0, Errorf(CodeNotFound, "shard name %.64q has no index", name)
	}
	return uint32(n), nil
}

// Position numbers the records of a Raft group, from 1. The positions within one shard increase but
// can have gaps. Position 0 precedes every record.
type Position uint64

// MaxPosition is reserved for a shard's ending sequence number; no record has it.
const MaxPosition Position = 1<<63 - 1
