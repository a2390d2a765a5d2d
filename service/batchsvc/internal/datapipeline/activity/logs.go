package activity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/lake"
)

const (
	maxOutputBytes = 4 << 20
	logTimeout     = 10 * time.Second
)

// capture keeps the beginning of what is written to it.
type capture struct {
	text      []byte
	truncated bool
}

func (c *capture) Write(p []byte) (int, error) {
	n := min(len(p), maxOutputBytes-len(c.text))
	c.text, c.truncated = append(c.text, p[:n]...), c.truncated || n < len(p)
	return len(p), nil
}

func (c *capture) writeTo(w io.Writer) error {
	_, err := w.Write(c.text)
	if err == nil && c.truncated {
		_, err = fmt.Fprintf(w, "\n[output beyond %d MiB was dropped]\n", maxOutputBytes>>20)
	}
	return err
}

func (a *attempt) logf(format string, args ...any) {
	fmt.Fprintln(&a.log, a.env.Now().UTC().Format(time.RFC3339), fmt.Sprintf(format, args...))
}

// AttemptID returns the ID of an instance's attempt, counted from 1.
func AttemptID(instance string, n int) string { return fmt.Sprintf("%s_Attempt=%d", instance, n) }

// logged calls work, and then writes the attempt's logs under pipelineLogUri.
func (a *attempt) logged(ctx context.Context, r *runs.Run, work func() error) error {
	id := AttemptID(a.Instance, a.EarlierAttempts+len(r.Attempts))
	folder := a.Logs.Join(r.Name).Join(url.PathEscape(a.Component)).Join(url.PathEscape(a.Instance)).Join(url.PathEscape(id))
	if folder.Bucket != "" {
		if err := a.objects.Check(ctx, lake.ActionPut, folder.Join("Activity.log.gz")); err != nil {
			return fmt.Errorf("pipelineLogUri: %w", err)
		}
	}
	a.logf("%s %s started", a.Type, id)
	err := work()
	if err != nil {
		err = cmp.Or(context.Cause(ctx), errors.New(definition.Message(err)))
		a.logf("failed: %v", err)
	} else {
		a.logf("finished")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), logTimeout) // an attempt that timed out has logs too
	defer cancel()
	for name, c := range map[string]*capture{"Activity.log.gz": &a.log, "StdOutput.gz": &a.stdout, "StdError.gz": &a.stderr} {
		if folder.Bucket == "" || len(c.text) == 0 {
			continue
		}
		// Failing the attempt now would repeat work that is done.
		if err := a.put(ctx, folder.Join(name), true, c.writeTo); err != nil {
			a.env.Logger.Warn("cannot write the log of a pipeline activity", "pipeline", r.Name, "error", err)
		}
	}
	return err
}
