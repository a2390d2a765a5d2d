//go:build faults

package mirror

import (
	"strings"
	"testing"
)

// TestStreamsLeaveOneByOne promotes, drops and deletes single streams of a mirror between secured sites.
func TestStreamsLeaveOneByOne(t *testing.T) {
	east, west := startSecuredSites(t)
	fromEast, fromWest := west.trust(east), east.trust(west)
	planned, forced := newLedger(t, "planned"), newLedger(t, "forced")
	dropped, deleted, last := newLedger(t, "dropped"), newLedger(t, "deleted"), newLedger(t, "last")
	all := []*ledger{planned, forced, dropped, deleted, last}
	for _, l := range all {
		east.run("stream create " + l.stream + " --shards 2")
		must(t, l.put(east.kinesis(), 20))
	}
	west.run("mirror check --stream * " + fromEast)
	west.run("mirror create from-east --stream * " + fromEast)
	for _, l := range all {
		awaitEqual(t, east.kinesis(), west.kinesis(), l.stream)
	}

	west.run("mirror promote from-east --stream planned")
	rejectsPuts(t, planned, east.site)
	must(t, planned.put(west.kinesis(), 20))
	east.run("mirror reverse from-west --stream planned --yes " + fromWest)
	must(t, planned.check(awaitEqual(t, west.kinesis(), east.kinesis(), "planned")))

	west.run("mirror promote from-east --stream forced --force --yes")
	for _, s := range []*securedSite{east, west} {
		s.awaitAlarm("mirror_both_writable", true)
	}
	east.run("stream delete forced")
	for _, s := range []*securedSite{east, west} {
		s.awaitAlarm("mirror_both_writable", false)
	}
	must(t, forced.put(west.kinesis(), 20))

	west.run("mirror drop from-east --stream dropped --yes")
	west.poll("stream list", "the copy is gone", func(out string) bool {
		return strings.Contains(out, "last") && !strings.Contains(out, "dropped")
	})
	must(t, dropped.put(east.kinesis(), 20))

	// The other streams are still writable only at the source.
	rejectsPuts(t, last, west.site)
	must(t, last.put(east.kinesis(), 20))
	east.run("stream delete deleted")
	west.run("mirror promote from-east")
	rejectsPuts(t, last, east.site)
	for _, l := range []*ledger{planned, forced, deleted, last} {
		must(t, l.put(west.kinesis(), 20))
		must(t, l.check(west.read(l.stream)))
	}
	must(t, dropped.put(east.kinesis(), 20))
	must(t, dropped.check(east.read("dropped")))
}

// trust gives the site's nodes the key of a source, and returns the flags of a mirror of it.
func (s *securedSite) trust(source *securedSite) string {
	s.writeSecret(source.name, map[string]string{"access_key_id": source.key.ID, "secret_access_key": source.key.Secret})
	return "--from grpcs://" + source.Endpoint() + " --secret " + source.name + " --source-region " + source.region
}

// awaitAlarm waits until the status of the cluster has an alarm, or no longer has it.
func (s *securedSite) awaitAlarm(kind string, raised bool) {
	s.t.Helper()
	s.poll("cluster status --output json", "the alarm "+kind+" changes", func(out string) bool {
		return out != "" && strings.Contains(out, kind) == raised
	})
}
