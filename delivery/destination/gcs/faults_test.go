package gcs

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

// step is a request that a script expects, and the response to it.
type step struct {
	request string // the method, then the Content-Range or Range
	status  int    // 0 breaks the connection
	header  string // names and values, separated by spaces; _ is a space in a value
	body    string
}

type script struct {
	t     *testing.T
	steps []step
	// content is the object that is uploaded. Each part must have the bytes that its range names.
	content []byte
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	got := strings.TrimSpace(r.Method + " " + r.Header.Get("Content-Range") + r.Header.Get("Range") + " " + r.URL.Query().Get("generation"))
	if len(s.steps) == 0 || got != s.steps[0].request {
		s.t.Fatalf("got the request %q, want the first of %v", got, s.steps)
	}
	var first, last int
	if n, _ := fmt.Sscanf(got, "PUT bytes %d-%d/", &first, &last); n == 2 {
		if body, _ := io.ReadAll(r.Body); !bytes.Equal(body, s.content[first:last+1]) {
			s.t.Errorf("%s has other bytes", got)
		}
	}
	if r.Method == http.MethodPut && !strings.HasSuffix(got, "/*") && r.Header.Get("X-Goog-Hash") != "crc32c="+encodeCRC(crc32.Checksum(s.content, castagnoli)) {
		s.t.Errorf("%s has the hash %q", got, r.Header.Get("X-Goog-Hash"))
	}
	next, w := s.steps[0], httptest.NewRecorder()
	if s.steps = s.steps[1:]; next.status == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	for fields := strings.Fields(next.header); len(fields) > 0; fields = fields[2:] {
		w.Header().Add(fields[0], strings.ReplaceAll(fields[1], "_", " "))
	}
	w.WriteHeader(next.status)
	response := w.Result()
	body, broken := strings.CutSuffix(next.body, "<broken>")
	if response.Body = io.NopCloser(strings.NewReader(body)); broken {
		response.Body = io.NopCloser(io.MultiReader(response.Body, brokenReader{}))
	}
	return response, nil
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func scripted(t *testing.T, content []byte, steps []step) *Store {
	play := &script{t, steps, content}
	t.Cleanup(func() {
		if len(play.steps) > 0 {
			t.Errorf("these requests were not made: %v", play.steps)
		}
	})
	s := New(&http.Client{Transport: play}, "http://gcs.test", "bucket")
	s.firstPause = 0
	return s
}

func TestUploadFaults(t *testing.T) {
	const large = partBytes + 1000 // 8389608
	var (
		open      = step{"POST", 200, "Location http://gcs.test/session", ""}
		firstPart = step{"PUT bytes 0-8388607/*", 308, "Range bytes=0-8388607", ""}
		lastPart  = func(status int) step { return step{request: "PUT bytes 8388608-8389607/8389608", status: status} }
		post      = func(status int, body string) step { return step{"POST", status, "", body} }
		cancel    = step{request: "DELETE", status: 499}
	)
	for name, c := range map[string]struct {
		size  int
		steps []step
		want  string // "", "refused" or "failed"
	}{
		"transient":       {10, []step{post(408, ""), post(429, ""), post(503, ""), post(401, ""), post(0, ""), post(201, "")}, ""},
		"outage":          {10, []step{post(500, ""), post(500, ""), post(500, ""), post(500, ""), post(500, ""), post(500, "")}, "failed"},
		"lost response":   {10, []step{post(0, ""), post(412, "At least one of the pre-conditions you specified did not hold.")}, ""},
		"forbidden":       {10, []step{post(429, ""), post(403, "")}, "refused"},
		"lost, forbidden": {10, []step{post(0, ""), post(403, "")}, "failed"},
		"policy":          {10, []step{post(412, "conditionNotMet: Request violates constraint 'constraints/gcp.restrictNonCmekServices'")}, "refused"},
		"bucket setting":  {10, []step{post(412, `{"message":"The token requires that Uniform Bucket Level Access be enabled.","reason":"conditionNotMet"}`)}, "refused"},
		"generic status":  {10, []step{post(412, `{"message":"The key is disabled.","status":"FAILED_PRECONDITION"}`)}, "refused"},
		"emulator":        {10, []step{post(412, `{"error":{"code":412,"message":"Precondition failed"}}`)}, ""},
		"other 412":       {10, []step{post(412, "crc32c validation failed")}, "refused"},
		"final 201":       {large, []step{post(503, ""), open, firstPart, lastPart(201)}, ""},
		"partly stored": {large, []step{
			open,
			{"PUT bytes 0-8388607/*", 308, "Range bytes=0-262143", ""},
			{"PUT bytes 262144-8389607/8389608", 308, "Range bytes=0-8389607", ""},
			{request: "PUT bytes */8389608", status: 200},
		}, ""},
		"status query": {large, []step{
			open,
			{request: "PUT bytes 0-8388607/*", status: 503},
			{request: "PUT bytes */*", status: 308},
			{request: "PUT bytes 0-8388607/*"},
			{"PUT bytes */*", 308, "Range bytes=0-524287", ""},
			{request: "PUT bytes 524288-8389607/8389608"},
			{request: "PUT bytes */*", status: 200},
		}, ""},
		"completed too early": {large, []step{
			open, firstPart, lastPart(503), {"PUT bytes */*", 200, "", `{"size":"8388608","generation":"7"}`}, {request: "DELETE  7", status: 204},
		}, "failed"},
		"session lost at once": {large, []step{open, {request: "PUT bytes 0-8388607/*", status: 410}, open, firstPart, lastPart(200)}, ""},
		"session lost later":   {large, []step{open, firstPart, lastPart(404), cancel}, "failed"},
		"range goes back":      {large, []step{open, firstPart, lastPart(308), cancel}, "failed"},
		"exists at the end":    {large, []step{open, firstPart, lastPart(412), {request: "DELETE", status: 503}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o, content := deliverytest.Content("object", c.size)
			copy(content, "not periodic")
			err, got := scripted(t, content, c.steps).Put(t.Context(), o), ""
			if _, refused := errors.AsType[*destination.Error](err); refused {
				got = "refused"
			} else if err != nil {
				got = "failed"
			}
			if got != c.want {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestDownloadFaults(t *testing.T) {
	const headers = "X-Goog-Generation 7 X-Goog-Hash md5=x X-Goog-Hash crc32c=4waSgw==" // of "123456789"
	for name, c := range map[string]struct {
		steps []step
		want  string // the content, or part of the error
	}{
		"resumed":       {[]step{{request: "GET", status: 503}, {"GET", 200, headers, "1234<broken>"}, {"GET bytes=4- 7", 206, "Content-Range bytes_4-8/9", "56789"}}, "123456789"},
		"range ignored": {[]step{{"GET", 200, headers, "1234<broken>"}, {"GET bytes=4- 7", 200, headers, "123456789"}}, "sent the range"},
		"corrupt":       {[]step{{"GET", 200, headers, "123456780"}}, "checksum"},
		"replaced":      {[]step{{"GET", 200, headers, "1234<broken>"}, {request: "GET bytes=4- 7", status: 404}}, "404"},
		"no pin":        {[]step{{"GET", 200, "", "1234<broken>"}}, "unexpected EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			content, err := scripted(t, nil, c.steps).Get(t.Context(), "object", 100)
			if err == nil && string(content) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %q, %v; want %q", content, err, c.want)
			}
		})
	}
}

func TestListAndRemoveAreRetried(t *testing.T) {
	s := scripted(t, nil, []step{
		{"GET", 200, "", `{"items":[<broken>`}, {"GET", 200, "", `{"items":[{"name":"a"}]}`}, {request: "DELETE", status: 429}, {request: "DELETE", status: 204},
	})
	for name, err := range s.List(t.Context(), "", "") {
		if err := errors.Join(err, s.Remove(t.Context(), name)); err != nil {
			t.Error(err)
		}
	}
}
