package collector

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// postponed is the epoch of the deletion rows that the collector writes itself,
// for segments that it must count again because a file of theirs is not closed.
const postponed = 0

// discover adds the files that have been closed to c.files.
func (c *Collector) discover(ctx context.Context, floor uint32) error {
	if c.files == nil {
		if err := c.findMissing(ctx, floor); err != nil {
			return err
		}
		c.files = map[uint32]*file{}
	}
	for ; c.nextJournal < floor; c.nextJournal++ {
		c.unseen = append(c.unseen, c.nextJournal)
	}
	for _, n := range c.unseen {
		if c.files[n] != nil || n >= floor && n < values.FirstIngested {
			continue
		}
		size, err := c.cfg.Files.Size(n)
		f := &file{number: n, size: size, missing: errors.Is(err, values.ErrMissing), changed: time.Now()}
		if err != nil && !f.missing {
			return err
		}
		if err := errors.Join(c.sum(ctx, f), c.loadMark(f)); err != nil {
			return err
		}
		c.files[n] = f
	}
	c.unseen = slices.DeleteFunc(c.unseen, func(n uint32) bool { return c.files[n] != nil })
	return nil
}

// findMissing adds the closed files that have rows to c.unseen, whether or not they exist.
func (c *Collector) findMissing(ctx context.Context, floor uint32) error {
	var last uint32
	return c.scanCounts(ctx, 0, math.MaxUint32, func(n uint32, _ key.SegmentPrefix, _ int64) {
		// A file that was created since the start may belong to an unfinished Change.
		if n != last && (n < floor || n >= values.FirstIngested && n < c.firstCreated) {
			c.unseen = append(c.unseen, n)
		}
		last = n
	})
}

// sum updates the live bytes of a file from its rows.
func (c *Collector) sum(ctx context.Context, f *file) error {
	var live int64
	err := c.scanCounts(ctx, f.number, f.number, func(_ uint32, _ key.SegmentPrefix, bytes int64) { live += bytes })
	if err == nil && live != f.live {
		f.live, f.changed, f.failed = live, time.Now(), time.Time{}
	}
	return err
}

// recount handles the deletion rows: it counts their segments again and removes them.
func (c *Collector) recount(ctx context.Context, ended endedEpoch, floor uint32) error {
	deletions, segments, err := c.affected(ctx, ended)
	if err != nil {
		return err
	}
	var unreadable error
	out := rowWriter{commit: c.cfg.Commit}
	touched, again, inTail := map[*file]bool{}, map[deletion]bool{}, map[pair]int64{}
	for _, segment := range slices.SortedFunc(maps.Keys(segments), key.SegmentPrefix.Compare) {
		later := deletionOf(postponed, segment[:], nil)
		live := map[uint32]int64{}
		if err := c.scanRefs(ctx, segment, func(_ []byte, ref values.Ref) { live[ref.File] += int64(ref.Length) }); err != nil {
			if ctx.Err() != nil {
				return err
			}
			// Corruption in one group must not keep the space of the others.
			unreadable, again[later], segments[segment] = cmp.Or(unreadable, err), true, nil
		}
		for _, n := range segments[segment] {
			if f := c.files[n]; f != nil {
				out.add(c.markIfShrunk(f, segment, live[n])...)
				out.add(countRow(n, segment, live[n]))
				touched[f] = true
			} else {
				again[later], inTail[pair{n, segment}] = true, live[n]
			}
		}
		if again[later] && !slices.Contains(deletions, later) {
			out.add(Row{Key: later.Key()})
		}
	}
	if err := out.flush(); err != nil {
		return err
	}
	for f := range touched {
		if err := c.sum(ctx, f); err != nil {
			return err
		}
	}
	for _, d := range deletions {
		if !again[d] {
			out.add(Row{Key: d.Key(), Delete: true})
		}
	}
	return errors.Join(unreadable, out.flush(), c.countTail(ctx, floor, inTail))
}

// affected returns the deletions that are complete, and the files of each of their segments.
func (c *Collector) affected(ctx context.Context, ended endedEpoch) (deletions []deletion, segments map[key.SegmentPrefix][]uint32, err error) {
	segments = map[key.SegmentPrefix][]uint32{}
	lo, _ := deletionBounds()
	err = c.scan(ctx, lo, deletion{Epoch: ended.last + 1}.Key(), func(k, _ []byte) error {
		d, err := parseDeletion(k)
		if err != nil || ended.held[d.Epoch] {
			return err
		}
		deletions = append(deletions, d)
		return c.scan(ctx, linkKey(d.First, 0), linkKey(d.Limit, 0), func(k, _ []byte) error {
			segment, n, err := parseLinkKey(k)
			if i, found := slices.BinarySearch(segments[segment], n); !found {
				segments[segment] = slices.Insert(segments[segment], i, n)
			}
			return err
		})
	})
	return deletions, segments, err
}

type pair struct {
	file    uint32
	segment key.SegmentPrefix
}

// countTail updates c.tail. The stored counts of its files are the bytes written;
// recounted has the live bytes of those segments in which something was deleted.
func (c *Collector) countTail(ctx context.Context, floor uint32, recounted map[pair]int64) error {
	if c.tail.floor != floor || c.tail.dead == 0 {
		c.tail = tail{floor: floor, since: time.Now()}
	}
	c.tail.live, c.tail.dead = 0, 0
	if len(recounted) == 0 {
		return nil
	}
	return c.scanCounts(ctx, floor, values.FirstIngested-1, func(n uint32, segment key.SegmentPrefix, written int64) {
		live, ok := recounted[pair{n, segment}]
		if !ok {
			live = written
		}
		c.tail.live += live
		c.tail.dead += max(written-live, 0)
	})
}
