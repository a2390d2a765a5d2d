package collector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// A pass takes several files, because neighbors share the scans of their
// segments. The limits bound its memory and duration.
const (
	passFiles     = 32
	passLiveBytes = 64 << 20
)

// survey is the result of scanning all segments of a file.
type survey struct {
	*file
	segments map[key.SegmentPrefix]int64 // live bytes
	ranges   []values.Range
	counted  int64 // live bytes according to the stored counts
	err      error
}

// shrinkDue removes or rewrites some of the files that are due, and returns the
// delay until it should be called again.
func (c *Collector) shrinkDue(ctx context.Context, p policy) (time.Duration, error) {
	due, delay := c.pick(p)
	if len(due) == 0 {
		return delay, nil
	}
	surveys := c.survey(ctx, due)
	if err := ctx.Err(); err != nil {
		return never, err
	}
	c.cfg.Pass(fault.ReclaimScanned, 0)
	ready, err := c.record(surveys, p)
	if err != nil {
		return never, err
	}
	for _, s := range ready {
		s.err = c.shrink(ctx, s)
	}
	for _, s := range surveys {
		if s.err != nil {
			s.failed = time.Now()
			err = cmp.Or(err, fmt.Errorf("%s: %w", c.cfg.Files.Path(s.number), s.err))
		}
	}
	if p.crowded || p.eager {
		return 0, err
	}
	return time.Since(p.now), err // leave the disk to others for half of the time
}

// pick returns the files for this pass, and the delay until another one is due.
func (c *Collector) pick(p policy) (due []*file, delay time.Duration) {
	delay = never
	for _, f := range c.files {
		switch in := p.shrinkIn(f); {
		case in > 0:
			delay = min(delay, in)
		case c.pins.keep(f.number, f.barrier):
			delay = min(delay, readerDelay)
		default:
			due = append(due, f)
		}
	}
	// Files with little to copy come first: on a full disk they make room for the others.
	cost := func(f *file) int64 { return (f.live + passLiveBytes/8 - 1) / (passLiveBytes / 8) }
	slices.SortFunc(due, func(a, b *file) int { return cmp.Or(cmp.Compare(cost(a), cost(b)), cmp.Compare(a.number, b.number)) })
	var live int64
	for i, f := range due {
		if i == passFiles || live >= passLiveBytes {
			return due[:i], delay
		}
		live += f.live
	}
	return due, delay
}

// survey finds the live values of files. It needs no consistent view of the
// segments, because references to a closed file can only disappear.
func (c *Collector) survey(ctx context.Context, files []*file) (surveys []*survey) {
	users := map[key.SegmentPrefix]map[uint32]*survey{}
	for _, f := range files {
		s := &survey{file: f, segments: map[key.SegmentPrefix]int64{}}
		s.err = c.scanCounts(ctx, f.number, f.number, func(_ uint32, segment key.SegmentPrefix, bytes int64) {
			s.counted += bytes
			if users[segment] == nil {
				users[segment] = map[uint32]*survey{}
			}
			s.segments[segment], users[segment][f.number] = 0, s
		})
		surveys = append(surveys, s)
	}
	for _, segment := range slices.SortedFunc(maps.Keys(users), key.SegmentPrefix.Compare) {
		c.surveySegment(ctx, segment, users[segment])
	}
	barrier := c.pins.barrier()
	for _, s := range surveys {
		if s.err != nil {
			continue
		}
		s.live, s.overhead, s.reported = 0, values.Overhead(len(s.ranges)), true
		for _, bytes := range s.segments {
			s.live += bytes
		}
		// The same number of bytes means the same values. Keeping the earlier barrier
		// then lets the file be shrunk even if there is always some reader.
		if len(s.segments) > 0 && (s.barrier == 0 || s.scanned != s.live) {
			s.scanned, s.barrier = s.live, barrier
		}
	}
	return surveys
}

func (c *Collector) surveySegment(ctx context.Context, segment key.SegmentPrefix, surveys map[uint32]*survey) {
	err := c.scanRefs(ctx, segment, func(k []byte, ref values.Ref) {
		s := surveys[ref.File]
		if s == nil {
			return
		}
		if s.missing && s.segments[segment] == 0 {
			c.cfg.Missing(k, ref)
		}
		s.segments[segment] += int64(ref.Length)
		s.ranges = append(s.ranges, values.Range{Offset: ref.Offset, Length: ref.Length})
	})
	if planted.On(planted.UnreadableIsDead) {
		return
	}
	for _, s := range surveys {
		s.err = cmp.Or(s.err, err)
	}
}

// record stores the exact counts and returns the files that can be shrunk now.
// Its commit makes the deletions that the surveys saw durable.
//
// The rows of a file go before the file. A file without rows is therefore
// garbage, and a file that has rows but does not exist has been lost.
func (c *Collector) record(surveys []*survey, p policy) (ready []*survey, err error) {
	var rows []Row
	for _, s := range surveys {
		if s.err != nil {
			continue
		}
		due := p.shrinkIn(s.file) == 0 && !c.pins.keep(s.number, s.barrier)
		if due {
			ready = append(ready, s)
		}
		if due && s.live == 0 {
			rows = append(rows, Row{Key: markKey(s.number), Delete: true})
		} else if s.live < s.counted {
			rows = append(rows, s.mark()...)
		}
		for _, segment := range slices.SortedFunc(maps.Keys(s.segments), key.SegmentPrefix.Compare) {
			row := countRow(s.number, segment, s.segments[segment])
			if row.Delete = due && s.segments[segment] == 0; row.Delete {
				rows = append(rows, Row{Key: linkKey(segment, s.number), Delete: true})
			}
			rows = append(rows, row)
		}
	}
	if planted.On(planted.ReclaimBeforeSync) {
		return ready, nil
	}
	return ready, c.cfg.Commit(rows)
}

func (c *Collector) shrink(ctx context.Context, s *survey) error {
	c.cfg.Pass(fault.ReclaimRecorded, 0)
	if s.live > 0 {
		return c.rewrite(ctx, s)
	}
	if err := c.cfg.Files.Remove(s.number); err != nil {
		return err
	}
	delete(c.files, s.number)
	c.reclaimed += uint64(s.size)
	c.cfg.Pass(fault.ReclaimRemoved, 0)
	return nil
}

func (c *Collector) rewrite(ctx context.Context, s *survey) error {
	if err := cmp.Or(ctx.Err(), c.cfg.Room(s.live+s.overhead)); err != nil {
		return err
	}
	slices.SortFunc(s.ranges, func(a, b values.Range) int { return cmp.Compare(a.Offset, b.Offset) })
	w, err := c.cfg.Files.Create(s.number)
	if err != nil {
		return err
	}
	if err = w.Copy(ctx, s.ranges); err == nil {
		err = w.Finish()
	}
	if err == nil {
		c.cfg.Pass(fault.RewriteSynced, 0)
		err = w.Install()
	}
	if err != nil {
		return errors.Join(err, w.Abort())
	}
	c.rewritten += uint64(w.Size())
	c.reclaimed += uint64(s.size - w.Size())
	s.size, s.overhead = w.Size(), w.Size()-s.live
	c.cfg.Pass(fault.RewriteInstalled, 0)
	return c.unmark(s.file)
}

// retireIfDue closes the journal's open files if enough of them is dead, and
// returns the delay until the next pass.
func (c *Collector) retireIfDue(p policy) (time.Duration, error) {
	if in := p.retireIn(c.tail); in > 0 {
		return in, nil
	}
	if err := c.cfg.Room(0); err != nil {
		return never, err
	}
	c.tail = tail{}
	if err := c.cfg.Retire(); err != nil {
		return never, err
	}
	return 0, nil
}
