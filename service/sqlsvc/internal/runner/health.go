package runner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

// Conditions reports the applications that have stopped by themselves, and those on this node that
// wait for memory or a restart, or cannot read or write.
func (r *Runner) Conditions() (all []health.Condition) {
	stalled := func(k app.Key, problem, remedy string) {
		name := r.fullName(k)
		all = append(all, health.Condition{Kind: health.ApplicationStalled, Subject: name, Message: "SQL application " + name + " " + problem, Remedy: remedy})
	}
	for _, a := range r.applications() {
		switch {
		case a.Mirror.Copy != 0 && mirrored.StateOf(r.broker, a.Mirror.Copy) == mirror.Copying: // the source reports it
		case a.StoppedByRestore():
			all = append(all, a.AsPaused().Condition())
		case a.Status == app.Ready && a.StopReason != "":
			stalled(a.Key, "has stopped: "+a.StopReason, fmt.Sprintf(`remove the cause, then run "runnel app start %s"`, r.fullName(a.Key)))
		}
	}
	r.mu.Lock()
	waiting := slices.Collect(maps.Values(r.waiting))
	r.mu.Unlock()
	for _, a := range append(waiting, r.Local()...) {
		if len(a.Problems) > 0 {
			stalled(a.Key, "is blocked: "+strings.Join(a.Problems, "; "), "remove the cause; the application then resumes automatically")
		}
	}
	return all
}
