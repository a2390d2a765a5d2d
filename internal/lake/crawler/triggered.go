package crawler

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
)

var errRepeated = errors.New("the step already has a crawl")

// CrawlOf returns the crawl of a trigger's step, or nil.
func (c *Crawler) CrawlOf(step string) *Crawl {
	if i := slices.IndexFunc(c.Crawls, func(c Crawl) bool { return c.Step == step }); i >= 0 {
		return &c.Crawls[i]
	}
	return nil
}

// StartStep is like Start, but does nothing if the history has a crawl of the step.
func (s *Store) StartStep(ctx context.Context, id ID, step string) error {
	return unlessRepeated(s.start(ctx, id, step, func(c *Crawler) error {
		if c.CrawlOf(step) != nil {
			return errRepeated
		}
		return c.checkIdle()
	}))
}

// FailStep records a step that could not start as a failed crawl, unless the step has a crawl.
func (s *Store) FailStep(ctx context.Context, id ID, step, message string) error {
	return unlessRepeated(s.change(ctx, id, func(c *Crawler) error {
		if c.CrawlOf(step) != nil {
			return errRepeated
		}
		now := s.Now().UnixMilli()
		failed := Crawl{ID: uuid.NewString(), State: Failed, StartMs: now, EndMs: now, Step: step, Result: Result{Message: fmt.Sprintf("%.2000s", message)}}
		c.Crawls = slices.Insert(c.Crawls, len(c.Crawls)-len(c.Finished()), failed) // an active crawl must stay first
		c.Crawls = c.Crawls[:min(len(c.Crawls), keptCrawls)]
		return nil
	}))
}

// StopCrawl is like Stop for one crawl. It returns a *StateError if the crawl is no longer active.
func (s *Store) StopCrawl(ctx context.Context, id ID, crawl string) error {
	return s.changeCrawl(ctx, id, crawl, func(a *Crawl) { a.State = Stopping })
}

func unlessRepeated(err error) error {
	if errors.Is(err, errRepeated) {
		return nil
	}
	return err
}
