package service_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

func (e *s3Endpoint) expectForHost(host, request string, status int, part string) {
	e.tb.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(e.tb.Context(), method, e.url+path, nil)
	e.check(err)
	r.Host, r.Close = host, true
	response, err := testnet.HTTPClient(e.tb).Do(r)
	e.check(err)
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != status || !strings.Contains(string(body), part) {
		e.tb.Errorf("%s for %s: %d %.300s; want %d with %q", request, host, response.StatusCode, body, status, part)
	}
}

func TestForeignHostOnLoopback(t *testing.T) {
	s3, admin := &s3Endpoint{tb: t}, &s3Endpoint{tb: t}
	testcluster.Start(t, broker.Config{}, s3.serving(t.TempDir()), func(cfg *node.Config) {
		cfg.Admin, cfg.CORSOrigins = admin.listen(), []string{"https://proxy.example.com"}
	})
	s3.expect("PUT /lake", "", 200, "")
	s3.expect("PUT /lake/k", "private", 200, "")
	const foreign = "rebound.example.net:4567"
	for _, request := range []string{"GET /lake/k", "GET /lake?uploads", "PUT /lake/k", "DELETE /lake/k"} {
		s3.expectForHost(foreign, request, 403, "--cors-origin")
	}
	s3.expectForHost(foreign, "HEAD /lake/k", 403, "")
	s3.expectForHost(foreign, "GET /query-executions/1/results?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=K/20260101/us-east-1/athena/aws4_request"+
		"&X-Amz-Date=20260101T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature="+strings.Repeat("0", 64), 403, "--cors-origin")
	// Monitors reach a node through proxies, under any name.
	admin.expectForHost(foreign, "GET /metrics", 200, "runnel_")
	s3.expectForHost(foreign, "GET /?Action=GetCallerIdentity&Version=2011-06-15", 200, "<Account>")
	for _, host := range []string{"runnel", "proxy.example.com", "s3.localhost.localstack.cloud:4566"} {
		s3.expectForHost(host, "GET /lake/k", 200, "private")
	}
}

func TestUnsupportedSignaturesAreNamed(t *testing.T) {
	const (
		headerV2 = "Authorization: AWS KEY:c2lnbmF0dXJl"
		queryV2  = "Action=GetCallerIdentity&Version=2011-06-15&AWSAccessKeyId=KEY&SignatureVersion=2&Signature=x"
		form     = "--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nk\r\n--b--\r\n"
	)
	for _, mode := range []auth.Mode{auth.Off, auth.Form, auth.Strict} {
		t.Run(string(mode), func(t *testing.T) {
			s3 := &s3Endpoint{tb: t}
			testcluster.Start(t, broker.Config{}, s3.serving(t.TempDir()), func(cfg *node.Config) { cfg.Auth = mode })
			for _, request := range []string{"POST /lake", "POST /lake/", "POST /"} {
				s3.expect(request, form, 501, "form uploads", "Content-Type: multipart/form-data; boundary=b")
			}
			if mode == auth.Off {
				s3.expect("PUT /lake", "", 200, "", headerV2)
				s3.expect("GET /", "", 200, "<Name>lake</Name>", headerV2)
				return
			}
			for _, request := range []string{"GET /", "GET /lake", "PUT /lake/k"} {
				s3.expect(request, "", 400, "Please use AWS4-HMAC-SHA256", headerV2)
			}
			s3.expect("HEAD /lake/k", "", 501, "", headerV2)
			s3.expect("GET /lake/k?AWSAccessKeyId=KEY&Signature=x", "", 403, "Expires")
			s3.expect("GET /lake/k", "", 403, "Missing Authentication Token")
			s3.expect("GET /?"+queryV2, "", 400, "Signature Version 2")
			s3.expect("POST /", queryV2, 400, "Signature Version 2", "Content-Type: application/x-www-form-urlencoded")
		})
	}
}
