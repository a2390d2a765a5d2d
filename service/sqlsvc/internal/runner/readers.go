package runner

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
)

// Started returns the cluster's applications that should be reading. It does not need Run.
func (r *Runner) Started(ctx context.Context) ([]app.Summary, error) {
	if !r.cfg.KV.InUse() {
		return nil, nil
	}
	all, err := r.cfg.Apps.All(ctx)
	return slices.DeleteFunc(all, func(a app.Summary) bool { return !a.Status.Active() }), err
}

// Readers returns the checkpoints of the started applications, except for those that cause the error.
func (r *Runner) Readers(ctx context.Context) (readers []caps.Reader, err error) {
	started, err := r.Started(ctx)
	for _, a := range started {
		if a.Status == app.Starting { // its checkpoint may be that of an earlier run
			continue
		}
		if reader, readErr := r.reader(ctx, a); readErr != nil {
			err = errors.Join(err, readErr)
		} else {
			readers = append(readers, reader)
		}
	}
	return readers, err
}

func (r *Runner) reader(ctx context.Context, a app.Summary) (caps.Reader, error) {
	p, err := checkpoint.ReadProgress(ctx, r.cfg.KV, a.ID)
	reader := caps.Reader{Name: "SQL application " + r.fullName(a.Key), Stream: p.Cursor.Stream, SinceMs: p.Cursor.SinceMs, Next: p.Cursor.Next}
	if err != nil || reader.Stream != 0 {
		return reader, err
	}
	whole, err := r.cfg.Apps.Get(ctx, a.Key) // it has read nothing yet
	if err == nil && whole.Input != nil {
		reader.Stream = r.cfg.Source.StreamOf(whole.Input.Source)
	}
	return reader, err
}
