package copier

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/cursor"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/status"
)

const (
	minBackoff, maxBackoff = 100 * time.Millisecond, 5 * time.Second
	// storeTimeout bounds how long a page holds its memory.
	storeTimeout = time.Minute
	// remindInterval is how soon a new planner learns that a shard has ended.
	remindInterval = 2 * time.Second
	// warnInterval is the least time between two warnings about the late records of a shard.
	warnInterval = time.Minute
)

// copier copies one shard.
type copier struct {
	*Pool
	assignment
	labels   []string
	failures int // since the last page
	meter    meter
	floorMs  int64     // see mirror.Append
	warned   time.Time // of late records
}

func (c *copier) report(edit func(*status.Shard)) { c.Board.EditShard(c.shard.ID, edit) }

func (c *copier) run(ctx context.Context) {
	c.report(func(s *status.Shard) { s.Node, s.CaughtUp, s.Ended = c.Env.NodeID, false, false })
	defer c.report(func(s *status.Shard) { s.Node, s.Problem = "", "" })
	// The source stays open between attempts, because it remembers its pace.
	c.persist(ctx, func() error {
		return c.Sources.With(c.mirror, func(source *connect.Source) error {
			since := time.Now()
			c.persist(ctx, func() error {
				defer func() { since = time.Now() }()
				return c.copyToEnd(ctx, source, since)
			})
			return nil
		})
	})
	for ; ctx.Err() == nil; retry.Sleep(ctx, remindInterval) {
		err := c.Ended(ctx, c.mirror, c.shard.ID)
		c.report(func(s *status.Shard) { s.Problem = definition.Text(err) })
	}
}

// persist repeats attempt until it succeeds or ctx ends.
func (c *copier) persist(ctx context.Context, attempt func() error) {
	for ctx.Err() == nil {
		err := attempt()
		if err == nil || ctx.Err() != nil {
			return
		}
		if stop, ok := errors.AsType[*definition.Stop](err); ok {
			if m := c.current(); m != nil {
				_ = c.Store.Stop(ctx, m, c.stream.Name, stop) // the next attempt finds the same cause
			}
		}
		c.backOff(ctx, err)
	}
}

// backOff reports a failure, and waits before the next attempt.
func (c *copier) backOff(ctx context.Context, err error) {
	if !errors.Is(err, jobs.ErrFenced) {
		c.report(func(s *status.Shard) { s.Problem, s.CaughtUp = definition.Text(err), false })
	}
	c.failures++
	pause := retry.Backoff(minBackoff, maxBackoff, c.failures)
	retry.Sleep(ctx, pause/2+rand.N(pause/2))
}

// current returns the latest version of the mirror, or nil if the copier is about to be stopped.
func (c *copier) current() *definition.Mirror {
	if m := c.Store.Known(c.mirror.ID); c.Store.Copying(m) && m.SpecVersion == c.mirror.SpecVersion {
		if st := m.Stream(c.stream.Name); st != nil && st.Stop == nil && st.Copy == c.stream.Copy {
			return m
		}
	}
	return nil
}

// copyToEnd returns nil only once the last record of a closed shard is stored.
func (c *copier) copyToEnd(ctx context.Context, source *connect.Source, since time.Time) error {
	reader, last, err := c.open(ctx, source, since)
	if err != nil {
		return err
	}
	defer reader.Close()
	// Another copier may have read records until now.
	c.report(func(s *status.Shard) { s.QuietMs = c.Env.Now().UnixMilli() })
	for {
		page, err := reader.Next(ctx)
		if err != nil && ctx.Err() == nil && cursor.Resumable(reader, err) {
			c.backOff(ctx, err)
			continue
		}
		if err != nil {
			return definition.StopIfInvalid(err)
		}
		readMs := c.Env.Now().UnixMilli()
		if last, err = c.store(ctx, &page, last); err != nil {
			return err
		}
		c.failures = 0
		c.report(func(s *status.Shard) { c.meter.update(s, &page, readMs) })
		if page.Ended {
			return nil
		}
	}
}

func (c *copier) open(ctx context.Context, source *connect.Source, since time.Time) (_ mirror.Reader, last mirror.Place, _ error) {
	described, err := source.Recent(ctx, c.stream.Name, since)
	if err != nil {
		return nil, last, err
	}
	if described.Identity != c.stream.Identity {
		return nil, last, definition.ErrRecreated
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	marks, err := c.Store.Marks(ctx, c.mirror)
	if err != nil {
		return nil, last, err
	}
	progress, err := c.Env.Broker.Mirrors().Progress(ctx, c.stream.Copy, c.shard.ID.Index)
	if err != nil {
		return nil, last, err
	}
	last = progress[0].Copied
	reader := source.Open(described, c.shard.ID.Index, last, c.memory)
	completeMs := max(marks[c.stream.Copy], progress[0].CompleteMs)
	// The group forgets its watermark when its leader changes, but the mark is stored.
	c.floorMs = max(c.floorMs, completeMs)
	// An earlier mark says only when the stream began, which would make its expired past look like a gap.
	if r, ok := reader.(interface{ ResumeFrom(completeMs int64) }); ok && completeMs > c.shard.OpenedMs {
		r.ResumeFrom(completeMs)
	}
	return reader, last, nil
}

// store appends a page after the last record, and returns the new last record.
func (c *copier) store(ctx context.Context, page *mirror.Page, last mirror.Place) (_ mirror.Place, err error) {
	m := c.current()
	if m == nil {
		return last, jobs.ErrFenced
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if page.Encrypted || m.Spec.KeyID != "" {
		err = c.encrypt(ctx)
	}
	if page.Expired != nil && err == nil {
		err = c.Store.AddGap(ctx, m, c.stream.Name, c.shard, *page.Expired)
	}
	if err != nil || len(page.Records) == 0 && page.CompleteMs == 0 {
		return last, err
	}
	last, err = c.Env.Broker.Mirrors().Append(ctx, mirror.Append{
		Shard: c.shard.ID, After: last, Records: page.Records, CompleteMs: page.CompleteMs, FloorMs: c.floorMs,
	})
	if err == nil {
		c.reportLate(page.Records)
		c.floorMs = max(c.floorMs, page.CompleteMs)
	}
	if err == nil && len(page.Records) > 0 {
		size := 0
		for i := range page.Records {
			size += page.Records[i].Size()
		}
		c.records.WithLabelValues(c.labels...).Add(float64(len(page.Records)))
		c.bytes.WithLabelValues(c.labels...).Add(float64(size))
	}
	return last, definition.StopIfInvalid(err)
}

// reportLate counts and logs the stored records that a foreign source showed after the copy had declared their
// arrival time complete. Their windows may have closed, so the copy orders them at the floor.
func (c *copier) reportLate(records []mirror.Record) {
	count, earliestMs := 0, c.floorMs
	for i := range records {
		if r := &records[i]; r.Number != "" && r.ArrivedMs < c.floorMs {
			count, earliestMs = count+1, min(earliestMs, r.ArrivedMs)
		}
	}
	if len(records) > 0 { // adding 0 exports the series, so that its first increase shows
		c.late.WithLabelValues(c.labels...).Add(float64(count))
	}
	if count > 0 && time.Since(c.warned) >= warnInterval {
		c.warned = time.Now()
		c.Env.Logger.Warn("a mirror's source showed records late; they are copied, but time windows count them as later",
			"mirror", c.mirror.Name, "stream", c.stream.Name, "shard", c.shard.ID.Name(),
			"records", count, "shift", time.Duration(c.floorMs-earliestMs)*time.Millisecond)
	}
}

// encrypt prepares the copy for encrypted records. They can precede the planner's next look at the source,
// and a source that no longer encrypts may still have some.
func (c *copier) encrypt(ctx context.Context) error {
	switch spec, local := &c.mirror.Spec, c.copy(c.stream.Copy); {
	case local == nil:
		return jobs.ErrFenced
	case spec.AllowClearText || local.KeyID != "":
		return nil
	case spec.KeyID == "":
		return definition.ErrEncrypted
	default:
		return c.Env.Broker.StartEncryption(ctx, local.Name, spec.KeyID)
	}
}
