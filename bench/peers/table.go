package main

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// table is text for people, on a terminal or in Markdown.
type table struct {
	title  string
	header []string
	rows   [][]string
}

func (t table) text(w io.Writer) error {
	out := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(out, "%s\n%s\n", t.title, strings.Join(t.header, "\t"))
	for _, row := range t.rows {
		fmt.Fprintln(out, strings.Join(row, "\t"))
	}
	fmt.Fprintln(out)
	return out.Flush()
}

func (t table) markdown(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s:\n\n| %s |\n|%s\n", t.title, strings.Join(t.header, " | "), strings.Repeat("---|", len(t.header)))
	for _, row := range t.rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
	}
	_, err := io.WriteString(w, b.String()+"\n")
	return err
}

// tables returns one table for each load that has samples.
func (r *results) tables() []table {
	var found []table
	for _, l := range tabled {
		if t := r.table(l); len(t.rows) > 0 {
			found = append(found, t)
		}
	}
	return found
}

func (r *results) table(l load) table {
	t := table{title: l.name + ": " + l.what, header: []string{
		"System", "Records/s, median (range)", "MB/s", reference(l) + " / this system", "Latency, p50 / p99", "CPU s per million records, servers / load generator", "Disk bytes per byte put",
	}}
	ours := samplesOf(r.Samples, l.name, reference(l))
	for _, name := range []string{runnelThree, runnelOnce, bareLoop, jetStreams, jetKeeping, kafkas, mock, kinesalite, connect, runnelOne} {
		own := samplesOf(r.Samples, l.name, name)
		if len(own) == 0 {
			continue
		}
		rate := spreadIn(own, func(s sample) float64 { return s.rate() / float64(l.size) })
		row := []string{
			name, fmt.Sprintf("%s (%s to %s)", grouped(rate.median), grouped(rate.least), grouped(rate.most)),
			fmt.Sprintf("%.1f", rate.median*float64(l.size)/1e6), ratiosOf(ours, own, sample.rate).String(), "", "", "",
		}
		if name != bareLoop {
			row[4], row[5], row[6] = waits(own), costs(own), writes(own)
		}
		t.rows = append(t.rows, row)
	}
	return t
}

// reference is what the others are compared with.
func reference(l load) string {
	if l.files {
		return runnelOne
	}
	return runnelThree
}

func (s spread) String() string {
	return fmt.Sprintf("%.2f (%.2f to %.2f)", s.median, s.least, s.most)
}

func waits(samples map[int]sample) string {
	p50 := spreadIn(samples, func(s sample) float64 { return s.P50 }).median
	if p50 == 0 {
		return ""
	}
	p99 := spreadIn(samples, func(s sample) float64 { return s.P99 }).median
	return fmt.Sprintf("%.1f / %.1f ms", p50*1e3, p99*1e3)
}

func costs(samples map[int]sample) string {
	million := func(cpu func(sample) float64) float64 {
		return spreadIn(samples, func(s sample) float64 { return cpu(s) / float64(s.Records) * 1e6 }).median
	}
	return fmt.Sprintf("%.1f / %.1f", million(func(s sample) float64 { return s.CPU }), million(func(s sample) float64 { return s.LoadCPU }))
}

func writes(samples map[int]sample) string {
	return fmt.Sprintf("%.2f", spreadIn(samples, func(s sample) float64 { return float64(s.Written) / float64(s.Bytes) }).median)
}

// grouped prints a whole number with commas.
func grouped(v float64) string {
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
