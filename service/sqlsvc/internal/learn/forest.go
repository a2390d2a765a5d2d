// Package learn implements the online models of streaming SQL: random cut forests and hotspots.
//
// A model's results depend only on its configuration and the points it has seen, so replaying
// rows after a restore repeats them. Models are not safe for concurrent use.
package learn

import (
	"encoding/json"
	"math"
	"strconv"
)

// ForestConfig holds the arguments of RANDOM_CUT_FOREST and RANDOM_CUT_FOREST_WITH_EXPLANATION.
type ForestConfig struct {
	Columns                               []string // names of the numeric columns
	Trees, SampleSize, TimeDecay, Shingle int      // SQL's defaults are 100, 256, 100,000 and 1
	Explain, Directionality               bool
}

// Forest scores anomalies with a robust random cut forest. Each tree partitions its own sample of
// the stream, and a point is anomalous if few random cuts would isolate it. Scores are on the scale
// of AWS's Random Cut Forest library, because applications compare them with fixed thresholds.
type Forest struct {
	config  ForestConfig
	rows    int64
	random  generator
	shingle []float32 // the last Shingle rows, oldest first; this is the point that the trees see
	trees   []tree
	scorer  scorer
	keys    [][]byte // the column names as JSON strings
	text    []byte
}

// NewForest returns an empty Forest. Package check has verified the ranges of the arguments.
func NewForest(c ForestConfig) *Forest {
	dimensions := len(c.Columns) * c.Shingle
	f := &Forest{config: c, shingle: make([]float32, dimensions), trees: make([]tree, c.Trees), scorer: newScorer(dimensions)}
	for i := range f.trees {
		f.trees[i] = tree{dimensions: dimensions, root: none}
	}
	for _, name := range c.Columns {
		key, _ := json.Marshal(name) // cannot fail for a string
		f.keys = append(f.keys, key)
	}
	return f
}

// Update scores point and then learns it. It does not keep the slice. A nil point stands for a row
// with a NULL: it scores 0 and is not learned. The explanation is empty unless Explain is set.
func (f *Forest) Update(point []float64) (score float64, explanation string) {
	clear(f.scorer.total)
	if point != nil {
		newest := f.shingle[copy(f.shingle, f.shingle[len(point):]):]
		for i, x := range point {
			newest[i] = float32(max(-math.MaxFloat32, min(x, math.MaxFloat32)))
		}
		if f.rows++; f.rows >= int64(f.config.Shingle) {
			score = f.scoreAndLearn()
		}
	}
	if f.config.Explain {
		explanation = f.explain()
	}
	return score, explanation
}

func (f *Forest) scoreAndLearn() (score float64) {
	ready := f.rows > int64(max(f.config.SampleSize, f.config.Shingle))
	// A typical leaf has depth log2(samples), so this factor puts ordinary scores near 1.
	scale := math.Log2(float64(len(f.trees[0].samples)+1)) / float64(len(f.trees))
	age := float64(f.rows) / float64(f.config.TimeDecay)
	for i := range f.trees {
		t := &f.trees[i]
		if ready {
			share := scale * f.scorer.score(t, f.shingle)
			if score += share; f.config.Explain {
				f.scorer.attribute(t, f.shingle, share)
			}
		}
		// Keeping the lowest of these ranks samples rows with weights proportional to e^age.
		// Rounding to 32 bits hides the last digits of Log, which differ between processors.
		rank := float64(float32(math.Log(-math.Log(f.random.next())))) - age
		t.offer(f.shingle, rank, f.config.SampleSize, &f.random)
	}
	return score
}

// explain formats the attribution of the last score. A column's share covers the whole shingle.
func (f *Forest) explain() string {
	b := append(f.text[:0], '{')
	for column, key := range f.keys {
		var low, high float64
		for d := column; d < len(f.shingle); d += len(f.keys) {
			low += f.scorer.total[d].low
			high += f.scorer.total[d].high
		}
		b = append(append(b, key...), ":{"...)
		if f.config.Directionality {
			direction := `"DIRECTION":"LOW","STRENGTH":"`
			if high > low {
				direction = `"DIRECTION":"HIGH","STRENGTH":"`
			}
			b = append(strconv.AppendFloat(append(b, direction...), math.Abs(high-low), 'f', 4, 64), `",`...)
		}
		b = append(strconv.AppendFloat(append(b, `"ATTRIBUTION_SCORE":"`...), low+high, 'f', 4, 64), `"},`...)
	}
	b[len(b)-1], f.text = '}', b
	return string(b)
}

// Size estimates the bytes of memory in use, in constant time. It assumes that sampled points are
// distinct, and so overestimates a forest of few values.
func (f *Forest) Size() int64 {
	const treeBytes, sampleBytes, nodeBytes, intervalBytes = 112, 16, 12, 8
	perSample := int64(sampleBytes + 2*(nodeBytes+intervalBytes*len(f.shingle)))
	return int64(len(f.trees)) * (treeBytes + int64(len(f.trees[0].samples))*perSample)
}

// generator is SplitMix64. Its sequence is part of the stored format, so it cannot be left to a library.
type generator uint64

// next returns a uniform number strictly between 0 and 1.
func (g *generator) next() float64 {
	*g += 0x9e3779b97f4a7c15
	z := uint64(*g)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return (float64((z^z>>31)>>12) + 0.5) / (1 << 52)
}
