package streamimport

import (
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// decodeCopies turns the decoded blocks that a mirror had copied into ordinary ones, and places the checkpoints
// among them. The client can do neither, because the stamps are encrypted with the records.
func (w *writer) decodeCopies(p *parsedPart) error {
	var positions []stream.Position
	for i, block := range p.blocks[:p.CopiedBlocks] {
		var records []stream.Record
		for _, record := range block.All() {
			r, err := mirror.ParseStored(record)
			if err != nil {
				return invalid("cannot decode a block of %s: %v", p.shard.ID.Name(), err)
			}
			records, positions = append(records, r.Record), append(positions, r.Position)
		}
		var err error
		if _, p.blocks[i], err = block.AppendDerived(nil, block.Header(), records); err != nil {
			return err
		}
	}
	var placed []Checkpoint
	for _, c := range p.Checkpoints {
		if c.CopiedNext != 0 {
			saved, err := w.group.Machine.Checkpoint(shardlog.ConsumerGroup{Stream: w.stream.ID, Name: c.Group}, p.Shard)
			if err != nil {
				return err
			}
			processed, _ := slices.BinarySearch(positions, c.CopiedNext)
			if processed == len(positions) || saved.Next != 0 && saved.Owner != member {
				continue // it belongs to another part
			}
			c.Processed = p.Offset + uint64(processed)
		}
		placed = append(placed, c)
	}
	p.Checkpoints = placed
	return nil
}
