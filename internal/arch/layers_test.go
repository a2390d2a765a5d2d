package arch

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestImportsGoDown(t *testing.T) {
	for _, p := range packages(t) {
		if layerOf(p.rel()) < 0 {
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
		{"client", "kv"},
		{"client", "node"},
		{"broker", "client"},
		{"cluster", "broker/shardlog"},
		{"internal/config", "storage"},
		{"auth", "internal/config"},
		{"unlisted", "stream"},
		{"node", "unlisted"},
	} {
		if mayImport(c[0], c[1]) {
			t.Errorf("%s may import %s", c[0], c[1])
		}
	}
}

func TestUpwardImportsAreNeeded(t *testing.T) {
	for tree, allowed := range upward {
		for _, target := range allowed {
			needed := slices.ContainsFunc(packages(t), func(p pkg) bool {
				return under(p.rel(), tree) && slices.ContainsFunc(p.Imports, func(imp string) bool { return under(imp, self+target) })
			})
			if !needed || goesDown(tree, target) {
				t.Errorf("%s needs no exception for %s: remove it from layers.go", tree, target)
			}
		}
	}
}

// TestLayersAreDrawn compares layers with the table in docs/internals/architecture.md.
func TestLayersAreDrawn(t *testing.T) {
	text, err := os.ReadFile("../../docs/internals/architecture.md")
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
		t.Errorf("docs/internals/architecture.md draws\n%v\nbut layers.go has\n%v", drawn, layers)
	}
}
