package main

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/results"
)

func TestReport(t *testing.T) {
	var r results.Report
	r.AtLeast("a", "rate", 1000, 1_234_567, perSecond)
	r.Below("a", "delay", 0.001, 0.001, seconds)
	r.AtMost("a", "bytes", 2.8, 2.8, ratio)
	r.Note("a", "note", "7")
	if r.Missed() != 1 {
		t.Errorf("%d goals were missed, want the delay only", r.Missed())
	}
	var b strings.Builder
	if err := r.Markdown(&b, machine{}); err != nil {
		t.Fatal(err)
	}
	if err := r.Text(&b); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{
		"| a | rate | 1,234,567/s |",
		"| a | delay | 1.00 ms |",
		"| a | bytes | 2.80 |",
		"| a | note | 7 |",
		"rate         ≥ 1,000/s  1,234,567/s  yes",
		"delay        < 1.00 ms  1.00 ms      no",
		"bytes        ≤ 2.80     2.80         yes",
	} {
		if !strings.Contains(b.String(), row) {
			t.Errorf("no row %q in\n%s", row, b.String())
		}
	}
}

func TestDelays(t *testing.T) {
	var d results.Delays
	for _, ms := range []int{5, 1, 4, 2, 3} {
		d.Add(time.Duration(ms) * time.Millisecond)
	}
	for q, want := range map[float64]int{0: 1, 0.2: 1, 0.5: 3, 0.99: 5, 1: 5} {
		if got := d.At(q); got != time.Duration(want)*time.Millisecond {
			t.Errorf("at %v: %v, want %d ms", q, got, want)
		}
	}
	if got := new(results.Delays).At(0.5); got < time.Hour {
		t.Errorf("no event was awaited for %v: that would meet any goal", got)
	}
}

// What was read must be what was put: numbers, sizes and keys.
func TestSourceAndSame(t *testing.T) {
	src := newSource(3, recordBytes)
	records, put := src.fill(40)
	var read written
	keys := map[string]bool{}
	for _, r := range records {
		read.records++
		read.bytes += int64(r.Size())
		read.sum += number(r.Data)
		keys[r.PartitionKey] = true
	}
	if err := same(put, read); err != nil || len(keys) != 3 || read.sum != 40+41+42 {
		t.Errorf("%v; %d keys, sum %d", err, len(keys), read.sum)
	}
	first := string(records[0].Data)
	if again, _ := src.fill(40); string(again[0].Data) == first {
		t.Error("payloads are repeated")
	}
	read.sum++
	if same(put, read) == nil {
		t.Error("another record was not noticed")
	}
}

func TestChoose(t *testing.T) {
	if all, err := choose(""); err != nil || len(all) != len(scenarios) {
		t.Errorf("nothing chosen: %d, %v", len(all), err)
	}
	some, err := choose("tail,batch")
	if err != nil || len(some) != 2 || some[0].name != "batch" {
		t.Errorf("got %v, %v; want batch before tail", some, err)
	}
	if _, err := choose("batch,fast"); err == nil || !strings.Contains(err.Error(), `"fast"`) {
		t.Errorf("got %v", err)
	}
}

// What grows is a table, and a plot whose axes Mermaid understands.
func TestGrowth(t *testing.T) {
	g := &results.Growth{Scenario: "sizes", What: "data", Columns: []results.Column{{Name: "CPU s", Text: results.Plain, Plot: true}, {Name: "records/s", Text: grouped}}}
	g.Add("100 B", 0.5, 120_000)
	g.Add("1 MiB", 2100, 99)
	r := results.Report{Growths: []*results.Growth{g}}
	var b strings.Builder
	if err := r.Markdown(&b, machine{}); err != nil {
		t.Fatal(err)
	}
	want := "| data | CPU s | records/s |\n|---|---|---|\n| 100 B | 0.5 | 120,000 |\n| 1 MiB | 2,100 | 99 |\n\n" +
		"```mermaid\nxychart-beta\n    title \"CPU s, by data\"\n    x-axis \"data\" [\"100 B\", \"1 MiB\"]\n    y-axis \"CPU s\" 0 --> 3000\n    line [0.5, 2100]\n```\n"
	if !strings.Contains(b.String(), want) {
		t.Errorf("got:\n%s\nwant:\n%s", b.String(), want)
	}
}
