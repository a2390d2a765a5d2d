package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
)

// maxStartPanics is the number of panics in a row that fail a start or an update. Its owner must get
// an answer, and cannot change the code meanwhile. A running application is restarted without a limit.
const maxStartPanics = 3

// panicked is the error of a session that a bug has ended. It does not wrap its cause, which may be
// a failure.
type panicked struct {
	cause    error
	starting bool     // a start or an update is still incomplete
	activity Activity // when it ended
}

func (p *panicked) Error() string { return p.cause.Error() }

// markPanic returns a *panicked if err comes from a panic, and otherwise err.
func (s *session) markPanic(err error) error {
	if p, ok := errors.AsType[*engine.PanicError](err); ok {
		s.log.Error("a SQL application panicked", "panic", p, "stack", string(p.Stack))
		supervise.Report(s.ctx, p)
	} else if !supervise.IsPanic(err) {
		return err
	}
	return &panicked{cause: err, starting: s.app.Status != app.Running && !s.started.Load(), activity: s.meter.snapshot()}
}

// awaitRestart reports an application as blocked during the pause after its nth panic in a row.
func (r *Runner) awaitRestart(ctx context.Context, id string, p *panicked, n int) {
	defer r.showWaiting(id, p.activity, fmt.Sprintf("it will restart from its checkpoint after a failure: %v", p))()
	retry.Sleep(ctx, retry.Backoff(time.Second, time.Minute, n))
}
