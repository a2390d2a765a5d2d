package status

import (
	"cmp"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
)

// stalledAfter is how long a mirror must keep failing to raise an alarm.
const stalledAfter = time.Minute

func (b *Board) conditions() (all []health.Condition) {
	for _, m := range b.store.Cached() {
		for _, st := range m.Streams {
			if st.Stop != nil && !st.Retired() && !m.Phase.Committed() {
				all = append(all, health.Condition{
					Kind: health.MirrorStalled, Subject: m.Name + "/" + st.Name, Remedy: st.Stop.Remedy(),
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

func gapCondition(m *definition.Mirror, g definition.Gap) health.Condition {
	at := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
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
