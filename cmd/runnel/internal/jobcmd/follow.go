package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	pollInterval = 200 * time.Millisecond
	// waitNotice is how long a run may wait for a node before the user is told.
	waitNotice = 5 * time.Second
)

// follower prints the output of a run and its retries. After an interruption, it continues where it was.
type follower struct {
	*session

	run                     jobRun // the current attempt
	outputToken, errorToken string
	stopping                bool // every attempt is to be stopped
	unreadable              bool // the user has been told that Logs rejects the calls
}

// follow returns when the last attempt has ended, with an error unless it succeeded.
func (f *follower) follow(ctx context.Context) error {
	for {
		if err := f.followAttempt(ctx); err != nil {
			return f.abandoned(err)
		}
		if f.run.JobRunState == "SUCCEEDED" {
			fmt.Fprintf(f.Err, "job %s succeeded\n", f.run.JobName)
			return nil
		}
		outcome := cmp.Or(map[string]string{"STOPPED": "was stopped", "TIMEOUT": "timed out"}[f.run.JobRunState], "failed")
		failure := fmt.Errorf("job %s %s", f.run.JobName, strings.TrimSuffix(outcome+": "+f.run.ErrorMessage, ": "))
		first, _, _ := strings.Cut(f.run.ID, "_attempt_")
		next, err := f.getRun(ctx, f.run.JobName, fmt.Sprintf("%s_attempt_%d", first, f.run.Attempt+1))
		if awsjson.Is(err, "EntityNotFound") {
			return failure
		} else if err != nil {
			return f.abandoned(err)
		}
		fmt.Fprintf(f.Err, "%v\nstarting retry %d\n", failure, next.Attempt)
		f.run, f.outputToken, f.errorToken = next, "", ""
	}
}

// abandoned gives an error its own exit code, so that callers do not mistake it for a failed run.
func (f *follower) abandoned(err error) error {
	return &cli.Failure{
		Code: cli.ExitUnavailable, Err: fmt.Errorf("cannot follow the run: %v", err),
		Hint: fmt.Sprintf(`It may still be active; see "runnel job list %s".`, f.run.JobName),
	}
}

func (f *follower) followAttempt(ctx context.Context) error {
	for began, told := time.Now(), false; ; {
		// The state is read first, because the output is complete once the state is final.
		run, err := f.getRun(ctx, f.run.JobName, f.run.ID)
		if err == nil && f.stopping && run.active() && run.JobRunState != "STOPPING" {
			err = f.stop(ctx, &run)
		}
		if err != nil {
			return err
		}
		f.run = run
		if err := f.tryOutput(ctx); err != nil || !run.active() {
			return err
		}
		if (run.JobRunState == "WAITING" || run.JobRunState == "STARTING") && !told && time.Since(began) > waitNotice {
			told = true
			fmt.Fprintln(f.Err, "the run has not begun yet.", run.StateDetail)
		}
		if err := retry.Wait(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// tryOutput is like printOutput, but a missing right or service does not keep the user from learning the result.
func (f *follower) tryOutput(ctx context.Context) error {
	if f.unreadable {
		return nil
	}
	err := f.printOutput(ctx)
	if f.unreadable = awsjson.Rejected(err); f.unreadable {
		_, err = fmt.Fprintln(f.Err, "warning: cannot show the run's output:", err)
	}
	return err
}

// printOutput prints what the attempt has written since the last call.
func (f *follower) printOutput(ctx context.Context) error {
	if err := f.printLog(ctx, f.Out, "/output", &f.outputToken); err != nil {
		return err
	}
	return f.printLog(ctx, f.Err, "/error", &f.errorToken)
}

func (f *follower) printLog(ctx context.Context, w io.Writer, suffix string, token *string) error {
	input := object{"logGroupName": f.run.LogGroupName + suffix, "logStreamName": f.run.ID, "startFromHead": true}
	for {
		if *token != "" {
			input["nextToken"] = *token
		}
		var page struct {
			Events           []struct{ Message string }
			NextForwardToken string
		}
		err := f.Call(ctx, awsjson.Logs, "GetLogEvents", input, &page)
		if awsjson.Is(err, "ResourceNotFound") { // the first line creates the log stream
			return nil
		} else if err != nil || page.NextForwardToken == *token {
			return err
		}
		*token = page.NextForwardToken
		for _, event := range page.Events {
			if _, err := fmt.Fprintln(w, strings.TrimSuffix(event.Message, "\n")); err != nil {
				return err
			}
		}
	}
}
