package learn

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

type model interface {
	Update(point []float64) string
	Size() int64
	Snapshot(b []byte) []byte
	Restore(b []byte) error
}

type textForest struct{ *Forest }

func (f textForest) Update(point []float64) string { return fmt.Sprint(f.Forest.Update(point)) }

func smallModels() []model {
	return []model{
		textForest{NewForest(forestConfig("xy", 3, 10, 20, 1))},
		textForest{NewForest(forestConfig("xy", 1, 10, 20, 12))},
		NewHotspots(HotspotsConfig{Dimensions: 2, Window: 100, Radius: 0.5, MinPoints: 3}),
	}
}

// awkwardPoint has duplicates, adjacent 32-bit numbers and the extremes of DOUBLE.
func awkwardPoint(r *rand.Rand) []float64 {
	choices := []float64{0, 1, 1 + 0x1p-23, 1e-45, -5e-324, math.MaxFloat64, -math.MaxFloat64, r.NormFloat64()}
	return []float64{choices[r.IntN(len(choices))], choices[r.IntN(len(choices))]}
}

// Restore checks the invariants of the trees, so this also tests insertion and removal.
func TestRestoreChangesNoResult(t *testing.T) {
	for i, undisturbed := range smallModels() {
		r, state := rand.New(rand.NewPCG(1, 2)), undisturbed.Snapshot(nil)
		for row := range 600 {
			restored, p := smallModels()[i], awkwardPoint(r)
			if err := restored.Restore(state); err != nil {
				t.Fatalf("model %d, row %d: %v", i, row, err)
			}
			got, want := restored.Update(p), undisturbed.Update(p)
			if got != want || strings.Contains(got, "NaN") || strings.Contains(got, "Inf") {
				t.Fatalf("model %d, row %d: got %s, want %s", i, row, got, want)
			}
			if state = restored.Snapshot(nil); !bytes.Equal(state, undisturbed.Snapshot(nil)) || restored.Size() != undisturbed.Size() {
				t.Fatalf("model %d, row %d: the states differ", i, row)
			}
		}
	}
}

func TestGoldenSnapshots(t *testing.T) {
	for want, m := range map[string]model{
		"01 03 78dde6e5fd29f054 3f800000 01 3f83622f 00 3f800000 00 40000000 bfc8d01448f5c28f 01 c000c6560147ae14 00 c00c69cc43d70a3d 00": textForest{NewForest(forestConfig("x", 1, 10, 100, 1))},
		"01 03 3ff0000000000000 4000000000000000 3ff0000000000000":                                                                        NewHotspots(HotspotsConfig{1, 100, 1, 2}),
	} {
		for _, x := range []float64{1, 2, 1} {
			m.Update([]float64{x})
		}
		b := m.Snapshot(nil)
		if got := hex.EncodeToString(b); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("got %s, want %s", got, want)
		}
		bad := [][]byte{append(bytes.Clone(b), 0), append([]byte{2}, b[1:]...)}
		for n := range b {
			bad = append(bad, b[:n])
		}
		for _, state := range bad {
			if m.Restore(state) == nil || !bytes.Equal(m.Snapshot(nil), b) {
				t.Errorf("%x was accepted or changed the model", state)
			}
		}
	}
}

func FuzzRestore(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, m := range smallModels() {
		for range 14 {
			m.Update(awkwardPoint(r))
		}
		f.Add(m.Snapshot(nil))
	}
	f.Fuzz(func(t *testing.T, state []byte) {
		for _, m := range smallModels() {
			if m.Restore(state) != nil {
				continue
			}
			for i := range 30 {
				if got := m.Update([]float64{float64(i % 7), 1}); strings.Contains(got, "NaN") {
					t.Fatal(got)
				}
			}
		}
	})
}
