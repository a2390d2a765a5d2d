package awsapi

import (
	"net/http"
	"net/http/httptest"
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
