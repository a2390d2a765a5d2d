package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestVersionIsTheNewestRelease checks that a binary built without linker flags, as this test is, prints the
// number that the changelog and the Helm chart have.
func TestVersionIsTheNewestRelease(t *testing.T) {
	t.Parallel()
	printed := call(t, "", "version").out
	for file, pattern := range map[string]string{
		"../../CHANGELOG.md":            `(?m)^## (\d+\.\d+\.\d+) `,
		"../../deploy/chart/Chart.yaml": `(?m)^appVersion: (.*)$`,
		"version.go":                    `(?m)^var version = "(.*)"$`, // as the Makefile reads it
	} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(pattern).FindSubmatch(text)
		if found == nil {
			t.Errorf("%s names no version", file)
		} else if !strings.HasPrefix(printed, "runnel "+string(found[1])+" (") {
			t.Errorf("%s has version %s, but runnel version prints %q", file, found[1], printed)
		}
	}
}
