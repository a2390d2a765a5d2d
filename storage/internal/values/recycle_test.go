package values

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestOnlyUnusedIntactFilesAreRecycled(t *testing.T) {
	value := []byte("value")
	ref := Ref{File: 1, Length: uint32(len(value)), Checksum: Checksum(value)}
	check := func(f *Files, ref Ref, during func() error) error {
		_, err := f.Check(1, []Ref{ref}, func(int) error { return during() })
		return err
	}
	for name, c := range map[string]struct {
		remove func(*Files) error
		want   bool
	}{
		"after a read": {func(f *Files) error {
			f.ReadCached(1, make([]byte, 1), 0)
			return f.Remove(1)
		}, true},
		"during a read": {func(f *Files) error {
			h, err := f.acquire(1)
			if err != nil {
				return err
			}
			defer h.release()
			return f.Remove(1)
		}, false},
		"after a check": {func(f *Files) error {
			_ = check(f, ref, func() error { return nil })
			return f.Remove(1)
		}, true},
		"during a check": {func(f *Files) error { return check(f, ref, func() error { return f.Remove(1) }) }, false},
		"after a failed check": {func(f *Files) error {
			_ = check(f, Ref{File: 1, Length: ref.Length}, func() error { return nil })
			return f.Remove(1)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			files := NewFiles(vfs.NewMem(), "")
			defer files.Close()
			f, err := files.fs.Create(files.path(1, journalSuffix), vfs.WriteCategoryUnspecified)
			if err == nil {
				_, err = f.WriteAt(value, 0)
			}
			if err != nil {
				t.Fatal(err)
			}
			got := !c.want
			files.RecycleWith(func(_ uint32, unused func() bool) error { got = unused(); return nil })
			if err := c.remove(files); err != nil || got != c.want {
				t.Errorf("reusable: %t, want %t; error: %v", got, c.want, err)
			}
			if len(files.descriptors)+len(files.distrusted) > 0 {
				t.Errorf("the removed file is still tracked: %v, %v", files.descriptors, files.distrusted)
			}
		})
	}
}
