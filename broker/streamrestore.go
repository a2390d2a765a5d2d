package broker

import (
	"github.com/runnel-io/runnel/broker/internal/streamimport"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

type (
	// RestoreWrite carries blocks and checkpoints from a backup into a stream that is being restored.
	RestoreWrite = streamimport.Write
	// RestorePart is one shard's part of a RestoreWrite.
	RestorePart = streamimport.Part
	// RestoreCheckpoint is a consumer group's progress in a RestorePart.
	RestoreCheckpoint = streamimport.Checkpoint
	// RestoreFinish completes a restored stream.
	RestoreFinish = streamimport.Finish
)

// StreamRestore returns the part of the broker that rebuilds one stream from a backup.
func (b *Broker) StreamRestore() *streamimport.Service { return b.imports }

// EvictedObjects lists the tiered objects that hold the only copy of a stream's records in a group.
// state has the group's rows, for example from a backup.
func EvictedObjects(state storage.Reader, group uint32, id stream.StreamID) (all []tierstate.Object, err error) {
	err = tierstate.EachEvictedOf(state, group, id, func(o tierstate.Object) { all = append(all, o) })
	return all, err
}
