package learn

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
)

func forestConfig(columns string, trees, sampleSize, timeDecay, shingle int) ForestConfig {
	return ForestConfig{strings.Split(columns, ""), trees, sampleSize, timeDecay, shingle, true, true}
}

// scenario is a stream in which every 200th row is an outlier in the first column.
type scenario struct {
	name    string
	config  ForestConfig
	point   func(r *rand.Rand, row float64) []float64
	outlier float64
	library [2]float64 // mean scores of ordinary rows and outliers in AWS's library; see TestAgreesWithLibrary
}

var scenarios = []scenario{
	{"integers", forestConfig("x", 100, 256, 100_000, 1), func(r *rand.Rand, _ float64) []float64 {
		return []float64{float64(60 + r.IntN(41))}
	}, 100, [2]float64{0.841, 4.737}},
	{"normal", forestConfig("xyz", 100, 256, 100_000, 1), func(r *rand.Rand, _ float64) []float64 {
		return []float64{r.NormFloat64(), 3 * r.NormFloat64(), r.ExpFloat64()}
	}, -25, [2]float64{0.721, 3.921}},
	{"shingled", forestConfig("xy", 50, 128, 10_000, 4), func(r *rand.Rand, row float64) []float64 {
		return []float64{10*math.Sin(row/5) + r.Float64(), r.Float64()}
	}, 60, [2]float64{0.803, 3.290}},
	{"drifting", forestConfig("xy", 50, 64, 100, 1), func(r *rand.Rand, row float64) []float64 {
		return []float64{row/50 + r.NormFloat64(), float64(r.IntN(3))}
	}, 40, [2]float64{0.900, 5.063}},
	{"constant", forestConfig("xy", 100, 32, 1000, 1), func(*rand.Rand, float64) []float64 {
		return []float64{5, 7}
	}, 1, [2]float64{0.494, 4.866}},
}

func isOutlier(row int) bool { return row%200 == 199 }

func (s scenario) points() [][]float64 {
	r, points := rand.New(rand.NewPCG(1, 2)), make([][]float64, 1200)
	for i := range points {
		if points[i] = s.point(r, float64(i)); isOutlier(i) {
			points[i][0] += s.outlier
		}
	}
	return points
}

// results returns, for each row after the learning phase, the score and then each column's
// attribution and signed strength.
func (s scenario) results(t *testing.T) (results [][]float64) {
	t.Helper()
	f := NewForest(s.config)
	for i, p := range s.points() {
		score, explanation := f.Update(p)
		var columns map[string]struct {
			Direction   string
			Strength    float64 `json:",string"`
			Attribution float64 `json:"ATTRIBUTION_SCORE,string"`
		}
		if err := json.Unmarshal([]byte(explanation), &columns); err != nil {
			t.Fatal(err)
		}
		result, sum := []float64{score}, 0.0
		for _, name := range s.config.Columns {
			c := columns[name]
			if c.Direction == "LOW" {
				c.Strength = -c.Strength
			}
			result, sum = append(result, c.Attribution, c.Strength), sum+c.Attribution
		}
		if learning := i < s.config.SampleSize; learning != (score == 0) || math.Abs(sum-score) > 0.001 {
			t.Fatalf("row %d: score %v, explanation %s", i, score, explanation)
		}
		results = append(results, result)
	}
	return results[s.config.SampleSize:]
}

func (s scenario) means(results [][]float64) [2]float64 {
	sum, count := map[bool]float64{}, map[bool]float64{}
	for i, result := range results {
		outlier := isOutlier(i + s.config.SampleSize)
		sum[outlier] += result[0]
		count[outlier]++
	}
	return [2]float64{sum[false] / count[false], sum[true] / count[true]}
}

func (s scenario) checkMeans(t *testing.T, results [][]float64, tolerance float64) {
	t.Helper()
	for i, mean := range s.means(results) {
		if math.Abs(mean/s.library[i]-1) > tolerance {
			t.Errorf("mean score is %.3f, want %.3f", mean, s.library[i])
		}
	}
}

func TestScoresAndExplanations(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			results := s.results(t)
			s.checkMeans(t, results, 0.05)
			if last := results[len(results)-1]; last[1] < last[0]/2 || last[2]*s.outlier <= 0 {
				t.Errorf("the last outlier is not attributed to its column and direction: %v", last)
			}
		})
	}
}

func TestExplanationText(t *testing.T) {
	for _, tt := range []struct {
		explain, directionality bool
		want                    string
	}{
		{false, false, ""},
		{true, false, `{"a\"b":{"ATTRIBUTION_SCORE":"0.0000"}}`},
		{true, true, `{"a\"b":{"DIRECTION":"LOW","STRENGTH":"0.0000","ATTRIBUTION_SCORE":"0.0000"}}`},
	} {
		f := NewForest(ForestConfig{[]string{`a"b`}, 2, 10, 100, 1, tt.explain, tt.directionality})
		for i := range 20 {
			f.Update([]float64{float64(i)})
		}
		before := string(f.Snapshot(nil))
		if score, got := f.Update(nil); score != 0 || got != tt.want || string(f.Snapshot(nil)) != before {
			t.Errorf("a row with a NULL gave %v, %s or was learned; want 0, %s", score, got, tt.want)
		}
	}
}

func TestSizeIsCloseToHeapUse(t *testing.T) {
	heapBytes := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	before, f := heapBytes(), NewForest(scenarios[1].config)
	for _, p := range scenarios[1].points()[:400] {
		f.Update(p)
	}
	if ratio := (heapBytes() - before) / float64(f.Size()); ratio < 0.7 || ratio > 1.5 {
		t.Errorf("the forest occupies %.2f times its Size of %d", ratio, f.Size())
	}
}

func BenchmarkForest(b *testing.B) {
	for _, name := range []string{"score", "explanation"} {
		b.Run(name, func(b *testing.B) {
			s, r := scenarios[1], rand.New(rand.NewPCG(1, 2))
			s.config.Explain = name == "explanation"
			f := NewForest(s.config)
			for range 5000 {
				f.Update(s.point(r, 0))
			}
			for b.Loop() {
				f.Update(s.point(r, 0))
			}
			b.ReportMetric(float64(f.Size()), "state-bytes")
			b.ReportMetric(float64(len(f.Snapshot(nil))), "snapshot-bytes")
		})
	}
}
