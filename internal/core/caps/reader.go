package caps

import "github.com/runnel-io/runnel/stream"

// Reader is the checkpoint of something that reads a stream.
type Reader struct {
	// Name is for messages, such as "SQL application totals".
	Name   string          `json:"Name"`
	Stream stream.StreamID `json:"Stream"`
	// StreamName, unless it is empty, is the full name by which the reader finds its stream.
	StreamName string `json:"StreamName,omitzero"`
	// SinceMs excludes the records that arrived earlier.
	SinceMs int64 `json:"SinceMs"`
	// Next is the first unread position by shard index. Other shards are read from their start.
	Next map[uint32]stream.Position `json:"Next"`
	// CreatedMs is when the reader was created. If it is 0, the reader is checked against caps but not retention.
	CreatedMs int64 `json:"CreatedMs,omitzero"`
	// Group, unless it is empty, is the consumer group that has the checkpoints. The Reader then only names it.
	Group string `json:"Group,omitzero"`
	// Unknown, unless it is empty, says why the reader's position is not known. It has then come at least as far as Next.
	Unknown string `json:"Unknown,omitzero"`
}
