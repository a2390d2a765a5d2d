package runner

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
)

// errHoldChanged ends an attempt because a mirror has begun or ceased to hold the application.
var errHoldChanged = errors.New("the role of the application's source has changed")

var errCopyGone = errors.New("a mirror created it for a stream that has been deleted; delete it, or start it to read a new stream with that name")

// inputStream returns the stream that an application reads directly, or nil.
func (r *Runner) inputStream(a *app.Application) *metadata.Stream {
	if a.Input != nil && a.Input.Source.Kind == app.Stream {
		if s, ok := r.broker.Cluster().Metadata().Stream(a.Input.Source.FullName(r.cfg.Source.Home)); ok {
			return s
		}
	}
	return nil
}

// hold returns why a mirror keeps an application that reads s, which may be nil, from running, or "".
func (r *Runner) hold(a *app.Application, s *metadata.Stream) string {
	if s == nil {
		return ""
	}
	return mirrored.Hold(r.broker, s.ID, a.Mirror.Copy == s.ID)
}

// awaitHoldChange returns when the application's hold differs from reason, or ctx has ended.
func (r *Runner) awaitHoldChange(ctx context.Context, a *app.Application, reason string) {
	for s := r.inputStream(a); r.hold(a, s) == reason && ctx.Err() == nil; s = r.inputStream(a) {
		if s == nil {
			retry.Sleep(ctx, 5*time.Second)
			continue
		}
		select {
		case <-s.Superseded():
		case <-ctx.Done():
		}
	}
}

// runUnlessHeld runs a session while no mirror holds the application, or else waits for the end of the hold.
//
// The stream's role is read after the lease was taken. A promotion takes the lease after it has changed the
// role, so a session either sees the hold or is fenced.
func (r *Runner) runUnlessHeld(ctx context.Context, a *app.Application, lease *checkpoint.Lease) error {
	if err := r.broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	s := r.inputStream(a)
	if a.Mirror.Copy != 0 && (s == nil || s.ID != a.Mirror.Copy) {
		return failure{errCopyGone}
	}
	if reason := r.hold(a, s); reason != "" {
		defer r.showHeld(a, reason)()
		r.awaitHoldChange(ctx, a, reason)
		return errHoldChanged
	}
	if reason := a.RestoreReason(r.cfg.ClusterID()); reason != "" {
		return failure{errors.New(reason)}
	}
	running, stop := context.WithCancel(ctx)
	watched := make(chan struct{})
	defer func() { stop(); <-watched }()
	supervise.Go(ctx, func() {
		defer close(watched)
		defer stop()
		r.awaitHoldChange(running, a, "")
	})
	if err := r.runSession(running, a, lease); err != nil || running.Err() == nil {
		return err
	}
	return errHoldChanged
}

// showHeld makes Activity report a hold until done is called. Unlike showWaiting, it raises no alarm.
func (r *Runner) showHeld(a *app.Application, reason string) (done func()) {
	r.held.Store(a.ID, Activity{Key: a.Key, InputID: a.Input.ID, Problems: []string{reason}})
	return func() { r.held.Delete(a.ID) }
}

// AwaitHold gives the session of a held application time to commit its work and to call its functions.
// Only taking the lease makes sure that it has ended.
func (r *Runner) AwaitHold(ctx context.Context, a *app.Application) {
	ctx, cancel := context.WithTimeout(ctx, 2*stopGrace)
	defer cancel()
	for reason := r.hold(a, r.inputStream(a)); reason != "" && a.Status.Active(); {
		if activity, _ := r.Activity(ctx, a.Summary); slices.Contains(activity.Problems, reason) || !retry.Sleep(ctx, 5*settlePause) {
			return
		}
	}
}

// MoveSetup returns the first entry of a checkpoint's setup for another cluster, in which generation from of
// the application is generation to. relocate adapts the definition.
func MoveSetup(entry []byte, from, to int64, relocate func(*app.Definition)) ([]byte, error) {
	var u setup
	if json.Unmarshal(entry, &u) != nil || u.Definition.Input == nil {
		return nil, checkpoint.ErrUnreadable
	}
	if u.Generation != from {
		to = 0 // the next session must still switch to the current definition
	}
	u.Generation = to
	relocate(&u.Definition)
	return json.Marshal(u)
}
