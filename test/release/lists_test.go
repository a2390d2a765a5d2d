//go:build release

package release

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var writeLists = flag.Bool("write-lists", false, "replace the stored lists of the last release with what its build yields")

// listPath names a stored list. Only the last release has lists, because its names, flags, routes and
// metrics include those of the earlier ones.
func listPath(name string) string { return filepath.Join("testdata", lastRelease.String(), name) }

func readList(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(listPath(name))
	check(t, err)
	return text
}

// listOf returns the result of observe, which needs the release's build. With -short it returns the
// stored result instead. Otherwise the two must be equal, so that editing a list cannot hide a break.
func listOf[M ~map[string]V, V any](t *testing.T, r release, name string, observe func() M) M {
	t.Helper()
	if r != lastRelease {
		return observe()
	}
	if testing.Short() {
		return decode[M](t, readList(t, name))
	}
	observed := observe()
	if *writeLists && !t.Failed() {
		writeFile(t, listPath(name), formatList(t, observed))
	}
	actual, stored := document{}, document{}
	actual.add(t, name, observed)
	stored.add(t, name, json.RawMessage(readList(t, name)))
	wantFaithfulList(t, name, diffDocuments(actual, stored), diffDocuments(stored, actual))
	return observed
}

func wantFaithfulList(t *testing.T, name string, lacking, surplus breaks) {
	t.Helper()
	if len(lacking)+len(surplus) > 0 {
		t.Errorf("%s does not describe the release; if you have extended the test, run it with -write-lists\n"+
			"from the release to the list:\n%s\nfrom the list to the release:\n%s", listPath(name), lacking, surplus)
	}
}

// formatList returns a JSON object with one member on each line, so that a diff shows what has changed.
func formatList[M ~map[string]V, V any](t testing.TB, list M) string {
	t.Helper()
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(list)) {
		object, err := json.Marshal(M{key: list[key]})
		check(t, err)
		lines = append(lines, string(object[1:len(object)-1]))
	}
	return "{\n" + strings.Join(lines, ",\n") + "\n}\n"
}
