package arch

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestPublicSurface keeps the packages that other modules can import from growing in number, because
// every release freezes their names. testdata/public.txt lists them. Add only the top package of a new service.
func TestPublicSurface(t *testing.T) {
	text, err := os.ReadFile("testdata/public.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Fields(string(text))
	var public []string
	for _, p := range packages(t) {
		if p.Name != "main" && !isInternal(p.rel()) && declaresAnything(t, p) {
			public = append(public, p.rel())
		}
	}
	for _, pkg := range unexpectedPublic(public, released) {
		t.Errorf("%s is a new importable package: move it under an internal/ directory", pkg)
	}
	for _, pkg := range released {
		if !slices.Contains(public, pkg) {
			t.Errorf("%s is released, and must stay importable", pkg)
		}
	}
}

func TestPublicSurfaceCanFail(t *testing.T) {
	got := unexpectedPublic([]string{"service", "service/logsvc", "client/mirror", "clientele", "proto/runnel/v2"}, []string{"service"})
	if want := []string{"service/logsvc", "clientele"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func unexpectedPublic(public, released []string) []string {
	return slices.DeleteFunc(slices.Clone(public), func(pkg string) bool {
		return under(pkg, "client", "proto") || slices.Contains(released, pkg)
	})
}

func isInternal(pkg string) bool { return strings.Contains("/"+pkg+"/", "/internal/") }

// declaresAnything is false for a directory of tests that has only a package comment beside them.
func declaresAnything(t *testing.T, p pkg) bool {
	t.Helper()
	return slices.ContainsFunc(p.GoFiles, func(name string) bool {
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		return len(f.Decls) > 0
	})
}
