package diagnosis

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
)

func TestTierFindings(t *testing.T) {
	on := Report{Tier: Tier{Enabled: true}}
	for name, c := range map[string]struct {
		reports    []Report
		want, text string
	}{
		"unused":       {[]Report{{}, {}}, "", ""},
		"healthy":      {[]Report{on, on}, "ok ok", ""},
		"no report":    {[]Report{on, {Err: errors.New("timeout")}}, "ok", ""},
		"flag missing": {[]Report{on, {}}, "ok warn", "upload nothing"},
		"flag removed": {[]Report{{Tier: Tier{Needed: true}}}, "fail", "cannot read"},
		"outage":       {[]Report{{Tier: Tier{Enabled: true, FailingFor: time.Minute, LastError: "denied"}}}, "fail", "1m0s): denied"},
		"damage":       {[]Report{{Tier: Tier{Enabled: true, DamagedReads: 1, LastDamaged: "a/1/2"}}}, "warn", "a/1/2"},
	} {
		s := client.ClusterStatus{Version: 5}
		for range c.reports {
			s.Nodes = append(s.Nodes, client.NodeStatus{Reached: true})
		}
		var results []string
		var seen string
		for _, f := range Cluster(&s, c.reports, time.Time{}) {
			if f.Check == TierCheck {
				results, seen = append(results, string(f.Result)), f.Seen
			}
		}
		if got := strings.Join(results, " "); got != c.want || !strings.Contains(seen, c.text) {
			t.Errorf("%s: got %q, ending with %q", name, got, seen)
		}
	}
}
