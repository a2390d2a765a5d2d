package crawler

import (
	"cmp"
	"context"
	"errors"

	"github.com/runnel-io/runnel/internal/lib/cron"
	"github.com/runnel-io/runnel/internal/lib/sorting"
)

var errNotDue = errors.New("the crawler is not due")

// plan sets the time of the next scheduled crawl.
func (s *Store) plan(c *Crawler) error {
	if c.DueMs, c.Cluster = 0, ""; c.Schedule == "" || c.Paused {
		return nil
	}
	schedule, err := cron.Parse(c.Schedule)
	if err != nil {
		return invalid("Schedule %.100q is invalid: %v.", c.Schedule, err)
	}
	if next, ok := schedule.Next(s.Now()); ok {
		c.DueMs, c.Cluster = next.UnixMilli(), s.cluster()
	}
	return nil
}

func (s *Store) setSchedule(c *Crawler, expression string) error {
	if expression == c.Schedule {
		return nil
	}
	c.Schedule, c.Paused = expression, false
	if err := s.plan(c); err != nil || expression == "" || c.DueMs != 0 {
		return err
	}
	return invalid("Schedule %.100q has no time in the future.", expression)
}

// SetSchedule replaces a crawler's schedule, or removes it if expression is "".
func (s *Store) SetSchedule(ctx context.Context, id ID, expression string) error {
	return s.change(ctx, id, func(c *Crawler) error { return s.setSchedule(c, expression) })
}

// PauseSchedule stops or resumes a crawler's schedule.
func (s *Store) PauseSchedule(ctx context.Context, id ID, pause bool) error {
	return s.change(ctx, id, func(c *Crawler) error {
		switch {
		case pause && (c.Paused || c.Schedule == ""):
			return c.stateError(CodeNotScheduled, "is not scheduled")
		case c.Schedule == "":
			return c.stateError(CodeNoSchedule, "has no schedule")
		case !pause && !c.Paused:
			return c.stateError(CodeScheduled, "is already scheduled")
		}
		c.Paused = pause
		return s.plan(c)
	})
}

// StartDue starts the crawlers whose time has come, the most overdue first. All nodes call it: the write
// that starts a crawl also advances the schedule, so only one of them succeeds. All the times that a crawler
// missed, because it was running or the cluster was down, result in one crawl.
func (s *Store) StartDue(ctx context.Context) error {
	admit := func(c *Crawler) error {
		if c.DueMs == 0 || c.DueMs > s.Now().UnixMilli() || c.Active() != nil || c.heldIn(s.cluster()) {
			return errNotDue
		}
		return s.plan(c)
	}
	all, err := s.list(ctx, Prefix)
	sorting.Stable(all, func(a, b Crawler) int { return cmp.Compare(a.DueMs, b.DueMs) })
	for _, c := range all {
		if c.DueMs != 0 && c.Cluster == "" && s.cluster() != "" { // set before format version 6
			err = cmp.Or(err, s.adopt(ctx, c.ID()))
		}
		if admit(&c) != nil {
			continue
		}
		if failed := s.start(ctx, c.ID(), "", admit); !errors.Is(failed, errNotDue) {
			err = cmp.Or(err, failed)
		}
	}
	return err
}
