package top

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Lines draws a view in so many columns and lines; 0 is as many as it takes. Of nodes and
// streams there are fewer then, of shards as many as fit.
func (v *View) Lines(width, height int) []string {
	out := []string{v.title()}
	nodes, streams, shards := v.nodeLines(), v.streamLines(), v.shardLines()
	if height > 0 {
		left := max(0, height-len(out))
		nodes = cut(nodes, left/3, "nodes")
		streams = cut(streams, (left-len(nodes))/2, "streams")
		shards = cut(shards, left-len(nodes)-len(streams), "shards")
	}
	out = append(append(append(out, nodes...), streams...), shards...)
	for i, l := range out {
		out[i] = clip(strings.TrimRight(l, " "), width)
	}
	return out
}

// clip shortens a line to width characters; 0 is no limit.
func clip(line string, width int) string {
	if r := []rune(line); width > 0 && len(r) > width {
		return string(r[:width])
	}
	return line
}

// headLines are the blank line and the names of columns above a table.
const headLines = 2

// cut keeps the first lines of a table and tells how many more there are.
func cut(table []string, most int, what string) []string {
	switch {
	case len(table) <= most:
		return table
	case most <= headLines+1:
		return nil
	}
	hidden := len(table) - most + 1
	return append(slices.Clone(table[:most-1]), fmt.Sprintf("  and %d more %s", hidden, what))
}

func (v *View) title() string {
	var all Traffic
	answer := 0
	for i := range v.Nodes {
		all.add(v.Nodes[i].Traffic)
		if v.Nodes[i].Fault == "" {
			answer++
		}
	}
	who := "standalone node"
	if v.Cluster != "" {
		who = fmt.Sprintf("cluster %s, %d of %d nodes up", short(v.Cluster), answer, len(v.Nodes))
	}
	return fmt.Sprintf("%s   put %s/s, %s MiB/s   read %s/s   throttled %s/s", who, rate(all.InRecords), mib(all.InBytes), rate(all.OutRecords), rate(all.Throttled))
}

func (v *View) nodeLines() []string {
	out := []string{"", fmt.Sprintf("%-8s %-9s %7s %9s %8s %9s %9s %8s %10s", "NODE", "STATE", "LEADS", "PUT/S", "MIB/S", "READ/S", "THROTTLED", "SYNC MS", "SPARE GIB")}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Fault != "" {
			out = append(out, fmt.Sprintf("%-8s %-9s %s", short(n.ID), n.State, n.Fault))
			continue
		}
		note := ""
		if n.Damaged > 0 {
			note = fmt.Sprintf("  %d replicas QUARANTINED", n.Damaged)
		}
		out = append(out, fmt.Sprintf("%-8s %-9s %7d %s %8.1f %10.1f%s", short(n.ID), n.State, n.Shards, n.columns(), n.SyncMs, float64(n.Spare)/(1<<30), note))
	}
	return out
}

func (v *View) streamLines() []string {
	wide := len("STREAM")
	for i := range v.Streams {
		wide = max(wide, len(v.Streams[i].Name))
	}
	out := []string{"", fmt.Sprintf("%-*s %7s %9s %8s %9s %9s  %s", wide, "STREAM", "SHARDS", "PUT/S", "MIB/S", "READ/S", "THROTTLED", "LAG")}
	for i := range v.Streams {
		s := &v.Streams[i]
		out = append(out, fmt.Sprintf("%-*s %7d %s  %s", wide, s.Name, s.Count, s.columns(), s.Lag))
	}
	return out
}

func (v *View) shardLines() []string {
	wide := len("SHARD OF")
	for i := range v.Shards {
		wide = max(wide, len(v.Shards[i].Stream))
	}
	out := []string{"", fmt.Sprintf("%-*s %7s %-8s %5s %9s %8s %9s %9s  %s", wide, "SHARD OF", "NUMBER", "LEADER", "USED", "PUT/S", "MIB/S", "READ/S", "THROTTLED", "LAG")}
	for i := range v.Shards {
		s := &v.Shards[i]
		leader := cmp.Or(short(s.Leader), "NONE")
		out = append(out, fmt.Sprintf("%-*s %7s %-8s %4.0f%% %s  %s", wide, s.Stream, number(s.ID), leader, 100*s.Used, s.columns(), s.Lag))
	}
	return out
}

func (t *Traffic) columns() string {
	return fmt.Sprintf("%9s %8s %9s %9s", rate(t.InRecords), mib(t.InBytes), rate(t.OutRecords), rate(t.Throttled))
}

// String is for people: 2.5s billing.
func (l Lag) String() string {
	if l.Group == "" {
		return "-"
	}
	return fmt.Sprintf("%.1fs %s", l.Seconds, l.Group)
}

// number is that in the name of a shard.
func number(shard string) string {
	index, err := stream.ParseShardName(shard)
	if err != nil {
		return shard
	}
	return strconv.FormatUint(uint64(index), 10)
}

// short is the beginning of an id.
func short(id string) string { return id[:min(8, len(id))] }

func rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 10 {
		return fmt.Sprintf("%.1f", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

func mib(bytes float64) string { return fmt.Sprintf("%.2f", bytes/(1<<20)) }
