package awsapi

import (
	"net/url"
	"slices"
	"testing"
)

// FuzzRoute checks that labels survive escaping, and that a match has a value for each segment.
func FuzzRoute(f *testing.F) {
	f.Add("GET /a/{B}/{C+}", "/a/b/c/d", "x/y", "é /..")
	f.Fuzz(func(t *testing.T, pattern, path, first, second string) {
		if r, err := parseRoute(pattern, ""); err == nil {
			if values, ok := r.Match(r.method, path, r.query, nil); ok && (len(values) != len(r.segments) || slices.Contains(values, "")) {
				t.Errorf("%q matches %q with %q", pattern, path, values)
			}
		}
		r, _ := parseRoute("GET /{A}/{B+}", "")
		values, ok := r.Match("GET", "/"+url.PathEscape(first)+"/"+url.PathEscape(second), nil, nil)
		if ok != (first != "" && second != "") || ok && !slices.Equal(values, []string{first, second}) {
			t.Errorf("%q and %q match as %q, %v", first, second, values, ok)
		}
	})
}
