package store

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/dirindex"
)

// lookupIgnoringCase finds a name as the file system of macOS does.
func lookupIgnoringCase(dir folder, name string) (*unix.Stat_t, error) {
	own := must(dir.child("."))
	defer own.Close()
	for entry := range dirindex.Scan(own.File) {
		if entry = strings.TrimSuffix(entry, "/"); strings.EqualFold(entry, name) {
			return dir.stat(entry)
		}
	}
	return nil, unix.ENOENT
}

func TestKeysThatTheFileSystemConfusesAreRejected(t *testing.T) {
	f := openFixture(t, t.TempDir())
	f.store.lookup = lookupIgnoringCase
	put := func(key, content string) error {
		return failure(f.Put(ctx, key, text(content), Attributes{}, Condition{}))
	}
	ok(put("eu/Orders.csv", "first"))
	ok(put("eu/Orders.csv", "second"))
	ok(put("eu/other.csv", "other"))
	ok(put("Marker/", ""))
	for _, key := range []string{"eu/orders.csv", "EU/Orders.csv", "EU/new.csv", "EU", "marker/"} {
		for call, err := range map[string]error{
			"Put": put(key, ""), "Open": failure(f.Open(key)), "SetTags": f.SetTags(ctx, key, nil), "Delete": f.Delete(ctx, Deletion{Key: key})[0],
		} {
			if !errors.Is(err, ErrClash) || !strings.Contains(err.Error(), "letter case") {
				t.Errorf("%s of %s returned %v", call, key, err)
			}
		}
	}
	if content := string(must(os.ReadFile(f.path("eu/Orders.csv")))); content != "second" {
		t.Errorf("the object holds %q", content)
	}
	for prefix, want := range map[string]int{"eu/": 2, "EU/": 0} {
		if page := must(f.List(ctx, Query{Prefix: prefix, Limit: 10})); len(page.Objects) != want {
			t.Errorf("the prefix %s has %v", prefix, page.Objects)
		}
	}
	ok(f.Delete(ctx, Deletion{Key: "eu/Orders.csv"})[0])
	ok(put("eu/orders.csv", "the name is free again"))
}
