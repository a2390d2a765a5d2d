package awsapi

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// nowhere is a ResponseWriter that keeps only the status.
type nowhere struct {
	header http.Header
	status int
}

func (w *nowhere) Header() http.Header         { return w.header }
func (w *nowhere) WriteHeader(status int)      { w.status = status }
func (w *nowhere) Write(p []byte) (int, error) { return len(p), nil }

// BenchmarkSmallRequest measures what routing, authentication and encoding add to each JSON 1.1 call.
func BenchmarkSmallRequest(b *testing.B) {
	h, w, r, body := handler(reply), &nowhere{header: http.Header{}}, request("POST", "Echo", fine, nil), strings.NewReader("")
	r.Body = io.NopCloser(body)
	b.ReportAllocs()
	for b.Loop() {
		body.Reset(fine)
		if h.ServeHTTP(w, r); w.status != http.StatusOK {
			b.Fatal(w.status)
		}
	}
}
