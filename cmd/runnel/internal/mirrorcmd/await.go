package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	pollInterval = 250 * time.Millisecond
	noteInterval = 10 * time.Second // between lines of progress in a log
)

// await polls a mirror until pending returns an error or nothing to wait for. It outlasts elections and
// restarts of the nodes. hint says what goes on after a timeout or an interrupt.
func (c *command) await(
	ctx context.Context, req *runnelv1.GetMirrorRequest, hint string, pending func(*runnelv1.Mirror) (string, error),
) (*runnelv1.Mirror, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	waitingFor, noted := "waiting for the status", time.Now()
	bar := progress.NewBar(c.Err, -1, waitingFor, false)
	defer bar.Finish()
	defer bar.Spin()()
	for pause := pollInterval; ctx.Err() == nil; pause = min(pause+pause/10, 8*pollInterval) {
		switch resp, err := c.api.GetMirror(ctx, req); {
		case err == nil:
			if waitingFor, err = pending(resp.GetMirror()); waitingFor == "" || err != nil {
				return resp.GetMirror(), err
			}
		case ctx.Err() != nil:
		case stream.CodeOf(err).Retryable():
			waitingFor = err.Error()
		default:
			return nil, err
		}
		bar.Describe(fmt.Sprintf("%.60s", waitingFor)) // a bar that wraps cannot be redrawn
		if !cli.Terminal(c.Err) && time.Since(noted) >= noteInterval {
			fmt.Fprintln(c.Err, termsafe.Line(waitingFor))
			noted = time.Now()
		}
		retry.Sleep(ctx, pause)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil, &cli.Failure{Code: cli.ExitUnavailable, Err: fmt.Errorf("timed out after %s: %s", c.Timeout, termsafe.Line(waitingFor)), Hint: hint}
	}
	return nil, &cli.Failure{Code: cli.ExitInterrupted, Err: context.Cause(ctx), Hint: hint}
}

func wrongState(format string, args ...any) error {
	return &cli.Failure{Code: cli.ExitInUse, Err: errors.New(termsafe.Line(fmt.Sprintf(format, args...)))}
}
