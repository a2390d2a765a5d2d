package doctor

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
)

// Alarms returns the findings that need action now: all failures, all conditions that nodes report,
// and clocks that drift. The doctor's other warnings are advice.
func (s *Survey) Alarms() []Finding {
	alarms := []Finding{}
	for _, f := range s.findings() {
		if f.Result == Fail || f.Kind != "" || f.Result == Warn && f.Check == "clocks" {
			alarms = append(alarms, f)
		}
	}
	return append(alarms, s.unknownHealth()...)
}

// AlarmLines returns each alarm with its remedy: all of them, and those about the cluster itself.
func (s *Survey) AlarmLines() (all, ofCluster []string) {
	ofCluster = []string{}
	for _, f := range s.Alarms() {
		line := f.Seen + "; " + f.Do
		all = append(all, line)
		if !health.Kind(f.Kind).Class().Tenant {
			ofCluster = append(ofCluster, line)
		}
	}
	return all, ofCluster
}

// unknownHealth keeps a failed diagnosis from looking like a healthy cluster.
func (s *Survey) unknownHealth() (all []Finding) {
	// The first release cannot diagnose itself or other nodes, which is no reason to stop its upgrade.
	if slices.ContainsFunc(s.Status.Nodes, func(n client.NodeStatus) bool { return n.Reached && n.Supports < metadata.VersionJournal }) {
		return nil
	}
	for _, n := range s.undiagnosed() {
		seen := "node " + n.ID + " did not report its health"
		if s.diagnosisErr != nil {
			seen += ": " + s.diagnosisErr.Error()
		}
		all = append(all, Finding{Check: "nodes", Result: Warn, Seen: seen, Do: "repeat the command, and check the node's log", Node: n.ID})
	}
	return all
}

// State reports whether every shard accepts records, and returns a phrase that says so or why not.
func (s *Survey) State() (text string, accepting bool) {
	switch {
	case s.Status.Stale:
		return "STALE: the metadata group has no leader; start a majority of the nodes. This is the view of node " + s.Status.ToldBy + " only", false
	case !s.Status.Formed:
		return "bootstrapping: waiting for " + cli.Plural(s.Status.Expected, "node"), false
	}
	full, capped := map[string]bool{}, false
	for _, f := range s.findings() {
		if f.Kind == string(health.DiskFull) {
			full[f.Node] = true
		}
		capped = capped || f.Kind == string(health.StorageCap)
	}
	if rejecting := s.rejecting(full); rejecting != "" {
		return rejecting, false
	}
	if capped {
		return "accepting records within the storage caps", true
	}
	return "accepting records", true
}

// rejecting says which shards reject records and why, or returns "". full has the nodes with full disks.
func (s *Survey) rejecting(full map[string]bool) string {
	const all = "REJECTING records: "
	if s.Diagnosis.GetStandalone() {
		switch {
		case len(full) > 0:
			return all + "the disk is full"
		case slices.ContainsFunc(s.Status.Nodes, func(n client.NodeStatus) bool { return n.NotReady != "" }):
			return all + "the node is not ready"
		}
	}
	var shards, blocked int
	var reason string
	usable := false // some group would take records
	for i := range s.Status.Groups {
		g := &s.Status.Groups[i]
		if g.ID == 0 {
			continue
		}
		shards += g.Shards
		if why := s.obstacle(g, full); why == "" {
			usable = true
		} else if g.Shards > 0 || reason == "" {
			blocked, reason = blocked+g.Shards, why
		}
	}
	switch {
	case reason == "" || blocked == 0 && usable:
		return ""
	case blocked < shards:
		return fmt.Sprintf("REJECTING records for %d of %d shards: %s", blocked, shards, reason)
	}
	return all + reason
}

// obstacle returns why a group rejects records, or "".
func (s *Survey) obstacle(g *client.GroupStatus, full map[string]bool) string {
	if g.Leader == "" {
		return fmt.Sprintf("group %d has no leader", g.ID)
	}
	voters, fullVoters, lostVoters := 0, 0, 0
	for _, m := range g.Members {
		if m.Voter {
			voters++
		}
		if m.Voter && full[m.Node] {
			fullVoters++
		} else if m.Voter && slices.ContainsFunc(s.Status.Nodes, func(n client.NodeStatus) bool { return n.ID == m.Node && !n.Reached }) {
			lostVoters++
		}
	}
	if full[g.Leader] || fullVoters > 0 && !health.QuorumHasSpace(voters, fullVoters+lostVoters) {
		return "the disk is full on " + cli.Plural(len(full), "node")
	}
	return ""
}
