package figures

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// The room of a plot in its picture, without the labels around it.
const (
	plotLeft, plotTop     = 64, 12
	plotWidth, plotHeight = 600, 180
)

// plot is lines over an axis, ready to be drawn.
type plot struct {
	Title string
	Lines []line
	X, Y  []tick
}

type line struct {
	Name string
	Path string // of SVG
}

type tick struct {
	At   float64
	Text string
}

// scale puts values on an axis.
type scale struct {
	top float64
	log bool
}

// up is how high a value stands, in pixels from the top of the picture.
func (s scale) up(v float64) float64 {
	return math.Round(10*(plotTop+plotHeight*(1-s.part(v)))) / 10
}

func (s scale) part(v float64) float64 {
	if s.log {
		return max(0, math.Log10(max(v, leastTime)/leastTime)/math.Log10(s.top/leastTime))
	}
	return v / s.top
}

// leastTime is where a logarithmic axis of seconds begins.
const leastTime = 1e-5

// ticks are those of an axis that is to reach up to most.
func ticks(most float64, text func(float64) string) (scale, []tick) {
	step := math.Pow(10, math.Floor(math.Log10(max(most, 1e-9))))
	for _, finer := range []float64{0.2, 0.5, 1, 2} {
		if most/(step*finer) <= 5 {
			step *= finer
			break
		}
	}
	s := scale{top: step * max(1, math.Ceil(most/step))}
	var all []tick
	for v := 0.0; v <= s.top*1.001; v += step {
		all = append(all, tick{s.up(v), text(v)})
	}
	return s, all
}

// decades are the ticks of an axis of times.
func decades(most float64) (scale, []tick) {
	s := scale{top: math.Pow(10, math.Ceil(math.Log10(max(most, 2*leastTime)))), log: true}
	var all []tick
	for v := leastTime; v <= s.top*1.001; v *= 10 {
		all = append(all, tick{s.up(v), shortTime(v)})
	}
	return s, all
}

func shortTime(seconds float64) string {
	d := time.Duration(math.Round(seconds*1e6)) * time.Microsecond
	return d.String()
}

// path is a line through the values, evenly over the width.
func path(values []float64, s scale) string {
	var b strings.Builder
	for i, v := range values {
		x := plotLeft + plotWidth*(float64(i)+0.5)/float64(len(values))
		verb := "L"
		if i == 0 {
			verb = "M"
		}
		fmt.Fprintf(&b, "%s%.1f %.1f", verb, x, s.up(v))
	}
	return b.String()
}

// seconds are the ticks of the time since the beginning.
func (f *Flow) seconds() []tick {
	total := float64(int64(len(f.Spans)) * f.Span)
	var all []tick
	for i := range 5 {
		share := float64(i) / 4
		all = append(all, tick{plotLeft + plotWidth*share, fmt.Sprintf("%.4g s", total*share)})
	}
	return all
}

// loaded is how many seconds of a span the load lasted: the first and the last are seldom whole.
func (r *Report) loaded(f *Flow, span int) float64 {
	begin := float64(f.First + int64(span)*f.Span)
	began := float64(r.Began.UnixNano()) / 1e9
	const least = 0.1 // the last answers come a little later
	return max(least, min(begin+float64(f.Span), began+r.Seconds)-max(begin, began))
}

func (r *Report) throughput(f *Flow) plot {
	values, most := make([]float64, len(f.Spans)), 0.0
	for i, s := range f.Spans {
		values[i] = float64(s.Records) / r.loaded(f, i)
		most = max(most, values[i])
	}
	s, y := ticks(most, Grouped)
	return plot{Title: "Records per second", X: f.seconds(), Y: y, Lines: []line{{"records/s", path(values, s)}}}
}

func (f *Flow) latencies() plot {
	s, y := decades(f.Latency.At(1).Seconds())
	p := plot{Title: "Latency over time", X: f.seconds(), Y: y}
	for _, share := range shares {
		if share.name == "p90" || share.name == "p99.9" {
			continue
		}
		values := make([]float64, len(f.Spans))
		for i, span := range f.Spans {
			values[i] = span.Latency.At(share.of).Seconds()
		}
		p.Lines = append(p.Lines, line{share.name, path(values, s)})
	}
	return p
}

// percentiles has the share of calls that were slower on a logarithmic axis: each step to the right is
// one nine more.
func (f *Flow) percentiles() plot {
	const nines, steps = 5, 100
	s, y := decades(f.Latency.At(1).Seconds())
	values := make([]float64, steps)
	for i := range values {
		slower := math.Pow(10, -nines*(float64(i)+0.5)/steps)
		values[i] = f.Latency.At(1 - slower).Seconds()
	}
	x := []tick{{plotLeft, "0 %"}}
	for n, text := range []string{"90 %", "99 %", "99.9 %", "99.99 %", "99.999 %"} {
		x = append(x, tick{plotLeft + plotWidth*float64(n+1)/nines, text})
	}
	return plot{Title: "Latency by percentile", X: x, Y: y, Lines: []line{{"latency", path(values, s)}}}
}

// heatMap shows which shards had the records, and when.
type heatMap struct {
	Cells  []cell
	Rows   []tick
	Height float64
	X      []tick
}

type cell struct {
	X, Y, W, H float64
	Heat       float64 // 0 to 1
	Text       string
}

const rowHeight = 12

func (f *Flow) heatMap() heatMap {
	h := heatMap{X: f.seconds()}
	most, groups := int64(1), 0
	for _, s := range f.Spans {
		groups = max(groups, len(s.Shards))
		for _, n := range s.Shards {
			most = max(most, n)
		}
	}
	h.Height = float64(groups * rowHeight)
	for g := range groups {
		if g%max(1, (groups+7)/8) == 0 {
			h.Rows = append(h.Rows, tick{float64(g*rowHeight) + rowHeight - 2, f.shards(g)})
		}
	}
	width := plotWidth / float64(max(1, len(f.Spans)))
	for i, s := range f.Spans {
		for g, n := range s.Shards {
			if n == 0 {
				continue
			}
			h.Cells = append(h.Cells, cell{
				X: math.Round(100*(plotLeft+float64(i)*width)) / 100, Y: float64(g * rowHeight), W: math.Round(100*width)/100 + 0.1, H: rowHeight,
				Heat: math.Round(100*float64(n)/float64(most)) / 100,
				Text: fmt.Sprintf("%s: %s records/s", f.shards(g), Grouped(float64(n)/float64(f.Span))),
			})
		}
	}
	return h
}

// shards names a group of them.
func (f *Flow) shards(group int) string {
	first := int64(group) * f.Group
	if f.Group == 1 {
		return fmt.Sprintf("shard %d", first)
	}
	return fmt.Sprintf("shards %d–%d", first, first+f.Group-1)
}
