package streamrestore

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/frames"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// copies describes the records of a shard that a mirror had copied. Blocks and extents have the positions
// and times at which they were stored, but checkpoints, spans and the retention go by those of the source.
type copies struct {
	storedLast stream.Position // 0 if there are none
	last       mirror.Place
	horizonMs  int64 // by the source's times
}

// stored returns the stored position for the end of a span. All copies are in a shard's first span.
func (c copies) stored(spanLast stream.Position) stream.Position {
	if spanLast != 0 && spanLast <= c.last.Position {
		return c.storedLast
	}
	return spanLast
}

// unexpired returns the records of a copied block that had not expired, and their tally. It returns all of an
// encrypted block, whose stamps only the cluster can read.
func (c copies) unexpired(b stream.Block) (_ stream.Block, t tally, err error) {
	switch {
	case c.last.ArrivedMs < c.horizonMs:
		return b, tally{}, nil
	case b.Sealed():
		return b, tallyOf(b), nil
	}
	plain, err := b.Expand(frames.Expand)
	if err != nil {
		return b, t, err
	}
	var kept []stream.Record
	for _, record := range plain.All() {
		r, err := mirror.ParseStored(record)
		if err != nil {
			return b, t, err
		}
		if r.ArrivedMs < c.horizonMs {
			continue
		}
		if len(kept) == 0 {
			t.firstMs = r.ArrivedMs
		}
		kept, t.lastMs, t.bytes = append(kept, record), r.ArrivedMs, t.bytes+int64(r.Size())
	}
	if t.records = uint64(len(kept)); len(kept) > 0 && len(kept) < int(b.Header().Count) {
		_, b, err = plain.AppendDerived(nil, plain.Header(), kept)
	}
	return b, t, err
}

// addCopied is add for a copied block. Each part gets all checkpoints that are among the copies, and the
// cluster picks those that belong to it. The cursor sends them once more after the last copy, which places
// those whose records were lost and has no effect on the others.
func (s *sender) addCopied(ctx context.Context, c *cursor, b stream.Block) error {
	b, t, err := c.copies.unexpired(b)
	switch {
	case err != nil:
		return damaged("a block of %s: %w", c.ID.Name(), err)
	case t.records == 0:
		return nil
	}
	if c.records+t.records > c.stored {
		part, err := s.addBlock(ctx, c, b, 0)
		if err != nil {
			return err
		}
		if part.CopiedBlocks++; part.CopiedBlocks == 1 {
			for _, p := range c.checkpoints {
				if p.Next <= c.copies.last.Position {
					part.Checkpoints = append(part.Checkpoints, &runnelv1.RestoreCheckpoint{
						Group: p.group, Processed: c.records, CopiedNext: uint64(max(p.Next, 1)), Note: p.Note,
					})
				}
			}
			s.bytes += min(commandBytes*len(part.Checkpoints), requestBytes/2) // leaves room for the part to grow
		}
	}
	s.count(c, t)
	return nil
}
