package console

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/console/assets"
	"github.com/runnel-io/runnel/auth"
)

const (
	local  = "http://127.0.0.1:4567"
	script = "static/main-ABCD2345.js"
	// passedOn is the status of requests that the console leaves to the AWS API.
	passedOn = http.StatusTeapot
)

func compressed(text string) *fstest.MapFile {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return &fstest.MapFile{Data: b.Bytes()}
}

func testConfig() Config {
	return Config{
		AWS:  http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(passedOn) }),
		GRPC: grpc.NewServer(), Guard: auth.New(auth.Config{}), Origins: []string{"https://listed.test"},
		Assets: fstest.MapFS{"index.html.gz": compressed("<head>"), script + ".gz": compressed("code")},
	}
}

// request parses "METHOD URL|Header: value|...".
func request(text string) *http.Request {
	lines := strings.Split(text, "|")
	method, url, _ := strings.Cut(lines[0], " ")
	if url[0] == '/' {
		url = local + url
	}
	r := httptest.NewRequest(method, url, nil)
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Set(name, value)
	}
	return r
}

func serve(h http.Handler, text string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, request(text))
	return w
}

func TestRoutesAndGuards(t *testing.T) {
	const own, html = "|X-Runnel-Console: 1", "|Accept: text/html"
	const operation = "|X-Amz-Target: A.B|Content-Type: application/x-amz-json-1.1"
	h := New(testConfig())
	for text, want := range map[string]int{
		"GET /" + html:                    302,
		"GET /_console":                   302,
		"GET /":                           passedOn,
		"POST /" + html:                   passedOn,
		"GET /?Action=ListMetrics" + html: passedOn,
		"GET /|Authorization: x" + html:   passedOn,

		"GET http://bucket.localhost/" + html:      passedOn,
		"GET http://bucket.localhost/_console/key": passedOn,

		"GET /_console/streams/a.js":       200,
		"GET /_console/static/gone.js":     404,
		"GET /_console/static/../../b/key": 404,
		"PUT /_console/key":                405,

		"GET http://rebound.test/_console/":              403,
		"GET http://rebound.test/_console/session" + own: 403,
		"GET http://listed.test/_console/":               200,
		"GET http://[::1]:4567/_console/":                200,
		"GET https://certified.test/_console/":           200,

		"GET /_console/session" + own:  200,
		"POST /_console/session" + own: 400,
		"DELETE /_console/session":     403,
		"POST /_console/api/a/b":       403,
		"GET /_console/api/a/b" + own:  405,

		"OPTIONS /_console/session|Origin: https://listed.test":     403,
		"GET /_console/session|Origin: https://listed.test" + own:   403,
		"GET /_console/session|Origin: http://127.0.0.1:3000" + own: 403,
		"GET /_console/session|Origin: null" + own:                  403,
		"GET /_console/session|Sec-Fetch-Site: same-site" + own:     403,
		"GET /_console/session|Origin: " + local + own:              200,

		"POST /_console/aws/a" + own + operation:                      passedOn,
		"POST /_console/aws/a" + operation:                            403,
		"POST /_console/aws/s3" + own:                                 400,
		"POST /_console/aws/a|X-Runnel-Region: a/b" + own + operation: 400,
	} {
		if w := serve(h, text); w.Code != want || w.Header().Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: status %d, want %d without CORS\n%v\n%s", text, w.Code, want, w.Header(), w.Body)
		}
	}
}

func TestAssetEncoding(t *testing.T) {
	h := New(testConfig())
	for accept, encoding := range map[string]string{"br, gzip": "gzip", "gzip; q=0.5": "gzip", "gzip;q=0": "", "": ""} {
		w := serve(h, "GET "+Path+script+"|Accept-Encoding: "+accept)
		if w.Header().Get("Content-Encoding") != encoding || (w.Body.String() == "code") != (encoding == "") ||
			!strings.Contains(w.Header().Get("Cache-Control"), "immutable") {
			t.Errorf("Accept-Encoding %q: %v %q", accept, w.Header(), w.Body)
		}
	}
}

func TestEmbeddedPageGetsNewNonce(t *testing.T) {
	cfg := testConfig()
	cfg.Assets = assets.FS()
	h, meta, last := New(cfg), regexp.MustCompile(`name="csp-nonce" content="(\w+)"`), ""
	for range 2 {
		w := serve(h, "GET "+Path)
		nonce, policy := meta.FindStringSubmatch(w.Body.String()), w.Header().Get("Content-Security-Policy")
		if nonce == nil || nonce[1] == last || !strings.Contains(policy, "'nonce-"+nonce[1]+"'") || strings.Contains(policy, "unsafe") {
			t.Fatalf("nonce %q after %q, policy %s", nonce, last, policy)
		}
		last = nonce[1]
	}
}

func TestRemoteCallerIsNotLocal(t *testing.T) {
	if isLocal(request("GET /"), netip.MustParseAddr("192.0.2.1")) {
		t.Error("a remote caller with a loopback Host counts as local")
	}
}

func TestCookieIsSecureBehindTLS(t *testing.T) {
	for text, want := range map[string]bool{"POST /": false, "POST https://a.test/": true, "POST /|Origin: https://a.test": true} {
		w := httptest.NewRecorder()
		setCookie(w, request(text), "token")
		if got := w.Result().Cookies()[0].Secure; got != want {
			t.Errorf("%s: Secure = %v", text, got)
		}
	}
}
