package sigv4

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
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

func TestSignedHeaderInTheQuery(t *testing.T) {
	for _, c := range []struct {
		service, query, header, sent string
		ok                           bool
	}{
		{"s3", "x-amz-acl=private", "X-Amz-Acl", "", true},
		{"s3", "Cache-Control=private", "Cache-Control", "", true},
		{"s3", "x-amz-acl=private", "X-Amz-Acl", "private", true},
		{"s3", "x-amz-acl=private", "X-Amz-Acl", "public-read", false},
		{"s3", "x-amz-acl=public-read", "X-Amz-Acl", "", false},
		{"s3", "x-amz-acl=private&X-Amz-Acl=public-read", "X-Amz-Acl", "", false},
		{"s3", "", "X-Amz-Acl", "", false},
		{"s3", "x-amz-copy-source=private", "X-Amz-Copy-Source", "", false},
		{"lambda", "x-amz-acl=private", "X-Amz-Acl", "", false},
	} {
		r := httptest.NewRequest(http.MethodPut, "/bucket/key?"+c.query, nil)
		r.Header.Set(c.header, "private")
		signed, _, err := v4.NewSigner().PresignHTTP(t.Context(), aws.Credentials{AccessKeyID: exampleID, SecretAccessKey: exampleSecret},
			r, hashHex(nil), c.service, "eu-west-1", kinesisTime, func(o *v4.SignerOptions) { o.DisableHeaderHoisting = true })
		if err != nil {
			t.Fatal(err)
		}
		r = httptest.NewRequest(http.MethodPut, signed, nil)
		if c.sent != "" {
			r.Header.Set(c.header, c.sent)
		}
		if err := verify(NewVerifier(), r, nil, Terms{exampleSecret, c.service, kinesisTime}); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
