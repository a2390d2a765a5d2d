package main

import (
	"strings"
	"testing"
)

func TestReport(t *testing.T) {
	var r report
	r.atLeast("a", "rate", 1000, 1_234_567, perSecond)
	r.below("a", "delay", 0.001, 0.001, seconds)
	r.atMost("a", "bytes", 2.8, 2.8, ratio)
	r.note("a", "note", "7")
	wantRows(t, r.markdown()+r.text(),
		"| a | rate | 1,234,567/s |",
		"| a | delay | 1.00 ms |",
		"| a | bytes | 2.80 |",
		"| a | note | 7 |",
		"rate         ≥ 1,000/s  1,234,567/s  yes",
		"delay        < 1.00 ms  1.00 ms      no",
		"bytes        ≤ 2.80     2.80         yes",
		"Targets missed: 1\n",
	)
}

func TestChoose(t *testing.T) {
	if all, err := choose(""); err != nil || len(all) != len(scenarios) {
		t.Errorf("nothing chosen: %d, %v", len(all), err)
	}
	some, err := choose("replay,batch")
	if err != nil || len(some) != 2 || some[0].name != "batch" {
		t.Errorf("got %v, %v; want batch before replay", some, err)
	}
	if _, err := choose("batch,fast"); err == nil || !strings.Contains(err.Error(), `"fast"`) {
		t.Errorf("got %v", err)
	}
}

func TestScalingTable(t *testing.T) {
	found := map[int]*tries{1: {ratios: []float64{1}, rates: []float64{120_000}}, 1000: {ratios: []float64{1, 4}, rates: []float64{99}}}
	b := &bench{scale: 1}
	b.flat("3 nodes", "shards", []int{1, 1000}, 0.5, func(shards int) *tries { return found[shards] })
	wantRows(t, b.report.markdown()+b.report.text(),
		"| 1 | 0.50 | 1.000 | 1.000 | 1.000 | 120,000 |\n| 1,000 | 1.00 | 2.000 | 1.000 | 4.000 | 99 |\n",
		"≤ 1.150  2.000   no",
	)
}

func wantRows(t *testing.T, text string, rows ...string) {
	t.Helper()
	for _, row := range rows {
		if !strings.Contains(text, row) {
			t.Errorf("no row %q in\n%s", row, text)
		}
	}
}
