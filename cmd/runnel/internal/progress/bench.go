package progress

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

const (
	liveEvery  = time.Second
	plainEvery = 10 * time.Second
	sparks     = 40 // how many of the last rates are drawn
)

// WatchLoad shows the rates of a load test until stop is called: as a live graph on a terminal,
// and elsewhere as a line every ten seconds.
func WatchLoad(w io.Writer, run *scenario.Run) (stop func()) {
	v := &liveView{w: w, terminal: Terminal(w), rates: map[string][]float64{}}
	every := plainEvery
	if v.terminal {
		every = liveEvery
	}
	stopShowing := Every(every, func() { v.show(run.Progress()) })
	return func() { stopShowing(); v.clear() }
}

type liveView struct {
	w        io.Writer
	terminal bool
	lines    int // that are shown
	rates    map[string][]float64
}

func (v *liveView) clear() {
	if v.lines > 0 {
		fmt.Fprintf(termsafe.Unwrap(v.w), "\x1b[%dA\x1b[J", v.lines)
		v.lines = 0
	}
}

func (v *liveView) show(p scenario.Progress) {
	lines := []string{p.Phase}
	if p.Elapsed > 0 {
		lines[0] = fmt.Sprintf("%s, %s", p.Phase, p.Elapsed.Round(time.Second))
	}
	for _, f := range []struct {
		name string
		*figures.Rates
	}{{"put ", p.Put}, {"read", p.Read}} {
		if f.Rates != nil {
			lines = append(lines, f.name+" "+ratesLine(f.Rates)+v.spark(f.name, f.Records))
		}
	}
	if !v.terminal {
		fmt.Fprintln(v.w, strings.Join(lines, "; "))
		return
	}
	v.clear()
	fmt.Fprintln(v.w, strings.Join(lines, "\n"))
	v.lines = len(lines)
}

func ratesLine(r *figures.Rates) string {
	text := fmt.Sprintf("%s/s, %.1f MB/s", figures.Grouped(r.Records), r.Bytes/1e6)
	if r.P99 > 0 {
		text += fmt.Sprintf(", p50 %s, p99 %s", figures.Took(r.Median), figures.Took(r.P99))
	}
	for _, c := range []struct {
		count  int64
		format string
	}{{r.Failed - r.Unknown, ", %s rejected so far"}, {r.Unknown, ", %s unknown so far"}, {r.Lag, ", lag %s"}} {
		if c.count > 0 {
			text += fmt.Sprintf(c.format, figures.Grouped(float64(c.count)))
		}
	}
	return text
}

// spark draws the last rates on a terminal, the highest of them at full height.
func (v *liveView) spark(name string, rate float64) string {
	if !v.terminal {
		return ""
	}
	all := append(v.rates[name], rate)
	all = all[max(0, len(all)-sparks):]
	v.rates[name] = all
	most := 1.0
	for _, r := range all {
		most = max(most, r)
	}
	var b strings.Builder
	b.WriteString("  ")
	for _, r := range all {
		b.WriteRune([]rune("▁▂▃▄▅▆▇█")[int(r/most*7.99)])
	}
	return b.String()
}
