package objectstore

import (
	"errors"
	"os"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

func TestLinksStayInTheirBucket(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	all, err := Open(ctx, Config{Location: dir})
	check(err, os.MkdirAll(dir+"/one/real", 0o755), os.Mkdir(dir+"/two", 0o755), os.WriteFile(dir+"/two/secret", nil, 0o644),
		os.Symlink("../two", dir+"/one/link"), os.Symlink("../two/secret", dir+"/one/file"),
		os.Symlink("real", dir+"/one/inner"), os.Symlink("one", dir+"/alias"))
	one, err := all.Bucket("one", "")
	check(err)
	located, file, err := all.Locate(dir + "/one/file")
	check(err)
	put := func(to destination.Store, name string) error {
		o, _ := deliverytest.Content(name, 10)
		return to.Put(ctx, o)
	}
	archive := one.(destination.Archive)
	for name, err := range archive.List(ctx, "link/", "") {
		if err == nil {
			t.Errorf("listed %s", name)
		}
	}
	_, getErr := located.Get(ctx, file, 10)
	_, openErr := archive.Open(ctx, "link/secret")
	for call, err := range map[string]error{
		"Put": put(one, "link/k"), "Put in a new folder": put(one, "link/new/k"),
		"Get": getErr, "Open": openErr, "Remove": archive.Remove(ctx, "link/secret"),
	} {
		if err == nil {
			t.Errorf("%s followed a link into another bucket", call)
		}
	}
	if files, _ := os.ReadDir(dir + "/two"); len(files) != 1 || files[0].Name() != "secret" {
		t.Errorf("the other bucket has %v", files)
	}

	check(put(one, "inner/new/k"), put(located, "alias/k"), put(located, "k"))
	check(os.Remove(dir+"/one/real/new/k"), os.Remove(dir+"/one/k"), os.Remove(dir+"/k"))
	fresh, err := all.Bucket("fresh", "")
	check(err)
	deliverytest.Archive(t, fresh.(destination.Archive))
}
