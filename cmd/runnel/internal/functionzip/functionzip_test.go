package functionzip

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

type files map[string]string

func (f files) fs() fs.FS {
	m := fstest.MapFS{}
	for name, text := range f {
		m[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEntry(t *testing.T) {
	const py = "def record_handler(r): pass\ndef lambda_handler(event, context): pass\ndef other(e, c): pass"
	for _, c := range []struct {
		files           files
		given, deployed Entry
		want            string
	}{
		{files: files{"app.py": py, "util.py": "", "lib/x.py": py}, want: "{python3.13 app.lambda_handler}"},
		{files: files{"app.py": "handler = logging.StreamHandler()\n" + py}, want: "app.handler and app.lambda_handler"},
		{files: files{"a.mjs": "export const handler = async () => 1"}, want: "{nodejs22.x a.handler}"},
		{files: files{"a.js": "exports.handler = f"}, want: "{nodejs22.x a.handler}"},
		{files: files{"a.cjs": "module.exports = {\n  x,\n  handler,\n}"}, want: "{nodejs22.x a.handler}"},
		{files: files{"bootstrap": ""}, want: "{provided.al2023 bootstrap}"},
		{files: files{"bootstrap": ""}, given: Entry{Runtime: "provided"}, want: "{provided bootstrap}"},
		{files: files{"a.py": py, "b.py": py}, want: "several handlers"},
		{files: files{"a.py": "print(1)"}, want: "set --handler"},
		{files: files{"src/a.py": py}, given: Entry{Handler: "src.a.other"}, want: "{python3.13 src.a.other}"},
		{files: files{"a.py": py}, given: Entry{Handler: "a.typo"}, want: "does not define"},
		{files: files{"a.py": py}, given: Entry{Runtime: "python3.9"}, want: "{python3.9 a.lambda_handler}"},
		{files: files{"a.py": py}, deployed: Entry{"python3.9", "a.other"}, want: "{python3.9 a.other}"},
		{files: files{"a.py": py}, deployed: Entry{"python3.9", "a.handler"}, want: "{python3.9 a.lambda_handler}"},
		{files: files{"a.py": py}, deployed: Entry{"nodejs20.x", "a.other"}, want: "{python3.13 a.lambda_handler}"},
		{files: files{"a.rb": ""}, deployed: Entry{"ruby3.3", "a.run"}, want: "{ruby3.3 a.run}"},
	} {
		if got := fmt.Sprint((&Code{files: c.files.fs()}).Entry(c.given, c.deployed)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestPack(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	must(t, os.CopyFS(dir, files{
		"f/app.py": "x", "f/.env": "", "f/.git/HEAD": "", "f/lib/.libs/a": "", "f/lib/__pycache__/a": "",
		"notes.txt": "", "bad.zip": "", "tool": "", "escapes/a": "", "large.py": "",
	}.fs()))
	must(t, os.Chmod(in("tool"), 0o700))
	must(t, os.Symlink("app.py", in("f/link")))
	must(t, os.Symlink("../notes.txt", in("escapes/link")))
	must(t, os.Symlink("..", in("f/lib/up")))
	must(t, os.Symlink(".env", in("f/settings")))
	must(t, os.Truncate(in("large.py"), maxUnpackedBytes+1))
	folder, err := Pack(in("f"))
	must(t, err)
	must(t, os.WriteFile(in("f.zip"), folder.Zip, 0o600))

	p := newPacker()
	must(t, p.addLink("link", "app.py"))
	linked, err := p.finish(p.add(os.DirFS(dir), "f/app.py", "app.py"))
	must(t, err)
	must(t, os.WriteFile(in("linked.zip"), linked, 0o600))
	code, err := Pack(in("linked.zip"))
	must(t, err)
	if got := string(code.source("link")); got != "x" {
		t.Errorf("the source behind a link is %q", got)
	}
	const contents = "app.py:644 lib/.libs/a:644 lib/up:1000000777 link:644 settings:644 "
	for name, want := range map[string]string{"f": contents, "f.zip": contents, "f/app.py": "app.py:644 ", "tool": "bootstrap:755 "} {
		code, err := Pack(in(name))
		must(t, err)
		got := ""
		must(t, fs.WalkDir(code.files, ".", func(name string, entry fs.DirEntry, _ error) error {
			info, err := entry.Info()
			if err == nil && !entry.IsDir() {
				got += fmt.Sprintf("%s:%o ", name, info.Mode())
			}
			return err
		}))
		if got != want || want == contents && !bytes.Equal(code.Zip, folder.Zip) {
			t.Errorf("%s: got %q, want %q and reproducible bytes", name, got, want)
		}
	}
	for name, want := range map[string]string{
		"notes.txt": "is not a folder", "bad.zip": "not a valid zip", "missing": "no such file",
		"escapes": "inside the folder", "large.py": "too large",
	} {
		if _, err := Pack(in(name)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
