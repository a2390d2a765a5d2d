package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// Without a seed from TestMain, rapid draws its own, and two runs of one commit test different things.
func TestPropertiesAreSeeded(t *testing.T) {
	seeds := regexp.MustCompile(`testenv\.(SeedProperties|PropertyChecks)\(`)
	for _, p := range packages(t) {
		if !slices.Contains(p.allImports(), "pgregory.net/rapid") {
			continue
		}
		files, err := filepath.Glob(filepath.Join(p.Dir, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		seeded := slices.ContainsFunc(files, func(file string) bool {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			return seeds.Match(text)
		})
		if !seeded {
			t.Errorf("%s uses rapid, so its TestMain must call testenv.SeedProperties", p.rel())
		}
	}
}
