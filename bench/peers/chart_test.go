package main

import (
	"encoding/xml"
	"strings"
	"testing"
)

func TestChartPointsToTheBetterSystem(t *testing.T) {
	var r results
	if _, err := r.chart(); err == nil {
		t.Error("a chart was drawn without samples")
	}
	// Runnel has half of Kafka's rate, and uses half of its CPU time.
	for _, row := range chartRows {
		r.Samples = append(r.Samples,
			sample{Load: row.of.load.name, System: row.of.subject(), Round: 1, Records: 1, Bytes: 100, Seconds: 2, CPU: 1, Written: 100},
			sample{Load: row.of.load.name, System: row.of.figure.peers[0], Round: 1, Records: 1, Bytes: 100, Seconds: 1, CPU: 2, Written: 100})
	}
	svg, err := r.chart()
	if err != nil {
		t.Fatal(err)
	}
	if err := xml.Unmarshal([]byte(svg), new(struct{})); err != nil {
		t.Errorf("the chart is not XML: %v", err)
	}
	ends := map[string]string{"0.50× the rate": `H300"`, "0.50× the CPU time": `H460"`, "1.00× the disk writes": `H380"`}
	bars := 0
	for line := range strings.Lines(svg) {
		for text, end := range ends {
			if strings.Contains(line, text) && strings.Contains(line, end) {
				bars++
			}
		}
	}
	if bars != len(chartRows) {
		t.Errorf("%d of %d bars have the right text and length:\n%s", bars, len(chartRows), svg)
	}
}
