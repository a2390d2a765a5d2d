package testenv

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"
)

// changingFS calls change once, just before the file "b" is opened.
type changingFS struct {
	fstest.MapFS
	change func(fstest.MapFS)
}

func (c *changingFS) Open(name string) (fs.File, error) {
	if name == "b" && c.change != nil {
		c.change(c.MapFS)
		c.change = nil
	}
	return c.MapFS.Open(name)
}

func TestCopyOfChangingDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		change func(fstest.MapFS)
		want   error
	}{
		"renamed":     {func(m fstest.MapFS) { m["c"] = m["b"]; delete(m, "b") }, fs.ErrNotExist},
		"added":       {func(m fstest.MapFS) { m["c"] = &fstest.MapFile{} }, errChanged},
		"overwritten": {func(m fstest.MapFS) { m["a"] = &fstest.MapFile{Data: []byte("new"), ModTime: time.Unix(1, 0)} }, errChanged},
	} {
		t.Run(name, func(t *testing.T) {
			from := &changingFS{fstest.MapFS{"a": {Data: []byte("old")}, "b": {}}, c.change}
			to := filepath.Join(t.TempDir(), "copy")
			if err := copyUnchanged(to, from); !errors.Is(err, c.want) {
				t.Fatalf("the first copy returned %v, want %v", err, c.want)
			}
			if err := copyUnchanged(to, from); err != nil {
				t.Fatal(err)
			}
			copied, err := os.ReadDir(to)
			if err != nil || len(copied) != len(from.MapFS) {
				t.Fatalf("the second copy has %v: %v", copied, err)
			}
			for file, want := range from.MapFS {
				if got, err := os.ReadFile(filepath.Join(to, file)); err != nil || string(got) != string(want.Data) {
					t.Errorf("%s has %q, want %q: %v", file, got, want.Data, err)
				}
			}
		})
	}
}
