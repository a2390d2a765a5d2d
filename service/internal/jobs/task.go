package jobs

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"time"

	"github.com/runnel-io/runnel/internal/lib/cron"
)

// Schedule returns the pause before a task's next run. It is called when the previous run has ended,
// so runs never overlap.
type Schedule func() time.Duration

// Every returns a schedule with a fixed pause.
func Every(pause time.Duration) Schedule { return func() time.Duration { return pause } }

// cronDelay keeps a timer that fires a little early by the wall clock from running a task before its time.
const cronDelay = 100 * time.Millisecond

// Cron returns a schedule with the times of a cron expression. It skips the times that pass during a
// run, or while the node is down.
func Cron(times *cron.Schedule, now func() time.Time) Schedule {
	return func() time.Duration {
		t := now()
		if next, ok := times.Next(t); ok {
			return next.Add(cronDelay).Sub(t)
		}
		return math.MaxInt64
	}
}

// Task is work that repeats on a schedule.
type Task struct {
	Schedule Schedule
	First    time.Duration   // if set, replaces the schedule's first pause
	Wake     <-chan struct{} // if set, ends a pause early
	Run      func(context.Context) error

	// Logger gets Warning with each error of Run, which is tried again at its next time. It may be nil
	// only if Run never fails.
	Logger  *slog.Logger
	Warning string
}

// Repeat runs the task until ctx ends.
func (t Task) Repeat(ctx context.Context) {
	for pause := cmp.Or(t.First, t.Schedule()); ; pause = t.Schedule() {
		select {
		case <-time.After(pause):
		case <-t.Wake:
		case <-ctx.Done():
			return
		}
		if err := t.Run(ctx); err != nil && ctx.Err() == nil {
			t.Logger.Warn(t.Warning, "error", err)
		}
	}
}
