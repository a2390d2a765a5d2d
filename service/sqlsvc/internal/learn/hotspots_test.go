package learn

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func TestHotspotsText(t *testing.T) {
	h := NewHotspots(HotspotsConfig{Dimensions: 2, Window: 100, Radius: 2, MinPoints: 20})
	for _, step := range []struct {
		point []float64
		times int
		want  string
	}{
		{[]float64{1, 2}, 19, `{"hotspots":[]}`},
		{nil, 200, `{"hotspots":[]}`},
		{[]float64{1.5, 3}, 1, `{"hotspots":[{"density":40.0,"minValues":[1.0,2.0],"maxValues":[1.5,3.0]}]}`},
		{[]float64{9, 9}, 81, `{"hotspots":[{"density":20.25,"minValues":[9.0,9.0],"maxValues":[9.0,9.0]}]}`},
	} {
		var got string
		for range step.times {
			got = h.Update(step.point)
		}
		if got != step.want {
			t.Errorf("after %v: got %s, want %s", step.point, got, step.want)
		}
	}
}

// clusters is DBSCAN by its definition, in two dimensions.
func clusters(points [][]float64, radius float64, minPoints int) (found []string) {
	near := make([][]int, len(points))
	for i, p := range points {
		for j, q := range points {
			if math.Hypot(p[0]-q[0], p[1]-q[1]) <= radius {
				near[i] = append(near[i], j)
			}
		}
	}
	for seed := range points {
		var xs, ys []float64
		seen := map[int]bool{}
		var visit func(int)
		visit = func(i int) {
			seen[i], xs, ys = true, append(xs, points[i][0]), append(ys, points[i][1])
			for _, j := range near[i] {
				if len(near[i]) >= minPoints && !seen[j] {
					visit(j)
				}
			}
		}
		if visit(seed); len(xs) > 1 {
			low, high := []float64{slices.Min(xs), slices.Min(ys)}, []float64{slices.Max(xs), slices.Max(ys)}
			found = append(found, fmt.Sprint(hotspot{float64(len(xs)) / (high[0] - low[0]) / (high[1] - low[1]), low, high}))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func TestHotspotsEqualDBSCAN(t *testing.T) {
	c, r := HotspotsConfig{Dimensions: 2, Window: 150, Radius: 0.08, MinPoints: 5}, rand.New(rand.NewPCG(1, 2))
	h := NewHotspots(c)
	var points [][]float64
	for i := range 1000 {
		points = append(points, []float64{r.Float64(), r.Float64()})
		if h.add(points[i]); i < 100 || i%20 != 0 {
			continue
		}
		var got []string
		for _, spot := range h.find() {
			got = append(got, fmt.Sprint(spot))
		}
		slices.Sort(got)
		if want := clusters(points[max(0, i+1-c.Window):], c.Radius, c.MinPoints); len(want) == 0 || !slices.Equal(got, want) {
			t.Fatalf("row %d:\n got %v\nwant %v", i, got, want)
		}
	}
}

func TestHotspotsResultFitsAColumn(t *testing.T) {
	cuts := 0
	h := NewHotspots(HotspotsConfig{Dimensions: 100, Window: 100, Radius: 1e-9, MinPoints: 2})
	h.OnCut = func() { cuts++ }
	for i := range 100 {
		h.add(slices.Repeat([]float64{math.Pi * float64(i/2)}, 100))
	}
	if got := h.Update(nil); len(got) > value.MaxLength || len(got) < value.MaxLength/2 || !json.Valid([]byte(got)) || cuts != 1 {
		t.Errorf("%d cuts in a result of %d bytes: %.100s", cuts, len(got), got)
	}
}

func BenchmarkHotspots(b *testing.B) {
	h, r := NewHotspots(HotspotsConfig{Dimensions: 2, Window: 1000, Radius: 0.2, MinPoints: 17}), rand.New(rand.NewPCG(1, 2))
	for b.Loop() {
		side := []float64{1, 10, 10, 10, 10}[r.IntN(5)]
		h.Update([]float64{side * r.Float64(), side * r.Float64()})
	}
}
