package awsapi

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

func TestMostSpecificRouteWins(t *testing.T) {
	s := Service{Protocol: RESTXML, SigningName: "s3", Unsigned: true}
	for _, route := range []string{
		"PUT /{Bucket}/{Key+}", "PUT /{Bucket}/{Key+}?uploadId", "PUT /{Bucket}", "PUT /{Bucket}?list-type=2", "PUT /v1/tags/{Arn}", "PUT /",
	} {
		s.Operations = append(s.Operations, Operation{Name: route, Route: route})
	}
	s.Operations = append(s.Operations, Operation{Name: "copy", Route: "PUT /{Bucket}/{Key+}?uploadId", RouteHeader: "x-amz-copy-source"})
	routes := newRouter([]Service{s})
	for _, c := range []struct{ target, copySource, want string }{
		{"/", "", "PUT / "},
		{"/b", "", "PUT /{Bucket} b"},
		{"/b/?list-type=1", "", "PUT /{Bucket} b"},
		{"/b/?list-type=2", "", "PUT /{Bucket}?list-type=2 b"},
		{"/b//a%20b/../", "x", "PUT /{Bucket}/{Key+} b,/a b/../"},
		{"/b/k?uploadId=7", "", "PUT /{Bucket}/{Key+}?uploadId b,k"},
		{"/b/k?uploadId=7", "x", "copy b,k"},
		{"/v1/tags/a%2Fb", "", "PUT /v1/tags/{Arn} v1,tags,a/b"},
		{"/v1/tags/a/b", "", "PUT /{Bucket}/{Key+} v1,tags/a/b"},
		{"//k", "", ""},
	} {
		r := httptest.NewRequest(http.MethodPut, c.target, nil)
		if c.copySource != "" {
			r.Header.Set("X-Amz-Copy-Source", c.copySource)
		}
		got := ""
		if found := routes.find(r); found.op != nil {
			got = found.op.Name + " " + strings.Join(found.values, ",")
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.target, got, c.want)
		}
	}
}

// FuzzRoute checks that labels survive escaping, and that a match has a value for each segment.
func FuzzRoute(f *testing.F) {
	f.Add("GET /a/{B}/{C+}", "/a/b/c/d", "x/y", "é /..")
	f.Fuzz(func(t *testing.T, pattern, path, first, second string) {
		if r, err := parseRoute(pattern, ""); err == nil {
			if values, ok := r.match(r.method, path, r.query, nil); ok && (len(values) != len(r.segments) || slices.Contains(values, "")) {
				t.Errorf("%q matches %q with %q", pattern, path, values)
			}
		}
		r, _ := parseRoute("GET /{A}/{B+}", "")
		values, ok := r.match("GET", "/"+url.PathEscape(first)+"/"+url.PathEscape(second), nil, nil)
		if ok != (first != "" && second != "") || ok && !slices.Equal(values, []string{first, second}) {
			t.Errorf("%q and %q match as %q, %v", first, second, values, ok)
		}
	})
}
