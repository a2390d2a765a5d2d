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

// retained reports whether any copied record had not expired.
func (c copies) retained() bool { return c.storedLast != 0 && c.last.ArrivedMs >= c.horizonMs }

// unexpired returns the records of a copied block that had not expired, and their tally. Without its key it
// returns all of an encrypted block, because the stamps are encrypted with the records.
func (s *sender) unexpired(c *cursor, b stream.Block) (_ stream.Block, t tally, err error) {
	plain, key := b, s.src.keys[b.KeyNumber()]
	switch t.sealed = b.Sealed(); {
	case !c.copies.retained():
		return b, t, nil
	case t.sealed && key == nil:
		return b, s.tallyOf(b), nil
	case t.sealed:
		if plain, err = key.Open(b, c.ID); err != nil {
			return b, t, err
		}
	}
	if plain, err = plain.Expand(frames.Expand); err != nil {
		return b, t, err
	}
	var kept []stream.Record
	for _, record := range plain.All() {
		r, err := mirror.ParseStored(record)
		if err != nil {
			return b, t, err
		}
		if r.ArrivedMs < c.copies.horizonMs {
			continue
		}
		if len(kept) == 0 {
			t.firstMs = r.ArrivedMs
		}
		if r.ArrivedMs < s.options.ExpiredMs {
			t.revived++
		}
		kept, t.lastMs, t.bytes = append(kept, record), r.ArrivedMs, t.bytes+int64(r.Size())
	}
	switch t.records = uint64(len(kept)); {
	case len(kept) == 0 || len(kept) == int(b.Header().Count):
	case t.sealed: // the records must not cross the network unencrypted
		var seal *stream.Seal
		if seal, err = key.Seal(); err == nil {
			b, err = stream.ParseStoredBlock(stream.AppendSealedBlock(nil, plain.Header(), kept, c.ID, seal))
		}
	default:
		_, b, err = plain.AppendDerived(nil, plain.Header(), kept)
	}
	return b, t, err
}

// addCopied is add for a copied block. Each part gets all checkpoints that are among the copies, and the
// cluster picks those that belong to it. The cursor sends them once more after the last copy, which places
// those whose records were lost and has no effect on the others.
func (s *sender) addCopied(ctx context.Context, c *cursor, b stream.Block) error {
	b, t, err := s.unexpired(c, b)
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
