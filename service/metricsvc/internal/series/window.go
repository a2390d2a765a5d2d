package series

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// Window selects the minutes of a metric from From up to but not including To, in periods that begin at From.
type Window struct {
	ID               ID
	Unit             string // "" selects all units
	From, To, Period int64
}

// Point is the statistics of one period and unit.
type Point struct {
	Stats

	Minute int64 // at which the period begins
	Unit   string
}

// Result is the points of a window, oldest first.
type Result struct {
	Points []Point
	// Gaps gives the reasons why samples may be missing. It is empty if the result is complete.
	Gaps []string
}

// Sum adds up the chunks of a window.
type Sum struct {
	window  Window
	periods map[period]Stats
}

type period struct {
	minute int64
	unit   string
}

// NewSum returns an empty Sum.
func NewSum(w Window) *Sum { return &Sum{w, map[period]Stats{}} }

// Add adds the part of c that lies in the window.
func (s *Sum) Add(c Chunk) error {
	var m Minutes
	w := s.window
	if err := m.Decode(c.Data); err != nil || !matches(w.Unit, m.Unit) {
		return err
	}
	for i, stats := range &m.Stats {
		if at := c.Hour*HourMinutes + int64(i); stats.Count > 0 && w.From <= at && at < w.To {
			p := period{at - (at-w.From)%w.Period, m.Unit}
			stats.Add(s.periods[p])
			s.periods[p] = stats
		}
	}
	return nil
}

// Points returns the periods that have samples, oldest first.
func (s *Sum) Points() []Point {
	points := make([]Point, 0, len(s.periods))
	for p, stats := range s.periods {
		points = append(points, Point{stats, p.minute, p.unit})
	}
	sorting.Sort(points, func(a, b Point) int { return cmp.Or(cmp.Compare(a.Minute, b.Minute), cmp.Compare(a.Unit, b.Unit)) })
	return points
}

// MergeUnits returns one point for each period of a Result's points.
func MergeUnits(points []Point) (merged []Point) {
	for _, p := range points {
		if last := len(merged) - 1; last >= 0 && merged[last].Minute == p.Minute {
			merged[last].Add(p.Stats)
		} else {
			merged = append(merged, p)
		}
	}
	return merged
}

// Statistics are the names of the statistics of a Point.
var Statistics = []string{"SampleCount", "Average", "Sum", "Minimum", "Maximum"}

// Statistic returns the statistic with one of the names in Statistics.
func (p Point) Statistic(name string) float64 {
	return [...]float64{p.Count, p.Sum / p.Count, p.Sum, p.Min, p.Max}[slices.Index(Statistics, name)]
}
