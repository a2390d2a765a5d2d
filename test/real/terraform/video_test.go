//go:build real

package terraform

import (
	"os"
	"testing"
)

func TestVideoStreams(t *testing.T) {
	work := t.TempDir()
	if err := os.CopyFS(work, os.DirFS("testdata/video")); err != nil {
		t.Fatal(err)
	}
	applyEveryStep(t, work, "--auth", "strict")
}
