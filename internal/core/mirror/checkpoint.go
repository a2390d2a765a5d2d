package mirror

import "github.com/runnel-io/runnel/stream"

// Checkpoint is a consumer group's progress in a shard, without its lease.
type Checkpoint struct {
	Shard    uint32          `json:"shard"`
	Next     stream.Position `json:"next,omitempty"` // 0 for the oldest record
	Finished bool            `json:"finished,omitempty"`
	Note     []byte          `json:"note,omitempty"`
}

// Delivery ties one version of a delivery stream's definition to its original in another cluster.
type Delivery struct {
	// Copy is the stream whose promotion the delivery stream waits for.
	Copy stream.StreamID `json:"copy"`
	// ID and Version replace the delivery stream's own in the names of batches and objects, so that a
	// batch that the original has begun is repeated under the same name.
	ID      uint64 `json:"id"`
	Version int    `json:"version"`
	StartMs int64  `json:"startMs"` // when the original became ACTIVE
	// Paused makes the promotion leave the delivery stream paused.
	Paused bool `json:"paused,omitempty"`
}
