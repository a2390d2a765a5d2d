//go:build real

package terraform

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestFunctionWithAMapping(t *testing.T) {
	work, buckets := t.TempDir(), t.TempDir()
	err := errors.Join(os.CopyFS(work, os.DirFS("testdata/functions")), os.Mkdir(filepath.Join(buckets, "failures"), 0o755))
	for step := 1; step <= steps; step++ {
		var code bytes.Buffer
		w := zip.NewWriter(&code)
		err = errors.Join(err, w.AddFS(fstest.MapFS{"app.py": {Data: fmt.Appendf(nil, "def handler(event, context): return %d", step)}}), w.Close(),
			os.WriteFile(filepath.Join(work, fmt.Sprintf("step%d.zip", step)), code.Bytes(), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	applyEveryStep(t, work, "--function-uploads", "--delivery-to", buckets)
}
