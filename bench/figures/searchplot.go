package figures

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// searchPlot draws the latency of one flow against the scheduled rate of each step, with the
// flow's latency thresholds and the rate that was found. It has no lines if there is no latency.
func (r *Report) searchPlot(flow string, summary func(*Step) *Summary) plot {
	steps := slices.DeleteFunc(slices.Clone(r.Search.Steps), func(s Step) bool {
		t := summary(&s)
		return t == nil || t.Latency == nil
	})
	p := plot{Title: strings.ToUpper(flow[:1]) + flow[1:] + " latency against scheduled records per second"}
	if len(steps) == 0 {
		return p
	}
	sorting.Stable(steps, func(a, b Step) int { return cmp.Compare(a.Rate, b.Rate) })
	limits := slices.DeleteFunc(slices.Clone(r.Verdicts), func(v Verdict) bool {
		return v.Unit != "seconds" || !strings.HasPrefix(v.Threshold, flow+".")
	})
	fastest, slowest := longest.Seconds(), 0.0
	for _, s := range steps {
		fastest = min(fastest, float64(summary(&s).Latency.P50)/microsPerSecond)
		slowest = max(slowest, float64(summary(&s).Latency.P99)/microsPerSecond)
	}
	for _, v := range limits {
		fastest, slowest = min(fastest, v.Limit), max(slowest, min(v.Limit, longest.Seconds()))
	}
	var y scale
	y, p.Y = decades(fastest, slowest)
	x, marks := linear(steps[len(steps)-1].Rate)
	for _, v := range marks {
		p.X = append(p.X, tick{x.across(v), Grouped(v)})
	}
	for i, name := range []string{"p50", "p99"} {
		var pen pen
		for n, s := range steps {
			l := summary(&s).Latency
			took := time.Duration([]int64{l.P50, l.P99}[i]) * time.Microsecond
			d := dot{X: x.across(s.Rate), Y: y.up(took.Seconds()), Class: fmt.Sprintf("l%d", i)}
			d.Text = fmt.Sprintf("%s records/s: %s %s, %s", Grouped(s.Rate), name, Took(took), s.outcome())
			if !s.Passed {
				d.Class = "failed"
			}
			if n+1 == len(steps) || steps[n+1].Rate != s.Rate { // of two runs at a rate, the second decides
				pen.to(d.X, d.Y)
			}
			p.Dots = append(p.Dots, d)
		}
		p.Lines = append(p.Lines, line{name, pen.String()})
	}
	for _, v := range limits {
		p.Limits = append(p.Limits, tick{y.up(min(v.Limit, longest.Seconds())), v.Threshold})
	}
	if r.Search.Rate > 0 {
		p.Found = &tick{x.across(r.Search.Rate), Grouped(r.Search.Rate) + " records/s"}
	}
	return p
}
