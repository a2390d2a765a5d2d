package kinesis

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCompatibilityDocument checks that docs/reference/compatibility.md lists every operation, and that
// the tests which it names are there.
func TestCompatibilityDocument(t *testing.T) {
	const root = "../../.."
	text, err := os.ReadFile(filepath.Join(root, "docs", "reference", "compatibility.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "\n## Operations\n")
	table, _, _ = strings.Cut(table, "\n## ")
	for _, op := range Service(&fake{t: t}, Config{}).Operations {
		if len(regexp.MustCompile(`\b`+op.Name+`\b`).FindAllString(table, -1)) != 1 {
			t.Errorf("%s is not in the table of operations once", op.Name)
		}
	}
	tests := testNames(t, root)
	for _, name := range regexp.MustCompile("`([Tt]est_?[A-Z_a-z0-9]+)`").FindAllStringSubmatch(string(text), -1) {
		if !tests[name[1]] {
			t.Errorf("there is no test %s", name[1])
		}
	}
}

// testNames are the names of all tests, in Go and Python.
func testNames(t *testing.T, root string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	function := regexp.MustCompile(`(?m)^(?:func|def) ([Tt]est\w+)\(`)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		base := filepath.Base(path)
		switch {
		case err != nil:
			return err
		case d.IsDir() && strings.HasPrefix(base, ".") && base != "..":
			return filepath.SkipDir
		case !strings.HasSuffix(base, "_test.go") && !(strings.HasPrefix(base, "test_") && strings.HasSuffix(base, ".py")):
			return nil
		}
		source, err := os.ReadFile(path)
		for _, f := range function.FindAllSubmatch(source, -1) {
			names[string(f[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
