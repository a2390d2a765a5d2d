package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

// These errors end an update without a change.
var (
	errNotPaused = errors.New("no restore has paused the application")
	errDryRun    = errors.New("the application would be resumed")
)

// ResumeRestored is a health.Resumer. It checks no rights: a user who had them started the run that it continues.
func (m *Manager) ResumeRestored(ctx context.Context, dryRun bool) (all []health.Paused, _ error) {
	summaries, err := m.Apps.All(ctx)
	if err != nil {
		return nil, err
	}
	for _, s := range summaries {
		_, err := m.Apps.Update(ctx, s.Key, func(a *app.Application) error { return m.resume(a, dryRun) })
		if errors.Is(err, errNotPaused) || stream.CodeOf(err) == stream.CodeNotFound {
			continue
		}
		p := s.AsPaused()
		if err != nil && !errors.Is(err, errDryRun) {
			p.Obstacle = err.Error()
		}
		all = append(all, p)
	}
	return all, nil
}

func (m *Manager) resume(a *app.Application, dryRun bool) error {
	if !a.PausedByRestore(m.ClusterID()) {
		return errNotPaused
	}
	for _, f := range a.Functions() {
		if m.checkFunction(a.Realm, f) != nil { // its own message does not expect lost environment variables
			return fmt.Errorf("this node cannot run function %s; set its environment variables again, and use the original's function flags", f.Function().Name)
		}
	}
	if err := m.checkRunnable(a.Realm, &a.Definition); err != nil {
		return err
	}
	if dryRun {
		return errDryRun
	}
	// This continues the same run, as an update does. A new start from LastStoppedPoint would skip
	// records if the run has no checkpoint yet.
	a.Run.Cluster, a.StopReason = m.ClusterID(), ""
	request(a, app.Updating)
	return nil
}
