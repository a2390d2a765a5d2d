package dirindex

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestExchangedFilesStayListed(t *testing.T) {
	c, path, outside := tinyCache(t, true), t.TempDir(), t.TempDir()
	fill(path, 0, 20)
	fill(outside, 0, 1)
	check(t, c, path, "")
	for _, pair := range [][2]string{{path + "/1", path + "/2"}, {outside + "/0", path + "/3"}, {path + "/4", outside + "/0"}} {
		if err := unix.Renameat2(unix.AT_FDCWD, pair[0], unix.AT_FDCWD, pair[1], unix.RENAME_EXCHANGE); err != nil {
			t.Fatal(err)
		}
		check(t, c, path, "")
	}
}
