package coalesce

import (
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// rejects returns why a batch cannot join the block, or nil. Copied records need a block of their own,
// because the state machine accepts or rejects only whole blocks.
func (b *block) rejects(batch *Batch) error {
	switch {
	case batch.Copied != nil:
		return shardstate.ErrCopyConflict
	case b.copied != nil:
		return mirror.Copying.ReadOnly("The stream")
	}
	return nil
}

func (b *Batch) maxRecordBytes() int {
	if b.Copied != nil {
		return stream.MaxRecordBytes + mirror.MaxPrefixBytes
	}
	return stream.MaxRecordBytes
}

// copiedBlocks returns the marks of an entry whose blocks have been placed.
func copiedBlocks(blocks []block) (marks []shardstate.CopiedBlock) {
	for i := range blocks {
		if mark := blocks[i].copied; mark != nil {
			marks = append(marks, *mark)
			marks[len(marks)-1].Block = uint32(i)
		}
	}
	return marks
}
