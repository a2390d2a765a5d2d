package arch

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// A budget that is derived from the heap limit elsewhere is missing from the plan's sum.
func TestOnlyTheMemoryPlanReadsTheHeapLimit(t *testing.T) {
	for _, p := range packages(t) {
		for _, name := range p.GoFiles {
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if p.rel() != "internal/host/memory" && bytes.Contains(text, []byte("debug.SetMemoryLimit")) {
				t.Errorf("%s/%s uses the heap limit: add a share to internal/host/memory instead", p.rel(), name)
			}
		}
	}
}
