package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFoldersOfOtherWritersAreSynced(t *testing.T) {
	f := openFixture(t, t.TempDir())
	ok(f.write("k", "creates the store's own folders"))
	ok(os.MkdirAll(f.top+"/new/d/e", 0o755))
	b := must(f.store.Bucket("new"))
	defer b.Close()
	put := func(key, failing, want string) error {
		t.Helper()
		var synced []string
		f.store.sync = func(file *os.File) error {
			name := must(filepath.Rel(f.top, file.Name()))
			if !strings.HasPrefix(name, ".s3") {
				synced = append(synced, name)
			}
			if name == failing {
				return unix.EIO
			}
			return nil
		}
		_, err := b.Put(ctx, key, text(""), csv, Condition{})
		if got := strings.Join(synced, " "); got != want {
			t.Errorf("%s: synced %q, want %q", key, got, want)
		}
		return err
	}
	f.expect(put("d/e/first", "new/d", ". new new/d"), unix.EIO)
	ok(put("d/e/retry", "", "new/d new/d/e"))
	ok(put("d/e/known", "", "new/d/e"))
	ok(os.RemoveAll(f.top + "/new/d"))
	ok(os.MkdirAll(f.top+"/new/d/e", 0o755)) // ext4 reuses free inode numbers at once
	ok(put("d/e/", "", "new new/d new/d/e"))
}
