package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestCORSOriginFlag(t *testing.T) {
	t.Parallel()
	if o := call(t, "", "dev", "--cors-origin", "app.example.com"); o.code != cli.ExitUsage || !strings.Contains(o.err, "is not an origin") {
		t.Errorf("an origin without a scheme: code %d, %q", o.code, o.err)
	}
	n := startDev(t, t.TempDir(), "--cors-origin", "https://a.example, https://b.example")
	for page, want := range map[string]int{"https://a.example": 200, "https://b.example": 200, "http://localhost:3000": 200, "https://c.example": 403} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.admin+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Origin", page)
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("%s: status %d, want %d", page, res.StatusCode, want)
		}
	}
}
