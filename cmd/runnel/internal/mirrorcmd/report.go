package mirrorcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func printStatus(w io.Writer, m *runnelv1.Mirror) error {
	mirrored, notMirrored := itemSections(m)
	return printSections(w, summarySection(m), streamSection(m), shardSection(m), problemSection(m), noteSection(m), gapSection(m),
		leaseSection(m.GetLeaseTables()), mirrored, notMirrored)
}

func printPromotion(w io.Writer, m *runnelv1.Mirror) error {
	head, last := newSection(), newSection("STREAM", "SHARD", "LAST COPIED")
	if m.GetState() == promoted {
		head.add(fmt.Sprintf("mirror %s is promoted after %s; its copies are writable", m.GetName(), cli.Plural(m.GetProgress().GetCopiedRecords(), "record")))
	}
	for _, s := range m.GetStreams() {
		if m.GetState() != promoted {
			head.add(fmt.Sprintf("stream %s is promoted after %s; it is writable", s.GetName(), cli.Plural(s.GetProgress().GetCopiedRecords(), "record")))
		}
		for _, shard := range s.GetShards() {
			if cmp.Or(s.GetPromotion(), m.GetPromotion()).GetForced() {
				last.add(s.GetLocalName(), shard.GetShardId(), placeText(shard.GetLastCopied()))
			}
		}
	}
	if len(last.rows) > 0 {
		head.add("Any records after these, or in later shards, are only at the source:")
	}
	_, notMirrored := itemSections(m)
	return printSections(w, head, last, problemSection(m), noteSection(m), gapSection(m), notMirrored)
}

func listSection(mirrors []*runnelv1.Mirror) *section {
	table := newSection("NAME", "STATE", "FROM", "STREAMS", "COPIED", "PROGRESS", "LAG", "RECORDS BEHIND", "PROBLEM")
	for _, m := range mirrors {
		table.add(slices.Concat(
			[]string{m.GetName(), stateText(m.GetState()), m.GetSpec().GetFrom(), cli.Number(int(m.GetStreamCount()))},
			progressCells(m.GetState(), m.GetProgress()), []string{cli.Dash(cmp.Or(m.GetProblem(), gapAlarm(m)))},
		)...)
	}
	return table
}

func gapAlarm(m *runnelv1.Mirror) string {
	if m.GetUnacknowledgedGaps() == 0 {
		return ""
	}
	return cli.Plural(int(m.GetUnacknowledgedGaps()), "range") + " expired at the source before being copied"
}

func summarySection(m *runnelv1.Mirror) *section {
	s, spec, state := newSection(), m.GetSpec(), stateText(m.GetState())
	switch {
	case m.GetPausedByRestore():
		state += " by a restore"
	case m.GetPromotion().GetForced():
		state += " by force"
	}
	protocol := fmt.Sprintf("Kinesis API, read share %g", spec.GetReadShare())
	switch {
	case m.GetStandby():
		protocol = "Runnel, over gRPC"
	case spec.GetFanOut():
		protocol = "Kinesis API, enhanced fan-out"
	}
	s.add("mirror", m.GetName())
	s.add("state", state)
	s.add("from", fmt.Sprintf("%s in %s (%s)", spec.GetFrom(), spec.GetSourceRegion(), protocol))
	s.add("into", fmt.Sprintf("%s, account %s", spec.GetRegion(), spec.GetAccount()))
	s.add("streams", strings.Join(spec.GetStreams(), ", "))
	s.addIfSet("secret", spec.GetSecret())
	s.addIfSet("TLS secret", spec.GetTlsSecret())
	s.addIfSet("key", spec.GetKeyId())
	if spec.GetAllowClearText() && spec.GetKeyId() == "" {
		s.add("key", "none: encrypted streams are copied in clear text")
	}
	s.addIfSet("promoting", strings.Join(m.GetPromotion().GetStreams(), ", "))
	s.addIfSet("promotion", m.GetPromotion().GetWaitingFor())
	s.addIfSet("promoted", timeText(m.GetPromotion().GetFinishedMs()))
	s.addIfSet("alarm", gapAlarm(m))
	for _, warning := range m.GetWarnings() {
		s.add("warning", warning)
	}
	return s
}

func streamSection(m *runnelv1.Mirror) *section {
	table := newSection("STREAM", "STATE", "COPIED", "PROGRESS", "LAG", "RECORDS BEHIND")
	for _, s := range m.GetStreams() {
		table.add(append([]string{s.GetName(), stateText(s.GetState())}, progressCells(s.GetState(), s.GetProgress())...)...)
	}
	return table
}

func shardSection(m *runnelv1.Mirror) *section {
	table := newSection("STREAM", "SHARD", "COPIED", "PROGRESS", "LAG", "RECORDS BEHIND", "NODE", "LAST COPIED")
	for _, s := range m.GetStreams() {
		for _, shard := range s.GetShards() {
			id := shard.GetShardId()
			if shard.GetClosed() {
				id += " (closed)"
			}
			table.add(slices.Concat([]string{s.GetName(), id}, progressCells(s.GetState(), shard.GetProgress()),
				[]string{cli.Dash(shard.GetNode()), placeText(shard.GetLastCopied())})...)
		}
	}
	return table
}

// problemSection lists each problem once, although a stream repeats one of its shards' problems, and the
// mirror one of its streams'.
func problemSection(m *runnelv1.Mirror) *section {
	table := newSection("WHERE", "PROBLEM")
	add := func(where, problem string, below []string) {
		if !slices.ContainsFunc(below, func(p string) bool { return p != "" && strings.HasSuffix(problem, p) }) {
			table.addIfSet(where, problem)
		}
	}
	var ofStreams []string
	for _, s := range m.GetStreams() {
		var ofShards []string
		for _, shard := range s.GetShards() {
			table.addIfSet(s.GetName()+" "+shard.GetShardId(), shard.GetProblem())
			ofShards = append(ofShards, shard.GetProblem())
		}
		add(s.GetName(), s.GetProblem(), ofShards)
		ofStreams = append(ofStreams, s.GetProblem())
	}
	add("mirror", m.GetProblem(), ofStreams)
	return table
}

func noteSection(m *runnelv1.Mirror) *section {
	table := newSection("STREAM", "NOTE")
	for _, s := range m.GetStreams() {
		table.addIfSet(s.GetName(), s.GetNote())
	}
	return table
}

func gapSection(m *runnelv1.Mirror) *section {
	table := newSection("STREAM", "SHARD", "GAP", "AFTER", "BEFORE")
	for _, s := range m.GetStreams() {
		for _, g := range s.GetGaps() {
			kind := "records may have expired"
			if g.GetCertain() {
				kind = "records expired"
			}
			if g.GetAcknowledged() {
				kind += " (accepted)"
			}
			table.add(s.GetName(), g.GetShardId(), kind, placeText(g.GetAfter()), placeText(g.GetBefore()))
		}
	}
	return table
}

func leaseSection(tables []*runnelv1.MirrorLeaseTable) *section {
	s := newSection("LEASE TABLE", "LEASES", "HELD BACK", "COPIED", "PROBLEM")
	for _, t := range tables {
		s.add(t.GetName(), fmt.Sprint(t.GetLeases()), fmt.Sprint(t.GetHeldBack()), cmp.Or(timeText(t.GetCopiedMs()), "never"), cli.Dash(t.GetProblem()))
	}
	return s
}

func itemSections(m *runnelv1.Mirror) (mirrored, notMirrored *section) {
	mirrored, notMirrored = newSection("ALSO MIRRORED", "STREAM", "NOTE"), newSection("NOT MIRRORED", "STREAM", "REASON")
	add := func(to *section, stream string, items []*runnelv1.MirrorItem) {
		for _, item := range items {
			to.add(strings.TrimSpace(item.GetKind()+" "+item.GetName()), stream, cli.Dash(item.GetReason()))
		}
	}
	for _, s := range m.GetStreams() {
		add(mirrored, s.GetName(), s.GetMirrored())
		add(notMirrored, s.GetName(), s.GetNotMirrored())
	}
	add(notMirrored, "-", m.GetNotMirrored())
	return mirrored, notMirrored
}
