package crawler

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
)

// Lease is how long a crawl counts as running without a sign of life from its node.
const Lease = time.Minute

const keptCrawls = 20

// The states of a crawl.
const (
	Running   = "RUNNING"
	Stopping  = "STOPPING"
	Completed = "COMPLETED"
	Failed    = "FAILED"
	Stopped   = "STOPPED"
)

// Crawl is one run of a crawler.
type Crawl struct {
	ID, State string
	// EndMs of an active crawl is when its lease was last renewed.
	StartMs, EndMs int64
	Step           string `json:",omitempty"` // the ID of the trigger's step that started the crawl
	Result
}

// Result is what a crawl has done.
type Result struct {
	Message            string  `json:",omitempty"` // the error, or warnings
	Tables, Partitions Changes `json:",omitzero"`
}

// Changes counts changes to the catalog.
type Changes struct{ Added, Updated, Deleted int }

// StateError reports that a crawler's state does not allow a call.
type StateError struct {
	Code    string // Glue's name for it
	Message string
}

func (e *StateError) Error() string { return e.Message }

// The codes of a StateError.
const (
	CodeRunning      = "CrawlerRunningException"
	CodeNotRunning   = "CrawlerNotRunningException"
	CodeStopping     = "CrawlerStoppingException"
	CodeNoSchedule   = "NoScheduleException"
	CodeScheduled    = "SchedulerRunningException"
	CodeNotScheduled = "SchedulerNotRunningException"
)

func (c *Crawler) stateError(code, state string) error {
	return &StateError{code, "Crawler " + c.Name + " " + state + "."}
}

// Active returns the crawl that is running or stopping, or nil.
func (c *Crawler) Active() *Crawl {
	if len(c.Crawls) > 0 && (c.Crawls[0].State == Running || c.Crawls[0].State == Stopping) {
		return &c.Crawls[0]
	}
	return nil
}

// Finished returns the crawls that have ended, the latest first.
func (c *Crawler) Finished() []Crawl {
	if c.Active() != nil {
		return c.Crawls[1:]
	}
	return c.Crawls
}

// Holds reports whether the crawl with that ID is active.
func (c *Crawler) Holds(crawl string) bool { return c.Active() != nil && c.Active().ID == crawl }

func (c *Crawler) checkIdle() error {
	if c.Active() != nil {
		return c.stateError(CodeRunning, "is running")
	}
	return nil
}

func (c *Crawler) expire(now time.Time) {
	if a := c.Active(); a != nil && now.Sub(time.UnixMilli(a.EndMs)) > Lease {
		a.State, a.Message = Failed, "The node that ran the crawl stopped responding. Start the crawler again."
	}
}

// Start starts a crawl on this node.
func (s *Store) Start(ctx context.Context, id ID) error {
	return s.start(ctx, id, "", (*Crawler).checkIdle)
}

func (s *Store) start(ctx context.Context, id ID, step string, admit func(*Crawler) error) error {
	crawl := uuid.NewString()
	return s.Runner.Launch(id, crawl, func() error {
		return s.change(ctx, id, func(c *Crawler) error {
			if c.Holds(crawl) { // an attempt that seemed to fail was applied
				return nil
			}
			if err := admit(c); err != nil {
				return err
			}
			now := s.Now().UnixMilli()
			c.Crawls = append([]Crawl{{ID: crawl, State: Running, StartMs: now, EndMs: now, Step: step}}, c.Crawls[:min(len(c.Crawls), keptCrawls-1)]...)
			return nil
		})
	})
}

// Stop asks the node that runs a crawler to stop.
func (s *Store) Stop(ctx context.Context, id ID) error {
	return s.change(ctx, id, func(c *Crawler) error {
		switch a := c.Active(); {
		case a == nil:
			return c.stateError(CodeNotRunning, "is not running")
		case a.State == Stopping:
			return c.stateError(CodeStopping, "is already stopping")
		default:
			a.State = Stopping
			return nil
		}
	})
}

// Renew extends the lease of a crawl. It returns a *StateError if the crawl is no longer active.
func (s *Store) Renew(ctx context.Context, id ID, crawl string) error {
	return s.changeCrawl(ctx, id, crawl, func(*Crawl) {})
}

// Finish ends a crawl. It returns a *StateError if the crawl is no longer active.
func (s *Store) Finish(ctx context.Context, id ID, crawl, state string, r Result) error {
	r.Message = fmt.Sprintf("%.2000s", r.Message)
	var step string
	err := s.changeCrawl(ctx, id, crawl, func(a *Crawl) { a.State, a.Result, step = state, r, a.Step })
	if step != "" && s.StepEnded != nil {
		s.StepEnded(ctx)
	}
	return err
}

func (s *Store) changeCrawl(ctx context.Context, id ID, crawl string, edit func(*Crawl)) error {
	return s.change(ctx, id, func(c *Crawler) error {
		if !c.Holds(crawl) {
			return c.stateError(CodeNotRunning, "no longer runs this crawl")
		}
		c.Active().EndMs = s.Now().UnixMilli()
		edit(c.Active())
		return nil
	})
}
