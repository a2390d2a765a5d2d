package policy

import (
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth/deny"
)

// words returns all texts of up to n pieces.
func words(n int, pieces ...string) []string {
	all, last := []string{""}, []string{""}
	for range n {
		var next []string
		for _, w := range last {
			for _, p := range pieces {
				next = append(next, w+p)
			}
		}
		all, last = append(all, next...), next
	}
	return all
}

// expand returns the names of a set, with texts long enough for the patterns of the test.
func expand(names string) []string {
	i := strings.IndexAny(strings.NewReplacer(deny.AnyText, "T", deny.AnyDigit, "D").Replace(names), "TD")
	if i < 0 {
		return []string{names}
	}
	fillings := []string{"1", "2"}
	if names[i] == deny.AnyText[0] {
		fillings = words(3, "a", "1")
	}
	var all []string
	for _, rest := range expand(names[i+1:]) {
		for _, f := range fillings {
			all = append(all, names[:i]+f+rest)
		}
	}
	return all
}

// TestMatchSet compares every short pattern and set with matching the set's names one by one.
func TestMatchSet(t *testing.T) {
	for _, set := range words(3, "a", "1", deny.AnyText, deny.AnyDigit) {
		names := expand(set)
		for _, pattern := range words(3, "a", "1", "*", "?") {
			some := slices.ContainsFunc(names, func(name string) bool { return glob(pattern, name, false) })
			if got := matchSet(pattern, set, false); got != some {
				t.Errorf("%q matches some of %q: got %v", pattern, set, got)
			}
			if matchSet(pattern, set, true) && slices.ContainsFunc(names, func(name string) bool { return !glob(pattern, name, false) }) {
				t.Errorf("%q does not match all of %q", pattern, set)
			}
		}
	}
	if !matchSet("a/?/*", "a/"+deny.AnyDigit+"/"+deny.AnyText+"/b", true) {
		t.Error("a pattern that covers a set was not recognized")
	}
}
