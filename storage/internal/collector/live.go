package collector

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// LiveBytes returns an upper bound of the live bytes in each file that has any.
func (c *Collector) LiveBytes(ctx context.Context) (map[uint32]int64, error) {
	live := map[uint32]int64{}
	err := c.scanCounts(ctx, 0, math.MaxUint32, func(file uint32, _ key.SegmentPrefix, bytes int64) {
		if bytes > 0 {
			live[file] += bytes
		}
	})
	return live, err
}

// BytesIn returns the live bytes of the segments in [lo, hi). The counts of files that are not closed
// include deleted values, so the segments in those files are scanned instead.
func (c *Collector) BytesIn(ctx context.Context, lo, hi []byte) (total int64, err error) {
	first, limit, floor := key.SegmentPrefixOf(lo), key.SegmentPrefixOf(hi), c.cfg.Floor()
	counted, inTail := map[key.SegmentPrefix]int64{}, map[key.SegmentPrefix]bool{}
	err = c.scanCounts(ctx, 0, math.MaxUint32, func(file uint32, segment key.SegmentPrefix, bytes int64) {
		if segment.Compare(first) < 0 || segment.Compare(limit) >= 0 {
			return
		}
		counted[segment] += bytes
		if file >= floor && file < values.FirstIngested {
			inTail[segment] = true
		}
	})
	if err != nil {
		return 0, err
	}
	for segment, bytes := range counted {
		if !inTail[segment] {
			total += bytes
		} else if err := c.scanRefs(ctx, segment, func(_ []byte, ref values.Ref) { total += int64(ref.Length) }); err != nil {
			return 0, err
		}
	}
	return total, nil
}

// Segments returns, in order, the segments that may have values in any of the files.
func (c *Collector) Segments(ctx context.Context, files []uint32) ([]key.SegmentPrefix, error) {
	segments := map[key.SegmentPrefix]bool{}
	for _, file := range files {
		if err := c.scanCounts(ctx, file, file, func(_ uint32, segment key.SegmentPrefix, _ int64) { segments[segment] = true }); err != nil {
			return nil, err
		}
	}
	return slices.SortedFunc(maps.Keys(segments), key.SegmentPrefix.Compare), nil
}

// EachRef calls each for the rows of a segment that refer to a file. The key is valid during the call.
func (c *Collector) EachRef(ctx context.Context, segment key.SegmentPrefix, each func(k []byte, ref values.Ref)) error {
	return c.scanRefs(ctx, segment, each)
}
