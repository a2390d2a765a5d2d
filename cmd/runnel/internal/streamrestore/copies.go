package streamrestore

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/frames"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// copies describes the records of a shard that a mirror had copied. Blocks and extents have the positions
// and times at which they were stored, but checkpoints, spans and the retention go by those of the source.
type copies struct {
	last      mirror.Place // zero if there are none
	horizonMs int64        // by the source's times
}

// retained reports whether any copied record had not expired.
func (c copies) retained() bool { return c.last.Position != 0 && c.last.ArrivedMs >= c.horizonMs }

// copiedRun is a range of a group's positions, (storedAfter, storedLast], at which a shard has only copies. The
// records between its runs were put, and have the same positions for the group and for readers.
type copiedRun struct {
	storedAfter, storedLast stream.Position
	last                    mirror.Place
	expired                 bool // it may include records that were put, and cannot be decoded
}

// copiedRuns lists the runs of copied records that a shard has in one group, oldest first.
type copiedRuns []copiedRun

// add notes the copies in a shard's state in one group, and returns their runs.
func (c *copies) add(st *shardlog.ShardState) (runs copiedRuns) {
	for r := range st.Mirror.Runs {
		if r.Empty() {
			continue
		}
		runs, c.horizonMs = append(runs, copiedRun{r.StoredAfter, r.StoredLast, r.Last, r.Expired}), max(c.horizonMs, st.Mirror.FloorMs)
		if r.Last.Position > c.last.Position {
			c.last = r.Last
		}
	}
	return runs
}

// at returns the run that has a position of the group.
func (runs copiedRuns) at(stored stream.Position) (_ copiedRun, ok bool) {
	for _, r := range runs {
		if r.storedAfter < stored && stored <= r.storedLast {
			return r, true
		}
	}
	return copiedRun{}, false
}

// stored returns the position that divides the group's records as the end of a span, in any group, divides those
// of readers. A run is never divided: it continues past a span's end only if the shard got no record elsewhere.
func (runs copiedRuns) stored(spanLast stream.Position) (at stream.Position) {
	for _, r := range runs {
		if spanLast < r.last.Position {
			return max(at, min(spanLast, r.storedAfter))
		}
		at = r.storedLast
	}
	return max(at, spanLast)
}

// unexpired returns the records of a copied block that had not expired, and their tally. Without its key it
// returns all of an encrypted block, because the stamps are encrypted with the records.
func (s *sender) unexpired(c *cursor, in copiedRun, b stream.Block) (_ stream.Block, t tally, err error) {
	plain, key := b, s.src.keys[b.KeyNumber()]
	switch t.sealed = b.Sealed(); {
	case in.expired || in.last.ArrivedMs < c.copies.horizonMs:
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

// addCopied is add for a copied block. Each part gets all checkpoints up to the last copy, and the
// cluster picks those that belong to it. The cursor sends them once more after the run, which places
// those whose records were lost and has no effect on the others.
func (s *sender) addCopied(ctx context.Context, c *cursor, in copiedRun, b stream.Block) error {
	b, t, err := s.unexpired(c, in, b)
	switch {
	case err != nil:
		return damaged("a block of %s: %w", c.ID.Name(), err)
	case t.records == 0:
		return nil
	}
	if c.records+t.records > c.stored {
		if p := s.parts[c]; s.request != nil && p != nil && int(p.CopiedBlocks) < len(p.Blocks) { // copies must come first in a part
			if err := s.flush(ctx); err != nil {
				return err
			}
		}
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
