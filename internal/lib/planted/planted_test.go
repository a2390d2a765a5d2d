package planted

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every bug has a line in suites.txt, and the test named there exists.
func TestEveryBugHasASuite(t *testing.T) {
	read := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	var bugs, suites []string
	for _, m := range regexp.MustCompile(`Bug\s+= "(.+)"`).FindAllStringSubmatch(read("planted.go"), -1) {
		bugs = append(bugs, m[1])
	}
	for line := range strings.Lines(read("suites.txt")) {
		f := strings.Fields(line)
		if strings.HasPrefix(line, "#") {
			continue
		}
		if len(f) < 3 {
			t.Fatalf("%q names no bug, package and test", line)
		}
		suites = append(suites, f[0])
		files, err := filepath.Glob(filepath.Join("../../..", f[1], "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(files, func(file string) bool { return strings.Contains(read(file), "func "+f[2]+"(") }) {
			t.Errorf("%s must be caught by %s, but %s has no such test", f[0], f[2], f[1])
		}
	}
	slices.Sort(bugs)
	slices.Sort(suites)
	if !slices.Equal(bugs, suites) || len(bugs) < 15 {
		t.Errorf("the bugs are %v, those with suites are %v", bugs, suites)
	}
}

// A program that is shipped has no bug in it.
func TestNoneIsOn(t *testing.T) {
	t.Setenv("RUNNEL_PLANTED", string(SkipSync))
	if On(SkipSync) {
		t.Error("a bug is in a build that did not ask for it")
	}
}
