package installed

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyCompleteVersionsAreFound(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	const name = "test-program"
	u, err := Begin(Root(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if _, err := Begin(Root(), name); err == nil || !strings.Contains(err.Error(), "another installation") {
		t.Errorf("a second installation got %v", err)
	}
	if err := os.MkdirAll(filepath.Join(u.dir, "killed/tmp"), 0o700); err != nil {
		t.Fatal(err)
	}
	failure := errors.New("interrupted")
	for _, step := range []struct {
		version              string
		result               error
		during, after, files string
	}{
		{"a", failure, "", "", "killed lock"},
		{"a", nil, "", "a", "a current lock"},
		{"b", failure, "a", "a", "a current lock"},
		{"b", nil, "a", "b", "a b current lock"},
		{"c", nil, "b", "c", "b c current lock"},
		{"c", failure, "c.old", "c", "b c current lock"}, // a repair
		{"c", nil, "c.old", "c", "c current lock"},
	} {
		found := func() string { return strings.TrimPrefix(Find(name), u.dir+"/") }
		err := u.Install(step.version, func(dir string) error {
			if left, _ := os.ReadDir(dir); found() != step.during || len(left) > 0 {
				t.Errorf("%+v: found %q during the installation, which began with %v", step, found(), left)
			}
			return errors.Join(os.WriteFile(filepath.Join(dir, "file"), nil, 0o600), step.result)
		})
		var files []string
		entries, _ := os.ReadDir(u.dir)
		for _, entry := range entries {
			files = append(files, entry.Name())
		}
		if !errors.Is(err, step.result) || found() != step.after || strings.Join(files, " ") != step.files {
			t.Errorf("%+v: got %v, found %q among %v", step, err, found(), files)
		}
	}
}

func TestBeginNeedsAHome(t *testing.T) {
	if _, err := Begin(".local/share", DuckDB); err == nil || !strings.Contains(err.Error(), "set HOME") {
		t.Errorf("got %v", err)
	}
}

func TestBeginRestoresAfterAKilledRebuild(t *testing.T) {
	for _, target := range []string{"a", "a.old"} {
		dir := filepath.Join(t.TempDir(), Jobs)
		if err := errors.Join(os.MkdirAll(dir+"/a.old/bin", 0o700), os.Symlink(target, dir+"/current")); err != nil {
			t.Fatal(err)
		}
		u, err := Begin(filepath.Dir(dir), Jobs)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(dir + "/current/bin"); errors.Join(err, u.Close()) != nil || u.Current() != dir+"/a" {
			t.Errorf("with a link to %s, the current version is %q: %v", target, u.Current(), err)
		}
	}
}
