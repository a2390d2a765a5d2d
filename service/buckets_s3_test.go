package service_test

import (
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// s3Endpoint sends unsigned requests. test/clients/test_buckets.py covers real clients and signatures.
type s3Endpoint struct {
	tb  testing.TB
	url string
}

func (e *s3Endpoint) listen() net.Listener {
	l := testnet.Listen(e.tb)
	e.url = "http://" + l.Addr().String()
	return l
}

func (e *s3Endpoint) serving(dir string) func(*node.Config) {
	return func(cfg *node.Config) { cfg.HTTP, cfg.Auth, cfg.Delivery.Place.Dir = e.listen(), auth.Off, dir }
}

func (e *s3Endpoint) check(err error) {
	if e.tb.Helper(); err != nil {
		e.tb.Fatal(err)
	}
}

// do sends a request such as "GET /bucket", copies the response's body to w, and returns its status.
func (e *s3Endpoint) do(request string, body io.Reader, w io.Writer, headers ...string) int {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(e.tb.Context(), method, e.url+path, body)
	e.check(err)
	if sized, ok := body.(*io.SectionReader); ok {
		r.ContentLength = sized.Size()
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	r.Close = true
	response, err := testnet.HTTPClient(e.tb).Do(r)
	e.check(err)
	defer response.Body.Close()
	_, err = io.CopyBuffer(struct{ io.Writer }{w}, response.Body, make([]byte, 256<<10))
	e.check(err)
	return response.StatusCode
}

func (e *s3Endpoint) expect(request, body string, status int, part string, headers ...string) {
	e.tb.Helper()
	var response strings.Builder
	if got := e.do(request, strings.NewReader(body), &response, headers...); got != status || !strings.Contains(response.String(), part) {
		e.tb.Errorf("%s: %d %.500s; want %d with %.200q", request, got, response.String(), status, part)
	}
}

func TestS3Wire(t *testing.T) {
	s3, admin := &s3Endpoint{tb: t}, &s3Endpoint{tb: t}
	n := testcluster.Start(t, broker.Config{}, s3.serving(t.TempDir()), func(cfg *node.Config) { cfg.Admin = admin.listen() })
	const tags, control = " /v20180820/tags/arn%3Aaws%3As3%3A%3A%3Alake", "X-Amz-Account-Id: 000000000000"
	s3.expect("GET"+tags, "", 404, "<ErrorResponse><Error><Code>NoSuchBucket<", control)
	s3.expect("PUT /lake", "<CreateBucketConfiguration><Location/></CreateBucketConfiguration>", 501, "Location")
	s3.expect("PUT /lake", "<CreateBucketConfiguration><LocationConstraint>us-west-2</LocationConstraint>"+
		"<Tags><Tag><Key>a</Key><Value>1</Value></Tag></Tags></CreateBucketConfiguration>", 200, "")
	s3.expect("POST"+tags, "<TagResourceRequest><Tags><Tag><Key>b</Key><Value>2</Value></Tag></Tags></TagResourceRequest>", 204, "", control)
	s3.expect("DELETE"+tags+"?tagKeys=a", "", 204, "", control)
	s3.expect("GET /lake?tagging", "", 200, "<TagSet><Tag><Key>b</Key><Value>2</Value></Tag></TagSet>")
	s3.expect("GET /lake?policy", "", 404, "NoSuchBucketPolicy")
	golden := regexp.MustCompile(`^\{"version":1,"account":"000000000000","createdMs":\d{13},"region":"us-west-2","tags":\{"b":"2"\}\}$`)
	if stored := n.Broker().LocalDocument("delivery/bucket/lake").Value; !golden.Match(stored) {
		t.Errorf("the definition is stored as %s", stored)
	}

	chunked := []string{"X-Amz-Content-Sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER", "X-Amz-Trailer: x-amz-checksum-crc32"}
	s3.expect("PUT /lake/k", "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 200, "", chunked...)
	s3.expect("PUT /lake/k", "5\r\njello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 400, "BadDigest", chunked...)
	s3.expect("PUT /lake/k", "5\r\njel", 400, "IncompleteBody", chunked...)
	s3.expect("PUT /lake/k", "jello", 400, "XAmzContentSHA256Mismatch", "X-Amz-Content-Sha256: "+strings.Repeat("0", 64))
	s3.expect("PUT /lake/k", "j", 501, "Content-Range", "Content-Range: bytes 0-0/5")
	s3.expect("PUT /lake/k?partNumber=1", "j", 501, "partNumber")
	s3.expect("DELETE /lake/k?tagging;x", "", 400, "malformed")
	s3.expect("DELETE /lake/k?uploadId=", "", 404, "NoSuchUpload")
	s3.expect("DELETE /lake/k?versionId=7", "", 400, "InvalidArgument")
	s3.expect("DELETE /lake/k", "", 412, "PreconditionFailed", "If-Match: x")
	s3.expect("POST /lake?delete", "<Delete><Object><Key>k</Key></Object></Delete>", 400, "BadDigest", "X-Amz-Checksum-Crc32: NhCmhg==")
	s3.expect("POST /lake?delete", "<Delete><Object><Key>k</Key><Size>1</Size></Object></Delete>", 200, "NotImplemented")
	s3.expect("GET /lake/%2e%2e/lake/k", "", 400, "InvalidArgument")
	s3.expect("GET /lake/k?response-content-type=a%0d%0ab:c", "", 400, "InvalidArgument")
	s3.expect("GET /lake/?list-type=2&continuation-token=x", "", 400, "InvalidArgument")
	s3.expect("GET /lake/k", "", 200, "hello", "Range: bytes=1-", `If-Range: "other"`)
	admin.expect("GET /metrics", "", 200, `runnel_bucket_bytes_total{direction="in"} 5`)
	large := strings.Repeat("0123456789abcdef", 4<<16) // a whole number of the steps in which files are sent
	s3.expect("PUT /lake/large", large, 200, "")
	s3.expect("GET /lake/large", "", 200, large)
}

func TestS3OnAClusterWithoutASharedDirectory(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		s3 := &s3Endpoint{tb: t}
		nodes := testcluster.StartCluster(t, 3, s3.serving(t.TempDir()), func(cfg *node.Config) { cfg.Delivery.OwnBuckets = true })
		testenv.Eventually(t, "the last node knows the others", func() bool { return len(nodes[2].Broker().Topology().Nodes) == 3 })
		s3.expect("PUT /lake", "", 501, "--delivery-to set to a shared directory")
	})
}
