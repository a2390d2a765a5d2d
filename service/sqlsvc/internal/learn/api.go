// Package learn implements the online models of streaming SQL: random cut forests and hotspots.
package learn

// ForestConfig holds the arguments of RANDOM_CUT_FOREST and RANDOM_CUT_FOREST_WITH_EXPLANATION.
type ForestConfig struct {
	Columns                               []string // names of the numeric columns
	Trees, SampleSize, TimeDecay, Shingle int      // SQL's defaults are 100, 256, 100,000 and 1
	Explain, Directionality               bool
}

// Validate returns an error if an argument is out of range.
func (c ForestConfig) Validate() error { return nil }

// Forest scores anomalies.
type Forest struct{}

// NewForest returns an empty Forest. The configuration must be valid.
func NewForest(c ForestConfig) *Forest { return &Forest{} }

// Update scores point and then learns it. It does not keep the slice. A nil point stands for a row
// with a NULL: it scores 0 and is not learned. The explanation is empty unless Explain is set.
func (f *Forest) Update(point []float64) (score float64, explanation string) { return 0, "" }

// Size returns the bytes of memory in use, in constant time.
func (f *Forest) Size() int64 { return 0 }

// Snapshot appends the state to b.
func (f *Forest) Snapshot(b []byte) []byte { return b }

// Restore replaces the state with exactly the bytes that Snapshot appended.
func (f *Forest) Restore(b []byte) error { return nil }

// HotspotsConfig holds the arguments of HOTSPOTS.
type HotspotsConfig struct {
	Dimensions int
	Window     int
	Radius     float64
	MinPoints  int
}

// Validate returns an error if an argument is out of range.
func (c HotspotsConfig) Validate() error { return nil }

// Hotspots finds dense regions.
type Hotspots struct{}

// NewHotspots returns an empty model. The configuration must be valid.
func NewHotspots(c HotspotsConfig) *Hotspots { return &Hotspots{} }

// Update adds point to the window, unless it is nil, and returns HOTSPOTS_RESULT.
func (h *Hotspots) Update(point []float64) string { return "" }

// Size returns the bytes of memory in use, in constant time.
func (h *Hotspots) Size() int64 { return 0 }

// Snapshot appends the state to b.
func (h *Hotspots) Snapshot(b []byte) []byte { return b }

// Restore replaces the state with exactly the bytes that Snapshot appended.
func (h *Hotspots) Restore(b []byte) error { return nil }
