package main

import (
	"fmt"
	"html"
	"math"
	"strings"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// chartRow is one bar of the chart: a figure of Runnel, divided by Kafka's in the same round.
type chartRow struct {
	section, label string
	unit           string // completes the phrase "0.5× the …"
	of             goal
}

var chartRows = []chartRow{
	{"The usual Kinesis workload", "200 shards", "CPU time", goal{load: usual, figure: cpuTo(kafkaDefault)}},
	{"", "200 shards", "disk writes", goal{load: usual, figure: diskBytesTo(kafkaDefault)}},
	{"", "1,000 shards", "CPU time", goal{load: usualWide, figure: cpuTo(kafkaDefault)}},
	{"", "1,000 shards", "disk writes", goal{load: usualWide, figure: diskBytesTo(kafkaDefault)}},
	{"Puts at full speed", "16 callers that wait", "rate", goal{load: batchJSON, figure: throughputTo(kafkaDefault)}},
	{"", "16 callers that wait", "disk writes", goal{load: batchJSON, figure: diskBytesTo(kafkaDefault)}},
	{"", "The same; Kafka syncs too", "rate", goal{load: batchJSON, figure: throughputTo(kafkaSyncing)}},
	{"", "100 callers that wait", "rate", goal{load: waitingJSON, figure: throughputTo(kafkaDefault)}},
	{"", "Buffering producer", "rate", goal{load: bufferedJSON, figure: throughputTo(kafkaDefault)}},
	{"Fan-out to 20 subscribers", "From callers that wait", "rate", goal{load: fanOut, figure: throughputTo(kafkaDefault)}},
	{"", "From the buffering producer", "rate", goal{load: fanOut, system: runnelOnce, figure: throughputTo(kafkaDefault)}},
	{"Replay from disk", "8 shards", "rate", goal{load: replayJSON, figure: throughputTo(kafkaDefault)}},
	{"", "1,000 shards", "rate", goal{load: replayWideJSON, figure: throughputTo(kafkaDefault)}},
}

// The chart's geometry, in pixels.
const (
	chartWidth, chartTop = 760, 76
	rowHeight            = 22
	evenX                = 380 // where a ratio of 1 is
	pixelsPerDoubling    = 80
	valueX               = 596
	maxDoublings         = 2.5 // Longer bars are cut off. Their text still has the value.
)

// chart draws the comparisons with Kafka as SVG. The scale is logarithmic, so that half and twice have the same
// length, and a bar points to the right if Runnel is better. It returns an error if a comparison has no samples.
func (r *results) chart() (string, error) {
	var body strings.Builder
	y := chartTop
	for _, row := range chartRows {
		ratio := row.of.result(r.Samples)
		if ratio.Median <= 0 {
			return "", fmt.Errorf("the chart needs samples of Runnel and Kafka under the load %s", row.of.load.name)
		}
		if row.section != "" {
			y += rowHeight + 4
			fmt.Fprintf(&body, `<text x="16" y="%d" font-weight="bold">%s</text>`+"\n", y, html.EscapeString(row.section))
		}
		y += rowHeight
		row.draw(&body, y, ratio)
	}

	var svg strings.Builder
	height := y + rowHeight
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`font-family="sans-serif" font-size="13" fill="#1f2328" role="img">
<title>Runnel relative to Kafka</title>
<rect width="100%%" height="100%%" fill="#fff"/>
<text x="16" y="26" font-size="16" font-weight="bold">Runnel relative to Kafka, three nodes each</text>
<text x="16" y="44" fill="#59636e">JSON events. Bars are medians and lines are ranges. Runnel syncs every write; Kafka runs at its defaults.</text>
<text x="%d" y="68" text-anchor="end">← Kafka is better</text><text x="%d" y="68">Runnel is better →</text>
`, chartWidth, height, evenX-12, evenX+12)
	for doublings, label := range []string{"4×", "2×", "equal", "2×", "4×"} {
		x := evenX + (doublings-2)*pixelsPerDoubling
		fmt.Fprintf(&svg, `<text x="%d" y="88" text-anchor="middle" fill="#59636e">%s</text><path d="M%[1]d 94V%[3]d" stroke="#d1d9e0"/>`+"\n", x, label, y+8)
	}
	return svg.String() + body.String() + "</svg>\n", nil
}

func (row chartRow) draw(svg *strings.Builder, y int, ratio harness.Spread) {
	x := func(ratio float64) float64 {
		doublings := math.Log2(ratio)
		if row.of.figure.lowerBetter {
			doublings = -doublings
		}
		return evenX + pixelsPerDoubling*max(-maxDoublings, min(doublings, maxDoublings))
	}
	color := "#0969da"
	if x(ratio.Median) < evenX {
		color = "#bc4c00"
	}
	fmt.Fprintf(svg, `<text x="28" y="%d">%s</text>`, y, html.EscapeString(row.label))
	fmt.Fprintf(svg, `<path d="M%d %dH%.0f" stroke="%s" stroke-width="14"/>`, evenX, y-4, x(ratio.Median), color)
	fmt.Fprintf(svg, `<path d="M%.0f %dH%.0f" stroke="#1f2328" stroke-width="2"/>`, x(ratio.Min), y-4, x(ratio.Max))
	fmt.Fprintf(svg, `<text x="%d" y="%d">%.2f× the %s</text>`+"\n", valueX, y, ratio.Median, row.unit)
}
