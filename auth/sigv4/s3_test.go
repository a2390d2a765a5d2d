package sigv4

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"
)

func TestS3Path(t *testing.T) {
	for host, want := range map[string]string{
		"localhost:4567": "/k", "s3.localhost": "/k", "runnel.localhost": "/k", "[::1]:1": "/k", "b.example.com": "/k",
		"B.localhost:4567": "/b/k", "a.b.s3.localhost": "/a.b/k",
		"localhost.localstack.cloud:4566": "/k", "s3.localhost.localstack.cloud": "/k", "s3.eu-west-1.localhost.localstack.cloud": "/k",
		"b.localhost.localstack.cloud": "/b/k", "a.b.s3.localhost.localstack.cloud:4566": "/a.b/k", "b.s3.us-gov-west-1.localhost.floci.io": "/b/k",
		"logs3.localhost.floci.io": "/logs3/k", "b.localhost.localstack.cloud.example.com": "/k",
	} {
		if got := S3Path(&http.Request{Host: host, URL: &url.URL{Path: "/k"}}); got != want {
			t.Errorf("%s: %s, want %s", host, got, want)
		}
	}
}

// presignedV2 is what botocore signs for GET /bucket/key with the secret "secret".
const presignedV2 = "AWSAccessKeyId=key&Signature=3KdzNNbZx%2B%2B92VPUgaNcwdddusg%3D&Expires=1000"

func verifiesV2(query, service string, now int64) bool {
	r := httptest.NewRequest(http.MethodGet, "/bucket/key", nil)
	r.URL.RawQuery = query
	s, err := Read(r)
	return err == nil && NewVerifier().Verify(&s, r, PayloadOf(nil), Terms{"secret", service, time.Unix(now, 0)}) == nil
}

func TestVersion2(t *testing.T) {
	if !verifiesV2(presignedV2, "s3", 1000) || verifiesV2(presignedV2, "s3", 1001) || verifiesV2(presignedV2, "sts", 1000) {
		t.Error("the URL must be valid only for S3, and only until it expires")
	}
}

func FuzzVersion2(f *testing.F) {
	for _, more := range []string{"", "&tagging", "&X-Amz-Acl=x", "&response-content-type=text/html", "&%zz"} {
		f.Add(presignedV2 + more)
	}
	f.Fuzz(func(t *testing.T, query string) {
		q, _ := url.ParseQuery(query)
		if verifiesV2(query, "s3", 0) && (q.Get("Expires") != "1000" || q.Has("tagging") || q.Has("X-Amz-Acl") || q.Has("response-content-type")) {
			t.Error("a changed URL is accepted")
		}
	})
}
