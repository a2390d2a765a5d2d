package arch

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// TestPackageMap checks that docs/architecture.md lists the first two levels of directories that have
// packages, and no directory that has been removed.
func TestPackageMap(t *testing.T) {
	const root, page = "../..", "docs/architecture.md"
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	_, tree, _ := strings.Cut(string(text), "```text\n")
	tree, _, _ = strings.Cut(tree, "```")
	listed := treePaths(t, tree)
	for _, p := range packages(t) {
		levels := strings.Split(p.rel(), "/")
		if dir := path.Join(levels[:min(len(levels), 2)]...); !listed[dir] {
			t.Errorf("%s does not list %s: add it under Packages", page, dir)
		}
	}
	for dir := range listed {
		if _, err := os.Stat(filepath.Join(root, dir)); err != nil {
			t.Errorf("%s lists %s: %v", page, dir, err)
		}
	}
}

// treePaths returns the paths in a directory tree. Each line is indented by two
// spaces per level and has comma-separated names, two spaces and a description.
func treePaths(t *testing.T, tree string) map[string]bool {
	t.Helper()
	paths := map[string]bool{}
	parents := []string{""} // by level
	for line := range strings.Lines(tree) {
		level := (len(line) - len(strings.TrimLeft(line, " "))) / 2
		if level >= len(parents) {
			t.Fatalf("line is indented too far: %q", line)
		}
		names, _, _ := strings.Cut(strings.TrimSpace(line), "  ")
		for name := range strings.SplitSeq(names, ", ") {
			dir := path.Join(parents[level], name)
			paths[dir] = true
			parents = append(parents[:level+1], dir)
		}
	}
	return paths
}
