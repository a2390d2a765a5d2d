package mapping

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	watchInterval = 5 * time.Second
	// watchIdleFactor keeps the checks to about 2% of the time, however many mappings there are.
	watchIdleFactor  = 50
	maxWatchInterval = time.Minute
	// stalledAfter is how long a record must have waited. A failure that the next attempt cures is no stall.
	stalledAfter = 10 * time.Second
)

// Watcher finds the mappings that do not process their records. It is safe for concurrent use.
type Watcher struct {
	Registry *Registry
	// Chosen selects the mappings that this node checks.
	Chosen func(*Mapping) bool

	stalled atomic.Pointer[map[mappingVersion]health.Condition]
}

// mappingVersion ties a condition to a definition, so that an update dismisses it at once.
type mappingVersion struct {
	uuid    string
	version int
}

// Conditions is a health.Source. It relies on the poller to keep the registry's cache current.
func (w *Watcher) Conditions() (all []health.Condition) {
	for _, m := range w.Registry.rows.Cached().All {
		if m.restored {
			all = append(all, m.asPaused().Condition())
		} else if c, ok := w.lastCondition(m); ok && !m.Deleted {
			all = append(all, c)
		}
	}
	return all
}

func (w *Watcher) lastCondition(m *Mapping) (c health.Condition, ok bool) {
	if stalled := w.stalled.Load(); stalled != nil {
		c, ok = (*stalled)[mappingVersion{m.UUID, m.Version}]
	}
	return c, ok
}

// Run checks the mappings periodically until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	for pause := watchInterval; retry.Sleep(ctx, pause); {
		began, stalled := time.Now(), map[mappingVersion]health.Condition{}
		for _, m := range w.Registry.rows.Cached().All {
			if c, ok := w.check(ctx, m); ok {
				stalled[mappingVersion{m.UUID, m.Version}] = c
			}
		}
		w.stalled.Store(&stalled)
		pause = min(max(watchIdleFactor*time.Since(began), watchInterval), maxWatchInterval)
	}
}

func (w *Watcher) check(ctx context.Context, m *Mapping) (c health.Condition, stalled bool) {
	if m.Deleted || m.restored || w.Registry.Hold(m) != "" || !w.Chosen(m) {
		return c, false
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	r := w.Registry
	p, err := r.Progress(ctx, m)
	if err != nil { // a group without a leader has its own alarm
		return w.lastCondition(m)
	}
	c = health.Condition{
		Kind: health.TriggerStalled, Subject: r.cfg.Env.Home.Full(m.Function.Realm, m.target()) + " on " + m.source(),
		Remedy: r.enableRemedy(m) + ", or delete the trigger",
	}
	name := "trigger " + c.Subject
	problem, failing := strings.CutPrefix(p.LastResult, ResultProblem)
	switch {
	case !m.Enabled:
		c.Message = name + " is disabled, and records wait for it until they expire"
		return c, p.LagRecords > 0
	case r.broker.Incarnation(m.Stream) != m.StreamID:
		c.Message, c.Remedy = name+" has lost its stream, which was deleted", "once the stream exists again, "+c.Remedy
		return c, true
	case problem == gapText:
		c.Message, c.Remedy = name+" fell behind the stream's retention, so records may have expired unprocessed", "to dismiss this, "+r.enableRemedy(m)
		return c, true
	}
	c.Message, c.Remedy = name+" keeps failing: "+strings.TrimSuffix(problem, "."), "remove the cause; the trigger then resumes automatically"
	return c, failing && p.LagRecords > 0 && p.LagMs >= stalledAfter.Milliseconds()
}

// Readers names the consumer groups of all mappings, for the alarm about records that expire unread.
func (r *Registry) Readers(ctx context.Context) (readers []caps.Reader, _ error) {
	if !r.cfg.Env.KV.InUse() {
		return nil, nil
	}
	all, err := r.All(ctx)
	for _, m := range all {
		name := "trigger " + r.cfg.Env.Home.Full(m.Function.Realm, m.target())
		if consumer := m.consumer(); consumer != "" {
			name += " through consumer " + consumer
		}
		readers = append(readers, caps.Reader{Name: name, Stream: m.StreamID, StreamName: m.Stream, Group: m.Group()})
	}
	return readers, err
}

// enableRemedy tells how to enable a mapping, which also binds it to the caller's key and the current stream.
func (r *Registry) enableRemedy(m *Mapping) string {
	f, env := m.Function, r.cfg.Env
	source := m.Stream
	if m.consumer() != "" || f.Account != env.Home.Account { // a plain name would mean the caller's own stream
		source = m.StreamARN
	}
	remedy := fmt.Sprintf(`run "runnel function trigger set %s %s --region %s --enabled on"`, m.target(), source, f.Region)
	if env.Strict {
		remedy += " with a key of account " + f.Account
	}
	return remedy
}
