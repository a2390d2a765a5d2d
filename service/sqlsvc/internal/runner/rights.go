package runner

import (
	"context"

	"github.com/runnel-io/runnel/service/internal/rolebind"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// authorize returns an error unless the application's roles have the rights now.
func (s *session) authorize(rights ...rolebind.Right) error {
	if s.runner.cfg.Authorize == nil {
		return nil
	}
	return s.runner.cfg.Authorize(s.app, rights)
}

// awaitRight waits until the application may write to an output. It must precede the commit, because
// committed records are delivered to streams without a further check.
func (s *session) awaitRight(o app.Output) error {
	if len(s.app.Roles) == 0 {
		return nil
	}
	for pause := backoff(0); ; {
		err := s.authorize(s.app.SendRight(o.Destination))
		if s.meter.report("access to output "+o.ID, err); err == nil {
			return nil
		}
		if !pause.wait(s.ctx) {
			return context.Cause(s.ctx)
		}
	}
}
