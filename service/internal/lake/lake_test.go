package lake

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestParse(t *testing.T) {
	for _, url := range []string{"", "/data", "file:///data", "s3://", "s3:///a", "s3://../a", "s3://.s3/tmp", "s3://b/../c", "s3://b//a", "s3://b/a\n", "s3://b*/a"} {
		if _, err := Parse(url); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("%q: %v", url, err)
		}
	}
	if got := must(Parse("s3a://b/a%2F")).Join("c").String(); got != "s3://b/a%2F/c" {
		t.Error(got)
	}
}

func TestView(t *testing.T) {
	ctx, dir, table, denied := t.Context(), t.TempDir(), Location{"b", "t"}, ""
	expect := func(err error, code stream.Code) {
		if t.Helper(); stream.CodeOf(err) != code || strings.Contains(err.Error(), dir) {
			t.Errorf("got %v, want %v", err, code)
		}
	}
	v := must(InDirectory(dir)).For("", func(action, resource string) error {
		if action+" "+resource == denied {
			return stream.Errorf(stream.CodeAccessDenied, "denied")
		}
		return nil
	})
	defer v.Close()
	put := func(key, content string) error { return v.Put(ctx, Location{"b", key}, strings.NewReader(content)) }
	expect(put("t/a", ""), stream.CodeNotFound)
	must(0, errors.Join(os.Mkdir(dir+"/b", 0o755), put("t/*", "star"), put("t/d/a", "plain"), put("t/marker/", ""), put("t2/a", "other"),
		os.Symlink("../t2", dir+"/b/t/folder"), os.Symlink("../t2/a", dir+"/b/t/file")))

	var objects []Object
	for o, err := range v.List(ctx, table) {
		objects = append(objects, must(o, err))
	}
	if folders := must(v.Folders(ctx, table)); len(objects) != 2 || !slices.Equal(folders, []string{"d", "marker"}) {
		t.Fatalf("objects %v, folders %v", objects, folders)
	}
	for key, code := range map[string]stream.Code{"file": stream.CodeNotFound, "folder/a": stream.CodeNotFound, "../t2/a": stream.CodeInvalidArgument} {
		_, err := v.Open(ctx, table.Join(key))
		expect(err, code)
	}

	budget := int64(8)
	scratch := Scratch{t.TempDir(), func(bytes int64) error {
		if budget -= bytes; budget < 0 {
			return stream.Errorf(stream.CodeLimitExceeded, "full")
		}
		return nil
	}}
	paths := must(v.Local(ctx, objects, scratch))
	if filepath.Dir(paths[0]) != scratch.Dir || string(must(os.ReadFile(paths[0]))) != "star" || paths[1] != dir+"/b/t/d/a" {
		t.Errorf("paths %q", paths)
	}
	local := func() error { _, err := v.Local(ctx, objects, scratch); return err }
	must(0, put("t/*", "it has grown"))
	expect(local(), stream.CodeUnavailable)
	expect(local(), stream.CodeLimitExceeded)

	for right, use := range map[string]func() error{
		"s3:GetObject arn:aws:s3:::b/t/d/a":    local,
		"s3:PutObject arn:aws:s3:::b/new":      func() error { return put("new", "") },
		"s3:DeleteObject arn:aws:s3:::b/t/d/a": func() error { return v.Delete(ctx, objects[1].Location) },
		"s3:ListBucket arn:aws:s3:::b/t/":      func() error { _, err := v.Folders(ctx, table); return err },
	} {
		denied = right
		expect(use(), stream.CodeAccessDenied)
	}
}

func TestDownloadStopsWhenTheDiskFills(t *testing.T) {
	const size = 100 << 20
	dir := t.TempDir()
	must(0, errors.Join(os.Mkdir(dir+"/b", 0o755), os.WriteFile(dir+"/b/*", nil, 0o644), os.Truncate(dir+"/b/*", size)))
	v := must(InDirectory(dir)).For("", func(_, _ string) error { return nil })
	defer v.Close()
	full, checks := errors.New("another query has taken the space"), 0
	scratch := Scratch{t.TempDir(), func(int64) error {
		if checks++; checks > 1 {
			return full
		}
		return nil
	}}
	_, err := v.Local(t.Context(), []Object{{Location: Location{"b", "*"}, Size: size}}, scratch)
	if copied := must(must(os.ReadDir(scratch.Dir))[0].Info()).Size(); err != full || copied == size {
		t.Errorf("copied %d bytes, error %v", copied, err)
	}
}
