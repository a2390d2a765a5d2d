package arch

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestImportsGoDown(t *testing.T) {
	for _, p := range packages(t) {
		if entry, _ := layerOf(p.rel()); entry == "" {
			t.Errorf("%s is in no layer: add its folder to layers.go", p.rel())
			continue
		}
		for _, imp := range p.Imports {
			if imported, mine := ours(imp); mine && !mayImport(p.rel(), imported) {
				t.Errorf("%s imports %s, which is not in a lower layer: see layers.go", p.rel(), imported)
			}
		}
	}
}

func TestLayersCanFail(t *testing.T) {
	for _, c := range [][2]string{
		{"broker", "delivery/definition"},
		{"catalog/schema", "delivery/convert/hive"},
		{"service/catalogsvc", "node"},
		{"client", "broker"},
		{"client", "client/clienttest"},
		{"broker/metadata", "broker"},
		{"cluster", "broker/shardlog"},
		{"internal/domain/config", "auth"},
		{"node", "unlisted"},
	} {
		if mayImport(c[0], c[1]) {
			t.Errorf("%s may import %s", c[0], c[1])
		}
	}
}

// An exception needs a reason, and must be removed when the package fits its folder's layer.
func TestMisplacedPackages(t *testing.T) {
	if got, want := slices.Sorted(maps.Keys(misplaced)), slices.Sorted(slices.Values(nested())); !slices.Equal(got, want) {
		t.Errorf("there are reasons for %v, but layers lists %v", got, want)
	}
	needed := map[string]bool{}
	for _, p := range packages(t) {
		for _, imp := range p.Imports {
			if imported, mine := ours(imp); mine {
				needed[p.rel()] = needed[p.rel()] || !mayImport(folder(p.rel()), imported)
				needed[imported] = needed[imported] || !mayImport(p.rel(), folder(imported))
			}
		}
	}
	for pkg := range misplaced {
		if !needed[pkg] {
			t.Errorf("%s needs no exception: remove it from layers.go", pkg)
		}
	}
}

func folder(pkg string) string {
	first, _, _ := strings.Cut(pkg, "/")
	return first
}

// TestLayersAreDrawn compares layers with the table in docs/architecture.md.
func TestLayersAreDrawn(t *testing.T) {
	text, err := os.ReadFile("../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Layers\n")
	_, drawing, _ := strings.Cut(section, "```\n")
	drawing, _, _ = strings.Cut(drawing, "```")
	var drawn [][]string
	for line := range strings.Lines(drawing) {
		names, _, _ := strings.Cut(line, "  ")
		drawn = append(drawn, strings.Split(strings.TrimSpace(names), ", "))
	}
	if !slices.EqualFunc(drawn, layers, slices.Equal) {
		t.Errorf("docs/architecture.md draws\n%v\nbut layers.go has\n%v", drawn, layers)
	}
}
