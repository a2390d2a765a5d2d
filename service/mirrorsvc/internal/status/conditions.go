package status

import (
	"cmp"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
)

// stalledAfter is how long a mirror must keep failing to raise an alarm.
const stalledAfter = time.Minute

func (b *Board) conditions() (all []health.Condition) {
	for _, m := range b.store.Cached() {
		for _, st := range m.Streams {
			gone := st.Retired() || st.Stopped(definition.Dropped) && b.store.Copy(m, st.Name) == nil
			if st.Stop != nil && !gone && !m.PhaseOf(&st).Committed() {
				all = append(all, health.Condition{
					Kind: health.MirrorStalled, Subject: m.Name + "/" + st.Name, Remedy: m.Remedy(&st),
					Message: fmt.Sprintf("mirror %s has stopped copying stream %s: %s", m.Name, st.Name, st.Stop.Message),
				})
			}
		}
		for _, g := range m.Gaps {
			if !g.Acknowledged {
				all = append(all, gapCondition(m, g))
			}
		}
	}
	for _, w := range b.store.CachedWatches() {
		for _, st := range w.Streams {
			if st.AlarmMs != 0 && b.env.Broker.Cluster().Supervisor().Service(supervise.Mirrors).Enabled() { // or the cache is stale
				problem, remedy := bothWritable(w, &st)
				all = append(all, health.Condition{
					Kind: health.MirrorBothWritable, Subject: w.Mirror.Name + "/" + b.store.LocalName(&w.Mirror, st.Name), Remedy: remedy,
					Message: fmt.Sprintf("stream %s, promoted by mirror %s: %s", st.Name, w.Mirror.Name, problem),
				})
			}
		}
	}
	for _, o := range b.observations() {
		if name := o.mirror.GetName(); o.problem != "" && time.Since(o.since) >= stalledAfter {
			all = append(all, health.Condition{
				Kind: health.MirrorStalled, Subject: name, Message: fmt.Sprintf("mirror %s keeps failing: %s", name, o.problem),
				Remedy: fmt.Sprintf(`see "runnel mirror status %s"; the mirror continues by itself once the cause is gone`, name),
			})
		}
	}
	return all
}

func bothWritable(w *definition.Watch, st *definition.Watched) (problem, remedy string) {
	unwatch := fmt.Sprintf(`"runnel mirror unwatch %s --stream %s"`, w.Mirror.Name, st.Name)
	if w.Mirror.Runnel == nil {
		return fmt.Sprintf("both sides take puts: %s has received records since %s that were not copied", w.Mirror.Spec.From, at(st.FromMs)),
			"stop the producers that still write to the source, put its records into this stream, and run " + unwatch
	}
	return fmt.Sprintf("both sides take puts: the stream has also been writable at %s, at least since %s", w.Mirror.Spec.From, at(st.AlarmMs)),
		`keep clients away from the former source and run "runnel mirror reverse" there; if both are meant to be used, run ` + unwatch
}

func at(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

func gapCondition(m *definition.Mirror, g definition.Gap) health.Condition {
	span, verb := "before "+at(g.Before.ArrivedMs), "may have expired"
	if g.After.ArrivedMs != 0 {
		span = "between " + at(g.After.ArrivedMs) + " and " + at(g.Before.ArrivedMs)
	}
	if g.Certain {
		verb = "expired"
	}
	return health.Condition{
		Kind: health.MirrorGap, Subject: fmt.Sprintf("%s/%s/%s/%d", m.Name, g.Stream, g.Shard, g.After.ArrivedMs),
		Message: fmt.Sprintf("records that arrived %s in %s of stream %s %s before mirror %s copied them", span, cmp.Or(g.Shard, "several shards"), g.Stream, verb, m.Name),
		Remedy:  fmt.Sprintf(`"runnel mirror status %s" shows the sequence numbers; raise the source's retention, then run "runnel mirror accept-gaps %[1]s"`, m.Name),
	}
}
