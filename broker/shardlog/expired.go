package shardlog

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/stream"
)

// ExpiredBetween reports whether a shard had records at positions from <= p < next, where a read found
// none that has not expired. Positions have gaps, so the answer depends on blocks that are hidden but
// still stored. If those are gone too, the range is reported as not certain.
func (m *Machine) ExpiredBetween(ctx context.Context, id stream.ShardID, from, next stream.Position) (stream.ExpiredRange, error) {
	s, open, err := m.readable(id)
	if err != nil || s.FirstPosition == 0 || next <= s.FirstPosition || from > s.LastPosition {
		return stream.ExpiredRange{}, err
	}
	lost := stream.ExpiredRange{From: from, Next: next, Certain: true}
	if from <= s.FirstPosition || next > s.LastPosition {
		return lost, nil
	}
	// Blocks are removed oldest first, so one stored block before from shows that none is missing after
	// it. That is usually the reader's last block.
	complete := false
	for _, at := range []stream.Position{from - 1, from, 1} {
		blocks, err := m.readHistory(ctx, id, limit{lookup: true, from: at, last: s.LastPosition, open: open, records: 1, bytes: 1})
		switch {
		case errors.Is(err, tier.ErrMissing) || err == nil && len(blocks) == 0: // removed just now
			continue
		case err != nil:
			return stream.ExpiredRange{}, err
		case blocks[0].Last() >= from && max(blocks[0].Header().First, from) < next:
			return lost, nil
		}
		if complete = complete || blocks[0].Header().First < from; complete && at != from-1 {
			return stream.ExpiredRange{}, nil
		}
	}
	lost.Certain = false
	return lost, nil
}
