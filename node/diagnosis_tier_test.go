package node_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node/diagnosis"
)

func TestTierFindings(t *testing.T) {
	on := diagnosis.Report{Tier: diagnosis.Tier{Enabled: true}}
	for name, c := range map[string]struct {
		reports    []diagnosis.Report
		want, text string
	}{
		"unused":       {[]diagnosis.Report{{}, {}}, "", ""},
		"healthy":      {[]diagnosis.Report{on, on}, "ok ok", ""},
		"no report":    {[]diagnosis.Report{on, {Err: errors.New("timeout")}}, "ok", ""},
		"flag missing": {[]diagnosis.Report{on, {}}, "ok warn", "upload nothing"},
		"flag removed": {[]diagnosis.Report{{Tier: diagnosis.Tier{Needed: true}}}, "fail", "cannot read"},
		"outage":       {[]diagnosis.Report{{Tier: diagnosis.Tier{Enabled: true, FailingFor: time.Minute, LastError: "denied"}}}, "fail", "1m0s): denied"},
		"damage":       {[]diagnosis.Report{{Tier: diagnosis.Tier{Enabled: true, DamagedReads: 1, LastDamaged: "a/1/2"}}}, "warn", "a/1/2"},
	} {
		s := client.ClusterStatus{Version: 5}
		for range c.reports {
			s.Nodes = append(s.Nodes, client.NodeStatus{Reached: true})
		}
		var results []string
		var seen string
		for _, f := range diagnosis.Cluster(&s, c.reports, time.Time{}) {
			if f.Check == diagnosis.TierCheck {
				results, seen = append(results, string(f.Result)), f.Seen
			}
		}
		if got := strings.Join(results, " "); got != c.want || !strings.Contains(seen, c.text) {
			t.Errorf("%s: got %q, ending with %q", name, got, seen)
		}
	}
}
