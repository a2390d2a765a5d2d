package figures

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/lists"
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

	Dots   []dot
	Limits []tick // horizontal lines
	Found  *tick  // a vertical line
}

type dot struct {
	X, Y        float64
	Class, Text string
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
	top    float64
	bottom float64 // of a logarithmic axis; 0 for a linear one
}

// up is how high a value stands, in pixels from the top of the picture.
func (s scale) up(v float64) float64 {
	return math.Round(10*(plotTop+plotHeight*(1-s.part(v)))) / 10
}

// across is how far right a value stands, in pixels from the left of the picture.
func (s scale) across(v float64) float64 {
	return math.Round(10*(plotLeft+plotWidth*s.part(v))) / 10
}

func (s scale) part(v float64) float64 {
	if s.bottom > 0 {
		return math.Log10(max(v, s.bottom)/s.bottom) / math.Log10(s.top/s.bottom)
	}
	return v / s.top
}

// leastTime is the lowest start of a logarithmic axis of seconds.
const leastTime = 1e-5

// linear returns an axis that reaches up to most, and the round values to mark on it.
func linear(most float64) (scale, []float64) {
	step := math.Pow(10, math.Floor(math.Log10(max(most, 1e-9))))
	for _, finer := range []float64{0.2, 0.5, 1, 2} {
		if most/(step*finer) <= 5 {
			step *= finer
			break
		}
	}
	s := scale{top: step * max(1, math.Ceil(most/step))}
	var marks []float64
	for v := 0.0; v <= s.top*1.001; v += step {
		marks = append(marks, v)
	}
	return s, marks
}

// ticks are those of an axis of counts that is to reach up to most.
func ticks(most float64) (scale, []tick) {
	s, marks := linear(max(most, 5)) // so that the marks are whole numbers
	return s, lists.Map(marks, func(v float64) tick { return tick{s.up(v), Grouped(v)} })
}

// decades are the ticks of an axis of times.
func decades(least, most float64) (scale, []tick) {
	s := scale{bottom: math.Pow(10, math.Floor(math.Log10(max(least, leastTime))))}
	s.top = math.Pow(10, math.Ceil(math.Log10(max(most, 2*s.bottom))))
	var all []tick
	for v := s.bottom; v <= s.top*1.001; v *= 10 {
		all = append(all, tick{s.up(v), shortTime(v)})
	}
	return s, all
}

func shortTime(seconds float64) string {
	d := time.Duration(math.Round(seconds*1e6)) * time.Microsecond
	return d.String()
}

// pen draws the path of a line.
type pen struct {
	strings.Builder
	down bool
}

func (p *pen) to(x, y float64) {
	if !p.down { // the segment without length shows a single point
		fmt.Fprintf(p, "M%.1f %.1fh0", x, y)
	} else {
		fmt.Fprintf(p, "L%.1f %.1f", x, y)
	}
	p.down = true
}

// path is a line through the values, evenly over the width. It has a gap where a value is NaN.
func path(values []float64, s scale) string {
	var p pen
	for i, v := range values {
		if math.IsNaN(v) {
			p.down = false
			continue
		}
		p.to(plotLeft+plotWidth*(float64(i)+0.5)/float64(len(values)), s.up(v))
	}
	return p.String()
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

// series is a value for each span, or NaN for a span without one.
type series struct {
	name   string
	values []float64
}

func (f *Flow) rates(name string, count func(*Span) int64) series {
	values := make([]float64, len(f.Spans))
	for i, s := range f.Spans {
		if values[i] = f.spanRate(i, count); s.Seconds == 0 {
			values[i] = math.NaN()
		}
	}
	return series{name, values}
}

// overTime plots series on a linear axis.
func (f *Flow) overTime(title string, all ...series) plot {
	most := 0.0
	for _, s := range all {
		for _, v := range s.values {
			if v > most { // false for NaN
				most = v
			}
		}
	}
	y, marks := ticks(most)
	lines := lists.Map(all, func(s series) line { return line{s.name, path(s.values, y)} })
	return plot{Title: title, X: f.seconds(), Y: marks, Lines: lines}
}

func (f namedFlow) throughput() plot {
	all := []series{f.rates("stored", func(s *Span) int64 { return s.Records })}
	if f.name == "put" && f.Rejected > 0 {
		all = append(all, f.rates("rejected", func(s *Span) int64 { return s.Failed - s.Unknown }))
	}
	if f.name == "put" && f.Unknown > 0 {
		all = append(all, f.rates("unknown outcome", func(s *Span) int64 { return s.Unknown }))
	}
	return f.overTime("Records per second", all...)
}

// rejectedCalls is a plot of its own, because reads fail by the call and not by the record.
func (f namedFlow) rejectedCalls() plot {
	if f.name == "put" || len(f.Errors) == 0 {
		return plot{}
	}
	return f.overTime("Failed calls per second", f.rates("failed", func(s *Span) int64 { return s.Failed }))
}

func (f *Flow) lags() plot {
	if f.Lag == nil {
		return plot{}
	}
	values := make([]float64, len(f.Spans))
	for i, s := range f.Spans {
		if values[i] = math.NaN(); s.Lag != nil {
			values[i] = float64(*s.Lag)
		}
	}
	return f.overTime("Lag in records", series{"lag", values})
}

func (f *Flow) latencies() plot {
	if f.Latency.Count() == 0 {
		return plot{}
	}
	s, y := decades(leastTime, f.Latency.At(1).Seconds())
	p := plot{Title: "Latency over time", X: f.seconds(), Y: y}
	for _, share := range shares {
		if share.name == "p90" || share.name == "p99.9" {
			continue
		}
		values := make([]float64, len(f.Spans))
		for i, span := range f.Spans {
			if values[i] = span.Latency.At(share.of).Seconds(); span.Latency.Count() == 0 {
				values[i] = math.NaN()
			}
		}
		p.Lines = append(p.Lines, line{share.name, path(values, s)})
	}
	return p
}

// percentiles has the share of calls that were slower on a logarithmic axis: each step to the right is
// one nine more.
func (f *Flow) percentiles() plot {
	const nines, steps = 5, 100
	if f.Latency.Count() == 0 {
		return plot{}
	}
	slowest := f.Latency.At(1)
	if f.RejectedLatency != nil {
		slowest = max(slowest, f.RejectedLatency.At(1))
	}
	s, y := decades(leastTime, slowest.Seconds())
	curve := func(name string, h *Histogram) line {
		values := make([]float64, steps)
		for i := range values {
			slower := math.Pow(10, -nines*(float64(i)+0.5)/steps)
			values[i] = h.At(1 - slower).Seconds()
		}
		return line{name, path(values, s)}
	}
	p := plot{Title: "Latency by percentile", X: []tick{{plotLeft, "0 %"}}, Y: y, Lines: []line{curve("accepted", &f.Latency)}}
	for n, text := range []string{"90 %", "99 %", "99.9 %", "99.99 %", "99.999 %"} {
		p.X = append(p.X, tick{plotLeft + plotWidth*float64(n+1)/nines, text})
	}
	if f.RejectedLatency != nil {
		p.Lines = append(p.Lines, curve("rejected", f.RejectedLatency))
	}
	return p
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
	rate := func(span, group int) float64 {
		return f.spanRate(span, func(s *Span) int64 {
			if group >= len(s.Shards) {
				return 0
			}
			return s.Shards[group]
		})
	}
	most, groups := 1e-9, 0
	for i, s := range f.Spans {
		groups = max(groups, len(s.Shards))
		for g := range s.Shards {
			most = max(most, rate(i, g))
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
				Heat: math.Round(100*rate(i, g)/most) / 100,
				Text: fmt.Sprintf("%s: %s records/s", f.shards(g), Grouped(rate(i, g))),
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
